package relay

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync/atomic"

	"hangar.example/hangar.git/shared/runtime/natsd/natsinternal"
)

const (
	// maxLineBytes bounds a line of the route protocol, and maxMessageBytes a line with its payload.
	maxLineBytes    = 64 << 10
	maxMessageBytes = 64<<20 + maxLineBytes
)

// message is one operation of the protocol between NATS servers.
type message struct {
	// raw is the line and the payload, as the server wrote them.
	raw []byte
	// op is the first word of the line. The following fields are set only for RMSG and HMSG.
	op             string
	subject, reply string
	payload        []byte
}

// pins reports whether the dialer's first INFO dedicates the route to a single NATS account. The
// protocol lines on a dedicated route omit the account. Hangar's servers have a dedicated route for
// the system account, in which Raft runs.
func pins(info []byte) bool { return bytes.Contains(info, []byte(`"route_account":"`)) }

// readMessage returns the next message that a server writes to a route. The caller may retain the
// message.
func readMessage(in *bufio.Reader, pinned *atomic.Bool) (m message, err error) {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return m, err
	}

	words := strings.Fields(string(line))
	if len(words) == 0 {
		return m, errors.New("the NATS server wrote an empty line")
	}

	m.op = words[0]
	m.raw = bytes.Clone(line)
	switch m.op {
	case "RMSG", "HMSG", "LMSG":
		size, err := strconv.Atoi(words[len(words)-1])
		if err != nil || size < 0 || size > maxMessageBytes-len(line)-len("\r\n") {
			return m, fmt.Errorf("the NATS server wrote a message of %q bytes", words[len(words)-1])
		}
		m.subject, m.reply = address(string(line), pinned.Load())
		if m.raw, err = appendRead(m.raw, in, size+len("\r\n")); err != nil {
			return m, err
		}
		m.payload = m.raw[len(line) : len(line)+size]
	}
	return m, nil
}

// appendRead appends the given number of bytes from r to b. Beyond 2 MiB, memory is allocated only
// as the bytes arrive.
func appendRead(b []byte, r io.Reader, size int) ([]byte, error) {
	for size > 0 {
		step := min(size, max(2<<20, len(b)))
		b = append(b, make([]byte, step)...)
		if _, err := io.ReadFull(r, b[len(b)-step:]); err != nil {
			return nil, err
		}
		size -= step
	}
	return b, nil
}

// address extracts the subject and the reply subject from the line of a message. The subject is
// followed by nothing, by the reply, by "+" with the reply and queue groups, or by "|" with queue
// groups.
func address(line string, pinned bool) (subject, reply string) {
	words := strings.Fields(line)
	first, sizes := 2, 1
	if pinned {
		first = 1
	}
	if strings.HasPrefix(line, "HMSG") {
		sizes = 2
	}
	if strings.HasPrefix(line, "LMSG") || len(words) <= first+sizes {
		return "", ""
	}

	switch rest := words[first+1 : len(words)-sizes]; {
	case len(rest) == 1:
		reply = rest[0]
	case len(rest) > 1 && rest[0] == "+":
		reply = rest[1]
	}
	return words[first], reply
}

// inbox reports whether the message subscribes to or unsubscribes from a reply inbox.
func (m message) inbox() bool {
	return (m.op == "RS+" || m.op == "RS-") && bytes.Contains(m.raw, []byte(" _INBOX."))
}

// heartbeat reports whether the message is a Raft heartbeat or its acknowledgement.
func (m message) heartbeat() bool {
	return m.op == "RMSG" && natsinternal.IsHeartbeat(m.subject, m.reply, m.payload)
}
