package nodeapi

import (
	"context"

	"github.com/nats-io/nats.go"
)

// Poll passes the nodes of a service to receive as they answer, until receive returns true or
// Window has passed. An empty service name selects all services.
func Poll(ctx context.Context, nc *nats.Conn, service string, receive func(Node) (done bool)) error {
	if service != "" {
		service = namePrefix + service
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	_, err := listen(ctx, nc, service, Window, func(answer []byte) bool {
		n, ok := parse(answer)
		if ok && receive(n) {
			stop()
		}
		return ok
	})
	return err
}
