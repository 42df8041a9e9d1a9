package fleet

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
)

// Leader returns the name of the NATS server that is the Raft leader of the control state.
func (f *Fleet) Leader(ctx context.Context) (name string, err error) {
	if f.o.Net != nil {
		return "", errors.New("the leader is found on the loopback interface only")
	}

	conn, err := new(net.Dialer).DialContext(ctx, "tcp", f.brokers[0].client)
	if err != nil {
		return "", err
	}
	defer conn.Close()

	if deadline, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(deadline); err != nil {
			return "", err
		}
	}
	if _, err := io.WriteString(conn, "CONNECT {\"verbose\":false}\r\nSUB info 1\r\nPUB $JS.API.STREAM.INFO.KV_hangar_control info 0\r\n\r\n"); err != nil {
		return "", err
	}

	r := bufio.NewReader(conn)
	for {
		line, err := r.ReadString('\n')
		if err != nil {
			return "", fmt.Errorf("who leads: %w", err)
		}
		if !strings.HasPrefix(line, "MSG ") {
			continue
		}
		var info struct{ Cluster struct{ Leader string } }
		if err := json.NewDecoder(r).Decode(&info); err != nil {
			return "", err
		}
		return info.Cluster.Leader, nil
	}
}
