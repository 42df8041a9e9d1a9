package admin_test

import (
	"bytes"
	"encoding/json"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// revision returns the revision that a client gets with any read.
func (s *site) revision() string {
	s.t.Helper()
	return s.want(200, "GET", "/v2/ListBuckets", nil).header.Get(adminv2.HeaderRevision)
}

// changeAt sends a change with a precondition.
func (s *site) changeAt(revision, path string, in any) answer {
	s.t.Helper()
	body := require.Value(json.Marshal(in))(s.t)
	req := require.Value(http.NewRequestWithContext(s.ctx(), http.MethodPost, s.url+"/v2/"+path, bytes.NewReader(body)))(s.t)
	req.Header.Set("Authorization", "Bearer "+s.token)
	req.Header.Set(adminv2.HeaderIfRevision, revision)
	resp, err := s.client.Do(req)
	require.NoError(s.t, err)
	defer resp.Body.Close()

	a := answer{status: resp.StatusCode, header: resp.Header}
	require.NoError(s.t, json.NewDecoder(resp.Body).Decode(&a.json))
	return a
}

func allowing(actions ...string) m {
	return m{"Version": "2012-10-17", "Statement": []m{{"Effect": "Allow", "Action": actions, "Resource": "*"}}}
}

func TestOutdatedChangesAreRefused(t *testing.T) {
	s := start(t)
	s.boot()
	bucket := s.want(200, "POST", "/v2/CreateBucket", m{"globalAlias": "photos"}).json["id"].(string)
	key := s.want(200, "POST", "/v2/CreateKey", m{"name": "phone"}).json["accessKeyId"].(string)
	token := s.want(200, "POST", "/v2/CreateAdminToken", m{"name": "script", "scope": []string{"ListKeys"}}).json["id"].(string)
	version := s.want(200, "GET", "/v2/GetClusterLayout", nil).json["version"].(float64)

	type request struct {
		path string
		body any
	}
	quota := func(n int) request { return request{"UpdateBucket?id=" + bucket, m{"settings": m{"maxObjects": n}}} }
	rename := func(name string) request { return request{"UpdateKey?id=" + key, m{"name": name}} }
	policy := func(action string) request { return request{"SetPolicy", m{"name": "p", "document": allowing(action)}} }
	limit := func(n int) request { return request{"SetZoneLimit", m{"zone": "a", "send": m{"bitsPerSecond": n}}} }
	group := func(access string) request {
		return request{"SetGroupAccess", m{"group": "staff", "bucketId": bucket, "access": access}}
	}
	stage := func(zone string) request {
		return request{"UpdateClusterLayout", m{"roles": []m{{"id": metaNode.Long(), "zone": zone, "capacity": 1 << 30}}}}
	}

	for _, c := range []struct{ meanwhile, mine request }{
		{quota(1), quota(2)},
		{quota(3), request{"AllowBucketKey", m{"bucketId": bucket, "accessKeyId": key, "permissions": m{"read": true}}}},
		{rename("a"), rename("b")},
		{rename("c"), request{"RenewKey?id=" + key, m{}}},
		{policy("s3:GetObject"), policy("s3:PutObject")},
		{policy("s3:ListBucket"), request{"DeletePolicy?name=p", nil}},
		{limit(1e6), limit(2e6)},
		{group("read"), group("write")},
		{request{"UpdateAdminToken?id=" + token, m{"name": "other"}}, request{"DeleteAdminToken?id=" + token, nil}},
		{stage("c"), request{"RevertClusterLayout", nil}},
		{stage("b"), request{"ApplyClusterLayout", m{"version": version + 1}}},
		{rename("d"), request{"DeleteKey?id=" + key, nil}},
		{quota(4), request{"DeleteBucket?id=" + bucket, nil}},
	} {
		seen := s.revision()
		s.want(200, "POST", "/v2/"+c.meanwhile.path, c.meanwhile.body)
		refused := s.changeAt(seen, c.mine.path, c.mine.body)
		if refused.status != 412 || refused.json["code"] != adminv2.CodeOutdated {
			t.Errorf("%s after %s: got %d %v, want 412", c.mine.path, c.meanwhile.path, refused.status, refused.json)
		}
		if got := refused.header.Get(adminv2.HeaderRevision); got != seen {
			t.Errorf("the refused %s has written: the revision %s became %s", c.mine.path, seen, got)
		}
		if a := s.changeAt(s.revision(), c.mine.path, c.mine.body); a.status != 200 {
			t.Errorf("%s at the current revision: got %d %v, want 200", c.mine.path, a.status, a.json)
		}
	}
}

func TestPreconditionsCoverSequencesOfChanges(t *testing.T) {
	s := start(t)
	s.boot()
	create := func(name string) string {
		return "UpdateBucket?id=" + s.want(200, "POST", "/v2/CreateBucket", m{"globalAlias": name}).json["id"].(string)
	}
	mine, theirs := create("mine"), create("theirs")
	quota := func(n int) m { return m{"settings": m{"maxObjects": n}} }

	revision := s.revision()
	s.want(200, "POST", "/v2/"+theirs, quota(1))
	for n := range 2 {
		a := s.changeAt(revision, mine, quota(n+1))
		if a.status != 200 {
			t.Fatalf("step %d, after a change of another bucket: got %d %v, want 200", n, a.status, a.json)
		}
		revision = a.header.Get(adminv2.HeaderRevision)
	}
	if a := s.changeAt(revision, theirs, quota(2)); a.status != 412 {
		t.Errorf("own writes hide an earlier change: got %d, want 412", a.status)
	}

	for _, malformed := range []string{"yesterday", "-1", "1,", strings.Repeat("1,", 100) + "1"} {
		if a := s.changeAt(malformed, mine, quota(9)); a.status != 400 {
			t.Errorf("the revision %q: got %d, want 400", malformed, a.status)
		}
	}
}

// laggingNATS delays each read from its connections.
type laggingNATS struct {
	nats.InProcessConnProvider
	lag time.Duration
}

func (l laggingNATS) InProcessConn() (net.Conn, error) {
	conn, err := l.InProcessConnProvider.InProcessConn()
	return laggingConn{conn, l.lag}, err
}

type laggingConn struct {
	net.Conn
	lag time.Duration
}

func (c laggingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	time.Sleep(c.lag)
	return n, err
}

func TestRevisionIncludesTheChangesThatAResponseShows(t *testing.T) {
	s := start(t)
	s.boot()
	bucket := s.want(200, "POST", "/v2/CreateBucket", m{"globalAlias": "photos"}).json["id"].(string)
	first := s.url
	s.lag = 20 * time.Millisecond
	lagging := s.another()

	for i, read := range [][2]string{{"GET", "GetBucketInfo?id=" + bucket}, {"POST", "GetApplyState"}, {"POST", "PreviewClusterLayoutChanges"}} {
		s.url = first // MarkApplied waits for no mirror
		s.want(200, "POST", "/v2/MarkApplied", m{"file": "f", "bucketId": bucket, "add": []string{read[1]}})
		s.url = lagging
		seen := s.want(200, read[0], "/v2/"+read[1], m{}).header.Get(adminv2.HeaderRevision)
		s.url = first
		if a := s.changeAt(seen, "UpdateBucket?id="+bucket, m{"settings": m{"maxObjects": i + 1}}); a.status != 200 {
			t.Errorf("a change after %s: got %d %v, want 200", read[1], a.status, a.json)
		}
	}
}
