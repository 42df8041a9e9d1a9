package adminapi

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// tappedLink connects a caller to the handlers of a queue in turn, and records all messages.
type tappedLink struct {
	rpc.Caller
	rpc.Server
	handlers []rpc.Handler
	seen     []rpc.Message
}

func (l *tappedLink) HandleQueue(_ string, h rpc.Handler) (func(), error) {
	l.handlers = append(l.handlers, h)
	return func() {}, nil
}

func (l *tappedLink) Call(ctx context.Context, _ rpc.Target, m rpc.Message) (rpc.Message, error) {
	h := l.handlers[0]
	l.handlers = append(l.handlers[1:], h)
	answer, err := h(ctx, m)
	l.seen = append(l.seen, m, answer)
	return answer, err
}

// keyrings returns the keys of a process with the root key, and of one without it.
func keyrings(t *testing.T) (with, without Keys) {
	root := sealkey.New()
	lines := []sealkey.Line{{ID: root.ID(), Key: &root}}
	keyring, err := sealkey.Open(lines, nil).Change(time.Now(), func(d *sealkey.Draft) error { return d.Begin(false) })
	if err != nil {
		t.Fatal(err)
	}
	keyring.Authenticated = true
	with = func() *sealkey.Ring { return sealkey.Open(lines, keyring) }
	without = func() *sealkey.Ring { return sealkey.Open(nil, keyring) }
	return with, without
}

func TestAdminWithoutRootKey(t *testing.T) {
	with, without := keyrings(t)
	link, to := new(tappedLink), rpc.Target{Subject: "subject"}
	down := fault.New(fault.Unavailable, "no quorum")
	serve := func(keys Keys) {
		SealedServer(link, keys).HandleQueue(to.Subject, func(context.Context, rpc.Message) (rpc.Message, error) { return rpc.Message{}, down })
	}

	serve(without)
	_, err := SealedCaller(link, with).Call(t.Context(), to, rpc.Message{})
	if !fault.Is(err, fault.Unavailable) || len(link.seen) != 2*keylessTries {
		t.Errorf("no process has the key: %v after %d messages", err, len(link.seen))
	}
	if _, err = link.Call(t.Context(), to, link.seen[0]); !fault.Is(err, fault.NoRootKey) {
		t.Errorf("the refusal is %v, want NoRootKey", err)
	}

	serve(with)
	if _, err = SealedCaller(link, with).Call(t.Context(), to, rpc.Message{}); !errors.Is(err, down) {
		t.Errorf("got %v, want the error of the process that has the key", err)
	}
}

func TestEncryptedRequests(t *testing.T) {
	with, without := keyrings(t)
	link, served, to := new(tappedLink), 0, rpc.Target{Subject: "subject"}
	for _, keys := range []Keys{without, with} {
		if _, err := SealedServer(link, keys).HandleQueue(to.Subject, func(_ context.Context, m rpc.Message) (rpc.Message, error) {
			served++
			return rpc.Message{Head: []byte("ok"), Payload: m.Head}, nil
		}); err != nil {
			t.Fatal(err)
		}
	}

	request := rpc.Message{Head: []byte("a password")}
	answer, err := SealedCaller(link, with).Call(t.Context(), to, request)
	if err != nil || string(answer.Head) != "ok" || !bytes.Equal(answer.Payload, request.Head) {
		t.Fatalf("got %+v, %v; want ok, with the request's head as payload", answer, err)
	}

	for _, m := range link.seen {
		if bytes.Contains(append(m.Head, m.Payload...), request.Head) {
			t.Error("the secret is on the wire")
		}
	}

	sealed, sealedAnswer := link.seen[2], link.seen[3]
	for name, m := range map[string]rpc.Message{"plain": request, "replayed": sealed, "reflected": sealedAnswer, "cut": {Head: sealed.Head, Payload: sealed.Payload[:9]}} {
		for range link.handlers {
			if _, err := link.Call(t.Context(), to, m); err == nil || served != 1 {
				t.Errorf("a %s request is served", name)
			}
		}
	}
}
