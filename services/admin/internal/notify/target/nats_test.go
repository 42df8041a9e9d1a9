package target

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/freeport"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

func serve(t *testing.T, o natsd.Options) *natsd.Server {
	t.Helper()
	o.Hurried, o.Logger = true, slog.New(slog.DiscardHandler)
	s, err := natsd.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Shutdown)
	return s
}

// TestNATSAuthentication checks authentication by password and by token, and that Send fails for a
// user without permission to publish.
func TestNATSAuthentication(t *testing.T) {
	users := serve(t, natsd.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0", Users: []natsd.User{
		{Name: "u", Password: "p@:/ss"}, {Name: "guest", Password: "p", Publish: []string{"other"}},
	}})
	token := serve(t, natsd.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0", Token: "s3cr3t"})
	host := func(s *natsd.Server) string { return strings.TrimPrefix(s.ClientURL(), "nats://") }

	for address, good := range map[string]bool{
		"nats://u:p%40%3A%2Fss@" + host(users) + "/photos":  true,
		"nats://u:wrong@" + host(users) + "/photos":         false,
		"nats://" + host(users) + "/photos":                 false,
		"nats://guest:p@" + host(users) + "/other":          true,
		"nats://guest:p@" + host(users) + "/photos":         false,
		"nats://s3cr3t@" + host(token) + "/photos":          true,
		"nats://" + host(token) + "/photos s3cr3t":          true,
		"nats://" + host(token) + "/photos wrong":           false,
		"nats://s3cr3t@" + host(token) + "/a?jetstream=on":  false, // there is no such stream
		"nats://s3cr3t@" + host(token) + "/a?jetstream=off": true,
	} {
		t.Run(address, func(t *testing.T) {
			t.Parallel()
			if err := parseTarget(t, address).Send(t.Context(), Message{Body: []byte("{}")}); (err == nil) != good || err != nil && strings.Contains(err.Error(), "s3cr3t") {
				t.Error(err)
			}
		})
	}
}

// TestNATSReconnects checks that Send fails while the server is down, and succeeds again after a
// restart.
func TestNATSReconnects(t *testing.T) {
	address, err := freeport.Addr(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	b, dir := parseTarget(t, "nats://"+address+"/photos"), t.TempDir()
	for range 2 {
		if err := b.Send(t.Context(), Message{Body: []byte("lost")}); err == nil {
			t.Error("a server that is away has taken a message")
		}

		s := serve(t, natsd.Options{Dir: dir, Listen: address})
		heard := subscribe(t, s, "photos")
		for _, message := range []string{"one", "two"} {
			if err := b.Send(t.Context(), Message{Body: []byte(message)}); err != nil {
				t.Fatal(err)
			}
			if m, err := heard.NextMsgWithContext(t.Context()); err != nil || string(m.Data) != message {
				t.Errorf("heard %+v, %v", m, err)
			}
		}
		s.Shutdown()
	}
}

// TestStreamsAcknowledge checks that Send fails if a stream rejects the message, unless the stream
// is configured not to acknowledge.
func TestStreamsAcknowledge(t *testing.T) {
	s := serve(t, natsd.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0"})
	js, err := jetstream.New(connect(t, s))
	if err != nil {
		t.Fatal(err)
	}

	// After the deletion of its last stream, NATS removes the streams' directory in the background,
	// which can make the next stream creation fail. A second stream prevents the removal of the
	// directory.
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "other"}); err != nil {
		t.Fatal(err)
	}
	c := jetstream.StreamConfig{Name: "photos", Subjects: []string{"photos.>"}, MaxMsgs: 1, Discard: jetstream.DiscardNew}
	for _, silent := range []bool{false, true} {
		c.NoAck = silent
		stream, err := js.CreateOrUpdateStream(t.Context(), c)
		if err == nil {
			err = stream.Purge(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}

		b := parseTarget(t, s.ClientURL()+"/photos.changed")
		if err := b.Send(t.Context(), Message{Body: []byte("{}")}); err != nil {
			t.Fatal(err)
		}
		if err := b.Send(t.Context(), Message{Body: []byte("{}")}); (err == nil) != silent {
			t.Errorf("a full stream, silent %v: %v", silent, err)
		}
		if err := js.DeleteStream(t.Context(), c.Name); err != nil {
			t.Fatal(err)
		}

		for range 2 { // the first send may only detect that the stream was deleted
			err = b.Send(t.Context(), Message{Body: []byte("{}")})
		}
		if err != nil {
			t.Errorf("without the stream: %v", err)
		}
	}
}

// TestRestrictedNATSUsers checks that a user without permission to list streams still sees a
// stream's rejections, and that a warning is logged for a user that cannot receive replies.
func TestRestrictedNATSUsers(t *testing.T) {
	s := serve(t, natsd.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0", Users: []natsd.User{
		{Name: "admin", Password: "p"},
		{Name: "publisher", Password: "p", Publish: []string{"full"}},
		{Name: "deaf", Password: "p", Publish: []string{"full"}, Subscribe: []string{"nothing"}},
	}})

	address := func(user string) string { return strings.Replace(s.ClientURL(), "://", "://"+user+":p@", 1) }
	admin, err := nats.Connect(address("admin"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)

	js, err := jetstream.New(admin)
	for name, discard := range map[string]jetstream.DiscardPolicy{"full": jetstream.DiscardNew, "ring": jetstream.DiscardOld} {
		if err == nil {
			_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, MaxMsgs: 1, Discard: discard})
		}
	}
	if err == nil { // a subscriber's reply must not count as the stream's acknowledgement
		_, err = admin.Subscribe("full", func(m *nats.Msg) { _ = m.Respond([]byte("thanks")) })
	}
	if err == nil {
		_, err = js.Publish(t.Context(), "ring", nil)
	}

	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		user, subject, warning string
		refused                bool
	}{
		{"admin", "full", "", true},
		{"publisher", "full", "", true},
		{"deaf", "full", "without acknowledgement", false},
		{"admin", "ring", "discard=new", false},
	} {
		var log strings.Builder
		b := parseTarget(t, address(c.user)+"/"+c.subject)
		SetLog(b, slog.New(slog.NewTextHandler(&log, nil)))
		for range 3 {
			err = b.Send(t.Context(), Message{Body: []byte("{}")})
		}
		if (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), "maximum messages") {
			t.Errorf("%s on %s: %v", c.user, c.subject, err)
		}
		if c.warning != "" && strings.Count(log.String(), c.warning) != 1 {
			t.Errorf("%s on %s logs %q, want %q once", c.user, c.subject, log.String(), c.warning)
		}
	}
}

func connect(t *testing.T, s *natsd.Server) *nats.Conn {
	t.Helper()
	c, err := nats.Connect("", nats.InProcessServer(s.InProcess()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// subscribe returns once the server has registered the subscription.
func subscribe(t *testing.T, s *natsd.Server, subject string) *nats.Subscription {
	t.Helper()
	c := connect(t, s)
	heard, err := c.SubscribeSync(subject)
	if err == nil {
		err = c.Flush()
	}
	if err != nil {
		t.Fatal(err)
	}
	return heard
}
