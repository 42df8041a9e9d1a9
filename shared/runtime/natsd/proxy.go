package natsd

import (
	"bufio"
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/nats-io/nats-server/v2/server"
)

// maxConnectBytes bounds the length of the CONNECT line that a client sends first.
const maxConnectBytes = 4096

// Login returns the credentials of the server's own process: see Connect.
func (s *Server) Login() (user, password, token string) {
	if s.token != "" {
		return "", "", s.token
	}
	return s.self.name, s.self.password, ""
}

// proxyPassword returns the password with which Proxy logs a client in as a user. The password
// differs for each user, because a client may send a second CONNECT that changes the name and keeps
// the password.
func (u self) proxyPassword(user string) string {
	m := hmac.New(sha256.New, []byte(u.password))
	m.Write([]byte(user))
	return hex.EncodeToString(m.Sum(nil))
}

// Proxy serves a client that the caller has authenticated. The client gets the permissions of the
// given user in Options.UsersFile, regardless of the credentials that the client sends, and learns
// no password. When either side ends the connection, Proxy closes the connection and returns.
func (s *Server) Proxy(client net.Conn, user string) error {
	defer client.Close()
	near, err := s.nats.InProcessConn()
	if err != nil {
		return err
	}
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		defer near.Close()
		defer client.Close()
		_, _ = io.Copy(client, near) // ends with either connection
	}()
	defer func() { near.Close(); client.Close(); <-sent }()

	from := bufio.NewReaderSize(client, maxConnectBytes)
	line, err := from.ReadSlice('\n')
	if err == nil {
		line, err = s.logIn(line, user)
	}
	if err == nil {
		_, err = near.Write(line)
	}
	if err != nil {
		return fmt.Errorf("nats: log a client in as %s: %w", user, err)
	}
	_, _ = io.Copy(near, from) // ends with either connection
	return nil
}

// logIn replaces the credentials in a client's CONNECT line.
func (s *Server) logIn(line []byte, user string) ([]byte, error) {
	arg, ok := bytes.CutPrefix(line, []byte("CONNECT "))
	if !ok {
		return nil, errors.New("the first line is not a CONNECT")
	}

	var asked server.ClientOpts
	if err := json.Unmarshal(arg, &asked); err != nil {
		return nil, err
	}

	opts := server.ClientOpts{
		Echo: asked.Echo, Verbose: asked.Verbose, Name: asked.Name, Lang: asked.Lang, Version: asked.Version,
		Protocol: asked.Protocol, Headers: asked.Headers, NoResponders: asked.NoResponders, Token: s.token,
	}
	if s.token == "" {
		opts.Username, opts.Password = user, s.self.proxyPassword(user)
	}
	arg, err := json.Marshal(opts)
	return fmt.Appendf(nil, "CONNECT %s\r\n", arg), err
}
