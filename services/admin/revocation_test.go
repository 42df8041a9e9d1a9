package admin_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"testing"

	"hangar.example/hangar.git/internal/test/oidctest"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// brokerLink is a connection to NATS that a test can cut.
type brokerLink struct {
	server *natsd.Server

	mu   sync.Mutex // guards the fields below
	cut  bool
	conn net.Conn
}

func (l *brokerLink) InProcessConn() (_ net.Conn, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cut {
		return nil, errors.New("the link is cut")
	}
	l.conn, err = l.server.InProcess().InProcessConn()
	return l.conn, err
}

func (l *brokerLink) setCut(cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut = cut
	if cut {
		l.conn.Close()
	}
}

// An admin process that no survey finds, as during its start or an outage, must refuse revoked
// credentials by itself: while it is disconnected, and from its first request after the reconnection.
func TestRevocationHoldsOnAnUnlistedProcess(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	link := &brokerLink{server: s.srv}
	conn := require.Value(rpc.Connect(s.ctx(), rpc.Options{InProcess: link, Node: object.NewNodeID(), Logger: quiet}))(t)
	t.Cleanup(conn.Close)
	mirror := require.Value(control.NewMirror(conn.NATS(), control.MirrorOptions{Log: quiet}))(t)
	s.run(mirror.Run)
	issuer := oidctest.Start(t).URL
	cfg := ssoConfig(issuer, "policy")
	cfg.OIDCConsole.BuiltinPolicies = []string{"readonly"}
	unlisted := "http://" + s.startAdminOn(conn, mirror, cfg).Addr().String()

	stored := s.want(200, "POST", "/v2/CreateAdminToken", m{}).json
	key := s.want(200, "POST", "/v2/CreateKey", m{}).json
	tokenLogin := fmt.Sprintf(`{"token":%q}`, stored["secretToken"])
	keyLogin := fmt.Sprintf(`{"accessKeyId":%q,"secretAccessKey":%q}`, key["accessKeyId"], key["secretAccessKey"])
	browser := func() *visitor {
		return &visitor{t: t, issuer: issuer, first: unlisted, second: unlisted, cookies: map[string]*http.Cookie{}}
	}
	byToken, byKey, person, operator := browser(), browser(), browser(), browser()
	byToken.expect(http.StatusNoContent, "", unlisted+"/console/login", tokenLogin)
	byKey.expect(http.StatusNoContent, "", unlisted+"/console/login", keyLogin)
	person.expect(http.StatusSeeOther, "", person.callback(nil, nil), "")
	client := &site{t: t, url: unlisted, token: stored["secretToken"].(string)}

	expectAll := func(status, loginStatus int) {
		t.Helper()
		client.want(status, "GET", "/v2/GetCurrentAdminTokenInfo", nil)
		byToken.expect(status, "", unlisted+"/v2/ListKeys", "")
		person.expect(status, "", unlisted+"/console/credentials", "{}")
		for _, v := range []*visitor{byToken, byKey, person} {
			v.expect(status, "", unlisted+"/console/me", "")
		}
		browser().expect(loginStatus, "", unlisted+"/console/login", tokenLogin)
		browser().expect(loginStatus, "", unlisted+"/console/login", keyLogin)
	}
	expectAll(http.StatusOK, http.StatusNoContent)

	link.setCut(true)
	s.want(200, "POST", "/v2/DeleteAdminToken?id="+stored["id"].(string), nil)
	s.want(200, "POST", "/v2/DeleteKey?id="+key["accessKeyId"].(string), nil)
	s.want(200, "POST", "/v2/UpdateKey?id="+(&openid.Identity{Issuer: issuer, Subject: "1"}).KeyID(), m{"disabled": true})
	expectAll(http.StatusServiceUnavailable, http.StatusServiceUnavailable)
	operator.expect(http.StatusNoContent, "", unlisted+"/console/login", `{"token":"`+token+`"}`)
	operator.expect(http.StatusOK, "", unlisted+"/console/me", "")

	link.setCut(false)
	var first answer
	require.Until(t, "the process has reconnected", func() bool {
		first = client.call("GET", "/v2/GetCurrentAdminTokenInfo", nil)
		return first.status != http.StatusServiceUnavailable
	})
	if first.status != http.StatusForbidden {
		t.Errorf("first answer after the reconnection: got %d, want 403", first.status)
	}
	expectAll(http.StatusForbidden, http.StatusForbidden)
}
