package standalone

import (
	"fmt"
	"net"
	"net/url"
	"strings"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

// Listen holds the listen addresses of a server, which default to loopback. The separate services
// parse the same variables, but default to all interfaces.
type Listen struct {
	S3    string `env:"HANGAR_S3_ADDR" envDefault:"127.0.0.1:3900" desc:"Address of the S3 API. Set :3900 to let other machines connect."`
	K2V   string `env:"HANGAR_K2V_ADDR" envDefault:"127.0.0.1:3904" empty:"true" desc:"Address of the K2V API, as for HANGAR_S3_ADDR; empty turns it off"`
	Web   string `env:"HANGAR_WEB_ADDR" envDefault:"127.0.0.1:3902" empty:"true" desc:"Address of static websites. If it is not set, sites are open to the same machines as S3; empty turns them off"`
	Admin string `env:"HANGAR_ADMIN_ADDR" envDefault:"127.0.0.1:3903" desc:"Address of the Admin API, as for HANGAR_S3_ADDR"`
}

// listen chooses the listen addresses, and returns a one-line notice about them. If a variable is
// set, c.Listen and the service's configuration have the same value.
func (c *Config) listen() (notice string, _ error) {
	var open, everywhere, loopback []string
	for _, a := range []struct {
		name, safe string
		used       *string
	}{
		{"HANGAR_S3_ADDR", c.Listen.S3, &c.Gateway.S3Addr},
		{"HANGAR_K2V_ADDR", c.Listen.K2V, &c.Gateway.K2VAddr},
		{"HANGAR_ADMIN_ADDR", c.Listen.Admin, &c.Admin.Addr},
	} {
		if a.safe == *a.used {
			continue
		}
		loopback = append(loopback, a.name+"="+a.safe)
		everywhere = append(everywhere, a.name+"="+*a.used)
		if a.used != &c.Admin.Addr {
			open = append(open, a.name+"="+*a.used)
		}
		*a.used = a.safe
	}

	// Loopback would silently cut off the clients of such a directory. recall reports a read error.
	if before, err := datadir.ReadAccess(c.Dir); err == nil && !before.Loopback && len(loopback) > 0 {
		return "", fmt.Errorf("%s was created by release 0.1, which listened on all interfaces by default, also for the Admin API: choose the addresses. "+
			"To keep serving other machines, set %s. To allow only local connections, set %s",
			c.Dir, strings.Join(everywhere, " "), strings.Join(loopback, " "))
	}

	if c.Gateway.WebAddr != c.Listen.Web { // HANGAR_WEB_ADDR is not set
		s3Host, _, _ := net.SplitHostPort(c.Gateway.S3Addr)
		_, port, _ := net.SplitHostPort(c.Gateway.WebAddr)
		c.Gateway.WebAddr = net.JoinHostPort(s3Host, port)
	}

	var reachable []string
	for _, api := range [][2]string{{"S3", c.Gateway.S3Addr}, {"K2V", c.Gateway.K2VAddr}, {"websites", c.Gateway.WebAddr}, {"the Admin API", c.Admin.Addr}} {
		if host.IsExposed(api[1]) {
			reachable = append(reachable, api[0])
		}
	}

	switch {
	case len(open) > 0 && len(reachable) > 0:
		return "Other machines can connect to " + strings.Join(reachable, " and ") + ". To open more: " + strings.Join(open, " "), nil
	case len(open) > 0:
		return "Other machines cannot connect. To allow them: " + strings.Join(open, " "), nil
	}
	return "", nil
}

// publicURL returns the URL of a listen address under the first name in HANGAR_TLS_DOMAIN. It
// returns local if that is empty, if there is no such name, or if the name cannot lead to addr.
func (c *Config) publicURL(addr, local string) string {
	for _, name := range c.Gateway.ACME.Names() {
		if u, err := url.Parse(local); err == nil && local != "" && host.IsExposed(addr) && !strings.HasPrefix(name, "*") {
			return "https://" + strings.TrimSuffix(net.JoinHostPort(name, u.Port()), ":443")
		}
	}
	return local
}

// advertised returns a with the endpoints that users should give to their clients.
func (c *Config) advertised(a datadir.Access) datadir.Access {
	if public := c.publicURL(c.Gateway.S3Addr, a.S3Endpoint); public != a.S3Endpoint {
		a.S3Endpoint, a.CA = public, ""
	}
	a.K2VEndpoint, a.AdminEndpoint = c.publicURL(c.Gateway.K2VAddr, a.K2VEndpoint), c.publicURL(c.Admin.Addr, a.AdminEndpoint)
	return a
}

// endpoint returns the URL at which local clients reach a listen address.
func endpoint(tls bool, addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	scheme := "http://"
	if tls {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(host, port)
}
