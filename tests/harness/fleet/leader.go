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

// Leader returns the name of the NATS server that is the Raft leader of the control state. It
// fails if there is none, or if a follower is behind, as after a pause.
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
		var info streamInfo
		if err := json.NewDecoder(r).Decode(&info); err != nil {
			return "", err
		}
		return info.leader()
	}
}

// streamInfo is part of JetStream's reply to a request for the state of a stream.
type streamInfo struct {
	Error   struct{ Description string }
	Cluster struct {
		Leader   string
		Replicas []struct {
			Name    string
			Current bool
		}
	}
}

func (i *streamInfo) leader() (string, error) {
	if i.Cluster.Leader == "" {
		return "", fmt.Errorf("the control state has no leader: %+v", *i)
	}
	for _, follower := range i.Cluster.Replicas {
		if !follower.Current {
			return "", fmt.Errorf("%s is behind the leader %s", follower.Name, i.Cluster.Leader)
		}
	}
	return i.Cluster.Leader, nil
}
