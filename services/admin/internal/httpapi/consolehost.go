package httpapi

import (
	"net"
	"net/http"
	"regexp"
	"strings"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// originProbePath is requested by the console's page, to learn whether S3 answers on its origin. No
// bucket can have this name.
const originProbePath = "/_hangar-console"

// answerOriginProbe keeps an error out of the browser's log where the admin service has the whole origin.
func answerOriginProbe(c *fiber.Ctx) error { return c.SendStatus(http.StatusNoContent) }

func setConsoleHost(c call, in adminv2.ConsoleHost) (none adminv2.ConsoleHosts, _ error) {
	host := strings.Trim(strings.ToLower(in.Host), "[]")
	if !validHost(host) {
		return none, invalid("host must be a host name or an IP address, without a scheme or port")
	}

	rev, err := c.s.ops.Store.SetConsoleHost(c.ctx, host, !in.Remove)
	if err := c.applied(c.s.ops.Done(c.ctx, rev, err)); err != nil {
		return none, err
	}
	if !in.Remove && bearer(c.Ctx) == "" {
		c.Set("Clear-Site-Data", `"cache", "storage"`) // the browser may have pages from before the sandbox
	}
	return adminv2.ConsoleHosts{Hosts: wire.NonNil(c.s.ops.View().Cluster.ConsoleHosts)}, nil
}

func validHost(host string) bool {
	return net.ParseIP(host) != nil || hostName.MatchString(host)
}

var hostName = regexp.MustCompile(`^[a-z0-9_.-]{1,253}$`)
