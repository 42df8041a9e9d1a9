package k2v_test

import (
	"net/http"
	"testing"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
)

// TestAuthorizationMatrix tries every operation as every principal, with and without bucket policies.
func TestAuthorizationMatrix(t *testing.T) {
	nobody := catalog.Key{ID: "GKNOBODY0001", Secret: "nobody-secret"}
	operations := []struct {
		head, body string
		writes     bool
	}{
		{"GET /my_bucket/p?sort_key=s&unheard_of=1", "", false},
		{"GET /my_bucket/p?sort_key=s&causality_token=x&timeout=0", "", false},
		{"GET /my_bucket", "", false},
		{"POST /my_bucket?search", `[{"partitionKey":"p"}]`, false},
		{"SEARCH /my_bucket", `[{"partitionKey":"p"}]`, false},
		{"POST /my_bucket/p?poll_range", `{"timeout":0}`, false},
		{"PUT /my_bucket/p?sort_key=s", "v", true},
		{"DELETE /my_bucket/p?sort_key=none", "", true},
		{"POST /my_bucket", `[{"pk":"p","sk":"s","ct":null,"v":"dg=="}]`, true},
		{"POST /my_bucket?delete", `[{"partitionKey":"p","prefix":"none"}]`, true},
	}

	const all = `"Principal":"*","Action":"k2v:*","Resource":["arn:aws:s3:::my_bucket","arn:aws:s3:::my_bucket/*"]`
	for state, effect := range map[string]string{"none": "", "allow": "Allow", "deny": "Deny"} {
		e := start(t, httpd.Config{})
		e.dir.keys[nobody.ID] = &nobody
		if effect != "" {
			doc, err := policy.ForBucket([]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"`+effect+`",`+all+`}]}`), "my_bucket")
			if err != nil {
				t.Fatal(err)
			}
			e.dir.bucket = new(*e.dir.bucket)
			e.dir.bucket.Policy = doc
		}

		for _, o := range operations {
			for name, k := range map[string]catalog.Key{"owner": owner, "reader": reader, "writer": writer, "another key": nobody, "an unknown key": {ID: "GKUNKNOWN001", Secret: "x"}} {
				p := e.dir.bucket.Keys[k.ID]
				want := (o.writes && p.Write || !o.writes && p.Read || state == "allow" && e.dir.keys[k.ID] != nil) && state != "deny"
				got, err := e.send(e.request(k, "k2v", o.head, o.body))
				if err != nil {
					t.Fatal(err)
				}
				if denied := got.status == http.StatusForbidden; denied == want {
					t.Errorf("%s by %s, policy %s: %d %s, should be allowed: %t", o.head, name, state, got.status, got.body, want)
				}
			}
		}
	}
}

// TestDenyCoversEquivalentOperations checks that a policy that denies K2V reads also denies
// polls, and that a policy that denies deletes also denies deletes in a batch.
func TestDenyCoversEquivalentOperations(t *testing.T) {
	e := start(t, httpd.Config{})
	for action, heads := range map[string]map[[2]string]bool{
		"k2v:ReadItem": {
			{"GET /my_bucket/p?sort_key=s", ""}: true, {"GET /my_bucket/p?sort_key=s&causality_token=x&timeout=0", ""}: true, {"POST /my_bucket/p?poll_range", `{"timeout":0}`}: true,
			{"SEARCH /my_bucket", `[{"partitionKey":"p"}]`}: true, {"GET /my_bucket", ""}: false,
		},
		"k2v:DeleteItem": {
			{"DELETE /my_bucket/p?sort_key=none", ""}: true, {"POST /my_bucket", `[{"pk":"p","sk":"s","ct":null,"v":null}]`}: true,
			{"POST /my_bucket", `[{"pk":"p","sk":"s","ct":null,"v":"dg=="}]`}: false, {"POST /my_bucket?delete", `[{"partitionKey":"p","prefix":"none"}]`}: true,
		},
	} {
		doc, err := policy.ForBucket([]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"`+action+`","Resource":"arn:aws:s3:::my_bucket/*"}]}`), "my_bucket")
		if err != nil {
			t.Fatal(err)
		}

		e.dir.bucket = new(*e.dir.bucket)
		e.dir.bucket.Policy = doc
		for request, want := range heads {
			got, err := e.send(e.request(owner, "k2v", request[0], request[1]))
			if err != nil {
				t.Fatal(err)
			}
			if denied := got.status == http.StatusForbidden; denied != want {
				t.Errorf("%s denied: %s %s: %d %s, should be refused: %t", action, request[0], request[1], got.status, got.body, want)
			}
		}
	}
}
