package natsd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"hangar.example/hangar.git/shared/runtime/natsd/natsinternal"
)

const (
	// A NATS server that hangs or loses power leaves its connections open, and the control state
	// cannot change until the other servers disconnect that server. These ping settings reduce the
	// delay from 80 seconds to at most 6. A shorter timeout is unsafe, because a server is busy for
	// seconds when nodes subscribe to thousands of subjects.
	routePingInterval = 2 * time.Second
	routeMaxPings     = 2
	// routePoolSize is the number of connections between two NATS servers. Raft has an additional
	// connection, so that Raft messages never wait behind large messages. Each connection is pinged,
	// and so adds idle traffic.
	routePoolSize = 1
)

// Cluster holds the settings that join several NATS servers into a cluster.
type Cluster struct {
	// Name is the same on all servers of the cluster.
	Name string
	// Listen is the host:port that other servers connect to.
	Listen string
	// Routes are the URLs of the other servers, as nats-route://host:port or host:port. The list may
	// include this server.
	Routes []string
	// Secret is the password that the servers present to each other. If Secret is empty, no password
	// is required.
	Secret string
	// TLSCA is a file of CA certificates, and turns on mutual TLS between the servers. Each server
	// presents Options.TLSCert, which must be signed by a CA in the file.
	TLSCA string
	// TLS is a complete configuration for TLS between the servers. It overrides TLSCA.
	TLS *tls.Config
	// Advertise is the host:port that is announced to the other servers. It defaults to Listen.
	Advertise string
	// Uncompressed makes the server refuse route compression, even if other servers ask for it.
	Uncompressed bool
	// Alone must be set if all other servers were removed from the cluster with Server.Expel.
	Alone bool
}

func (o Options) cluster(opts *server.Options) (err error) {
	// The embedded server opens its cluster port only after a client port.
	if o.Listen == "" {
		return errors.New("nats: a server of a cluster needs an address for clients")
	}

	c := o.Cluster
	natsinternal.TuneTimers()
	opts.Cluster.PingInterval, opts.Cluster.MaxPingsOut, opts.Cluster.PoolSize = routePingInterval, routeMaxPings, routePoolSize
	opts.Cluster.Name = c.Name
	if opts.Cluster.Host, opts.Cluster.Port, err = splitListen(c.Listen); err != nil {
		return err
	}
	if c.Secret != "" {
		opts.Cluster.Username, opts.Cluster.Password = ClusterUser, c.Secret
	}

	if c.Uncompressed {
		opts.Cluster.Compression.Mode = server.CompressionOff
	}
	opts.Cluster.Advertise, opts.Cluster.TLSTimeout = c.Advertise, tlsTimeout
	if opts.Cluster.TLSConfig, err = o.RoutesTLS(); err != nil {
		return err
	}
	opts.Routes, err = c.URLs()
	return err
}

// RoutesTLS returns the TLS configuration for routes between the servers, or nil without TLS.
func (o Options) RoutesTLS() (*tls.Config, error) {
	if o.Cluster.TLS != nil || o.Cluster.TLSCA == "" {
		return o.Cluster.TLS, nil
	}
	c, err := o.tls(o.Cluster.TLSCA)
	if err != nil {
		return nil, err
	}
	c.RootCAs = c.ClientCAs // each server also dials the others
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c.GetCertificate(nil) }
	return c, nil
}

// ClusterUser is the user name that servers present together with Cluster.Secret.
const ClusterUser = "hangar"

// Login returns the credentials for routes, or nil without a secret.
func (c *Cluster) Login() *url.Userinfo {
	if c.Secret == "" {
		return nil
	}
	return url.UserPassword(ClusterUser, c.Secret)
}

// URLs returns the parsed routes, with the credentials of Login.
func (c *Cluster) URLs() (urls []*url.URL, err error) {
	for _, r := range c.Routes {
		if !strings.Contains(r, "://") {
			r = "nats-route://" + r
		}
		u, err := url.Parse(r)
		if err != nil {
			return nil, fmt.Errorf("nats: route %q: %w", r, err)
		}
		if u.Hostname() == "" || u.Port() == "" {
			return nil, fmt.Errorf("nats: route %q is not host:port", r)
		}
		u.User = cmp.Or(c.Login(), u.User)
		urls = append(urls, u)
	}
	return urls, nil
}

// rejoinPoll is the interval at which Rejoin lists the routes.
const rejoinPoll = time.Second

// Rejoin runs the callback whenever there is a new route to another server, until ctx ends.
// Messages between the clients of the two servers may have been lost while there was no route.
func (s *Server) Rejoin(ctx context.Context, found func()) error {
	poll := time.NewTicker(rejoinPoll)
	defer poll.Stop()

	newest := uint64(0)
	for {
		if routes, err := s.nats.Routez(&server.RoutezOptions{}); err == nil {
			last := newest
			for _, r := range routes.Routes {
				newest = max(newest, r.Rid) // route ids increase
			}
			if newest > last {
				found()
			}
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return nil
		}
	}
}
