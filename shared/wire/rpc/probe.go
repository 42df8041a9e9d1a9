package rpc

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/url"
	"strings"
)

// maxGreetingBytes bounds the INFO line that a probe reads from a NATS server.
const maxGreetingBytes = 64 << 10

// ProbeUplink reports whether any NATS server in Options.URL, other than the first, sends its INFO
// greeting on a new connection. The first server is in the local zone. A greeting from another
// server shows that the link to other zones works, even while the nodes in other zones are
// connected to a hung server.
func (c *Conn) ProbeUplink(ctx context.Context) bool {
	if len(c.home.order) == 0 {
		return false // the server is in this process
	}

	var localID string // the cluster may announce the first server under a second address
	if !c.home.away(c.nc) {
		localID = c.nc.ConnectedServerId()
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	servers := c.nc.Servers()
	ids, probes := make(chan string, len(servers)), 0
	for _, server := range servers {
		if u, err := url.Parse(server); err == nil && hostPort(u) != c.home.order[0] {
			probes++
			go func() { ids <- serverID(ctx, c.dial, hostPort(u)) }()
		}
	}

	for range probes {
		if id := <-ids; id != "" && id != localID {
			return true
		}
	}
	return false
}

// serverID returns the id in the INFO greeting of the NATS server at addr, or "" if no greeting
// arrives. If the dial function is nil, plain TCP is used.
func serverID(ctx context.Context, dial func(context.Context, string) (net.Conn, error), addr string) string {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()

	if dial == nil {
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}

	conn, err := dial(ctx, addr)
	if err != nil {
		return ""
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	line, err := bufio.NewReader(io.LimitReader(conn, maxGreetingBytes)).ReadString('\n')
	body, isInfo := strings.CutPrefix(line, "INFO ")
	var info struct {
		ID string `json:"server_id"`
	}
	if err != nil || !isInfo || json.Unmarshal([]byte(body), &info) != nil {
		return ""
	}
	return info.ID
}
