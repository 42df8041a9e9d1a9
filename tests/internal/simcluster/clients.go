package simcluster

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/simnet"
)

// The default ports of the services.
const (
	S3Port    = 3900
	WebPort   = 3902
	AdminPort = 3903
	K2VPort   = 3904
	OpsPort   = 3905
)

const (
	adminTimeout   = 2 * time.Minute
	healthyTimeout = 15 * time.Minute
)

var adminMethods = sync.OnceValue(admin.Operations)

func httpClient(from *simnet.Interface) *http.Client {
	return &http.Client{Transport: &http.Transport{
		DialContext:         func(ctx context.Context, _, addr string) (net.Conn, error) { return from.Dial(ctx, addr) },
		MaxIdleConnsPerHost: 32,
		IdleConnTimeout:     4 * time.Second, // before any server closes the connection
	}}
}

// URL returns the address of one of the node's ports, for Cluster.HTTP.
func (n *Node) URL(port int) string { return fmt.Sprintf("http://%s:%d", n.IP, port) }

// S3 returns a client of the gateway with the given index. It makes one attempt at each request.
func (c *Cluster) S3(gateway int, options ...func(*s3.Options)) *s3.Client {
	simulated := func(o *s3.Options) {
		o.HTTPClient = c.HTTP
		o.Retryer = aws.NopRetryer{}
	}
	return harness.SDK(c.Gateways[gateway].URL(S3Port), slices.Insert(options, 0, simulated)...)
}

// ServingAdmin returns the first admin node that serves, or else the first one.
func (c *Cluster) ServingAdmin() *Node {
	return c.Admins[max(slices.IndexFunc(c.Admins, (*Node).Serving), 0)]
}

// Admin is Node.Admin at ServingAdmin.
func (c *Cluster) Admin(operation string, in, out any) error {
	return c.ServingAdmin().Admin(operation, in, out)
}

// Admin calls an operation of the Admin API, such as "DeleteKey?id=GK1". Both bodies may be nil.
func (n *Node) Admin(operation string, in, out any) error {
	ctx, cancel := context.WithTimeout(context.Background(), adminTimeout)
	defer cancel()
	name, _, _ := strings.Cut(operation, "?")
	return harness.AdminCallWith(ctx, n.cluster.HTTP, n.URL(AdminPort), adminMethods()[name], "/v2/"+operation, in, out)
}

// Health returns the cluster's health.
func (c *Cluster) Health() (h adminv2.ClusterHealth) {
	c.t.Helper()
	require.NoError(c.t, c.Admin("GetClusterHealth", nil, &h))
	return h
}

// AwaitListed waits until the status, which is cached for some seconds, shows the nodes as up.
func (c *Cluster) AwaitListed(nodes ...*Node) {
	c.t.Helper()
	require.Eventually(c.t, "the status lists the nodes", func() error {
		var status adminv2.ClusterStatus
		if err := c.Admin("GetClusterStatus", nil, &status); err != nil {
			return err
		}
		for _, n := range nodes {
			if !slices.ContainsFunc(status.Nodes, func(s adminv2.NodeStatus) bool { return s.IsUp && s.ID == n.ID().Long() }) {
				return fmt.Errorf("%s is missing", n)
			}
		}
		return nil
	}, require.Every(time.Second))
}

// AwaitHealthy waits until the cluster is healthy, and no layout change is running.
func (c *Cluster) AwaitHealthy() {
	c.t.Helper()
	require.Eventually(c.t, "a healthy cluster", func() error {
		var h adminv2.ClusterHealth
		if err := c.Admin("GetClusterHealth", nil, &h); err != nil {
			return err
		}
		return require.That(h.Status == "healthy" && !h.Changing, "it is %s, changing: %t, problems: %+v", h.Status, h.Changing, h.Problems)
	}, require.Within(healthyTimeout), require.Every(2*time.Second))
}

// Role returns the change that adds a storage node to the layout.
func (n *Node) Role() adminv2.RoleChange {
	return adminv2.RoleChange{ID: n.ID().String(), Service: n.Service, Zone: &n.Zone, Capacity: new(capacity), Tags: []string{n.Name}}
}

// Removal returns the change that removes the node's present id from the layout.
func (n *Node) Removal() adminv2.RoleChange {
	return adminv2.RoleChange{ID: n.ID().String(), Remove: new(true)}
}

// ChangeLayout stages and applies changes. It does not wait for the data to move.
func (c *Cluster) ChangeLayout(changes ...adminv2.RoleChange) error {
	var staged adminv2.ClusterLayout
	if err := c.Admin("UpdateClusterLayout", adminv2.LayoutUpdate{Roles: changes}, &staged); err != nil {
		return err
	}
	if err := c.Admin("ApplyClusterLayout", adminv2.AtVersion{Version: new(staged.Version + 1)}, nil); err != nil {
		return err
	}
	c.Logf("layout %d is applied", staged.Version+1)
	return nil
}
