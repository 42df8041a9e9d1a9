package process

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// lookupTimeout bounds the DNS lookups of ComposeHost.
const lookupTimeout = 5 * time.Second

// Host names the machine or container of a process.
type Host struct {
	// Name is shown to operators.
	Name string
	// DNSName is the name by which other processes reach the host.
	DNSName string
}

// Resolver is the part of net.Resolver that ComposeHost uses.
type Resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
	LookupAddr(ctx context.Context, addr string) ([]string, error)
}

// ComposeHost names a replica of a Docker Compose service. A replica's host name is its container
// id, which changes whenever the container is recreated. The container name is stable, and a
// reverse lookup in Docker's DNS returns it. The container name PROJECT-gateway-2
// (PROJECT_gateway_2 with Compose 1) is shortened to gateway-2. If the service name is empty or an
// error is returned, both fields of the result are the given host name.
func ComposeHost(ctx context.Context, r Resolver, service, hostname string) (Host, error) {
	fallback := Host{Name: hostname, DNSName: hostname}
	if service == "" {
		return fallback, nil
	}

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	addrs, err := r.LookupHost(ctx, hostname)
	if err != nil {
		return fallback, err
	}

	replica := regexp.MustCompile(`[-_]` + regexp.QuoteMeta(service) + `[-_](\d+)$`)
	failure := fmt.Errorf("DNS does not name %v as a container of the service %s", addrs, service)
	for _, addr := range addrs {
		names, err := r.LookupAddr(ctx, addr)
		if err != nil {
			failure = err // the lookup of another address may succeed
		}
		for _, name := range names {
			container, _, _ := strings.Cut(name, ".") // the network's name follows
			if m := replica.FindStringSubmatch(container); m != nil {
				return Host{Name: service + "-" + m[1], DNSName: container}, nil
			}
		}
	}
	return fallback, failure
}
