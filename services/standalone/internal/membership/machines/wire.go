package machines

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// A connection between machines begins with mutual TLS 1.3, a hello message from the caller, and a
// reply. The hello message and the reply are frames: a 4-byte big-endian length, followed by JSON.
// The hello message determines the protocol for the rest of the connection.

// hello is the first message on a connection, and states the connection's purpose. One field of a
// hello message is set.
type hello struct {
	// Join asks for admission to the cluster. All other fields are for members only.
	Join *joinRequest `json:"join,omitempty"`
	// Open names a service: see Network.Serve. The service's own protocol follows.
	Open string `json:"open,omitempty"`
	// Link makes the connection the long-lived link between the two machines. Messages follow in both
	// directions.
	Link bool `json:"link,omitempty"`
	// DialBack is the token of the dial-back request that this connection answers. The two ends then
	// swap roles, and the machine that requested the dial-back sends the next hello message.
	DialBack string `json:"answer,omitempty"`
	// Relay asks for a connection to another machine, with which the caller then runs TLS end to end.
	// The relaying machine sets Relayed in its hello message to the target machine.
	Relay   *ID  `json:"relay,omitempty"`
	Relayed bool `json:"relayed,omitempty"`
	// RunID is the random id of the calling process, and is sent together with Link. A hello message
	// with only RunID asks for reply.Update.
	RunID string `json:"run,omitempty"`
}

// joinRequest is the request of a machine to be admitted.
type joinRequest struct {
	Secret []byte `json:"secret"`
	Name   string `json:"name"`
	// Zone is the requested zone. If Zone is empty, the inviter chooses a zone.
	Zone string `json:"zone,omitempty"`
	// Services lists the services that the machine will run. Cluster is set by a machine that rejoins
	// a cluster of separate processes.
	Services []string `json:"services,omitempty"`
	Cluster  string   `json:"cluster,omitempty"`
}

// reply is the response to a hello message.
type reply struct {
	Error string `json:"error,omitempty"`
	// Removed accompanies Error if the caller was removed from the cluster.
	Removed bool          `json:"removed,omitempty"`
	Joined  *joinResponse `json:"welcome,omitempty"` // answers a Join
	// Clone accompanies Error if another process is running with the caller's key.
	Clone bool `json:"clone,omitempty"`
	// RunID is the random id of the replying process, sent in response to hello.Link.
	RunID  string   `json:"run,omitempty"`
	Update *message `json:"news,omitempty"`
}

// joinResponse is the description of the cluster that an admitted machine receives.
type joinResponse struct {
	Cluster  string    `json:"cluster"`
	Control  Group     `json:"control"`
	Machines []Machine `json:"machines"`
	// Access is the result of the inviter's Options.Access.
	Access Access `json:"access"`
}

// message is a frame on a link: an update of the machine list, a dial-back request, a ping or a
// pong.
type message struct {
	Machines []Machine `json:"machines,omitempty"`
	Control  Group     `json:"control"`
	// DialBack asks the other machine to connect, and to send this token in its hello message.
	DialBack string `json:"call,omitempty"`
	// Ping asks for a Pong with the same token. Present lists the sender of the Pong. If the Ping was
	// for a Survey, Present also lists the machines that have just answered the sender's pings.
	Ping    string     `json:"ping,omitempty"`
	Survey  bool       `json:"survey,omitempty"`
	Pong    string     `json:"pong,omitempty"`
	Present []Presence `json:"present,omitempty"`
}

const (
	// maxFrameBytes bounds every frame. maxHelloBytes bounds a hello message, which may come from an
	// unknown peer.
	maxFrameBytes = 1 << 20
	maxHelloBytes = 4 << 10
	// helloTimeout bounds a TLS handshake together with the hello message, and other single exchanges
	// between machines.
	helloTimeout = 10 * time.Second
)

func send(msg io.Writer, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	_, err = msg.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...))
	return err
}

func receive(r io.Reader, v any, limit uint32) error {
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return err
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > limit {
		return fmt.Errorf("a message of %d bytes is too large", n)
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(r, b); err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

// refusal is the error text with which the other machine has rejected a request.
type refusal string

// Error implements error.
func (r refusal) Error() string { return string(r) }

// sendHello sends a hello message and returns the reply. The connection is closed if there is an
// error.
func sendHello(ctx context.Context, c net.Conn, h hello) (r reply, err error) {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()

	stop := context.AfterFunc(ctx, func() { c.Close() })
	if err = send(c, h); err == nil {
		err = receive(c, &r, maxFrameBytes)
	}

	switch {
	case !stop():
		err = ctx.Err()
	case errors.Is(err, io.EOF):
		err = errors.New("the other machine does not recognize this one as a member")
	case err == nil && r.Removed:
		err = ErrRemoved
	case err == nil && r.Clone:
		err = ErrClone
	case err == nil && r.Error != "":
		err = refusal(r.Error)
	}

	if err != nil {
		c.Close()
	}
	return r, err
}

// Splice copies bytes between two connections until either connection or ctx ends, and then closes
// both connections.
func Splice(ctx context.Context, a, b net.Conn) {
	end := func() { a.Close(); b.Close() }
	stop := context.AfterFunc(ctx, end)
	defer stop()
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer end()
		_, _ = io.Copy(a, b) // ends with either connection
	}()
	_, _ = io.Copy(b, a)
	end()
	<-done
}
