package bare

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"log"
	"net"
)

// The operations of a node.
const (
	opLookup = iota // answered with rowBytes
	opRead          // answered with the data
	opWrite         // followed by the data, and not answered
	opCommit        // answered with rowBytes, after the sync
)

const (
	requestBytes = 1 + 4 + 8
	// rowBytes is about the size of an object's metadata.
	rowBytes = 256
)

// request is a message from a gateway to a node.
type request struct {
	op     byte
	size   int
	offset int64
}

func (q request) send(conn net.Conn, data []byte) error {
	head := binary.BigEndian.AppendUint32([]byte{q.op}, uint32(q.size))
	return writeBatched(conn, conn, binary.BigEndian.AppendUint64(head, uint64(q.offset)), data)
}

func receive(conn net.Conn) (request, error) {
	var head [requestBytes]byte
	_, err := io.ReadFull(conn, head[:])
	return request{head[0], int(binary.BigEndian.Uint32(head[1:])), int64(binary.BigEndian.Uint64(head[5:]))}, err
}

// ServeNode stores one of the copies that Replicas writes.
func ServeNode(ln net.Listener, conf *tls.Config, file File) error {
	for {
		raw, err := batchingListener{ln}.Accept()
		if err != nil {
			return err
		}
		go func() {
			conn := tls.Server(raw, conf)
			defer conn.Close()
			if err := serveGateway(conn, file); !errors.Is(err, io.EOF) {
				log.Print(err)
			}
		}()
	}
}

// serveGateway answers the requests of a connection, up to the first error.
func serveGateway(conn net.Conn, file File) error {
	block := make([]byte, blockBytes)
	w := fileWriter{file: file.File}
	for {
		q, err := receive(conn)
		if err != nil {
			return err
		}

		data, response := block[:min(q.size, blockBytes)], block[:rowBytes]
		switch q.op {
		case opRead:
			response, err = data, file.Read(data, q.offset)
		case opWrite:
			if _, err := io.ReadFull(conn, data); err != nil {
				return err
			}
			response, err = nil, w.Write(data, q.offset)
		case opCommit:
			err = w.Commit()
		}
		if err != nil {
			return err
		}
		if err := writeBatched(conn, conn, response); err != nil {
			return err
		}
	}
}
