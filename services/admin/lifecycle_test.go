package admin_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Rules are set by who owns the bucket, shown and removed through the Admin API,
// and the work that follows them is there to be steered.
func TestLifecycle(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	newKey := func(p catalog.Permission, id object.BucketID) string {
		t.Helper()
		k, _, err := s.store.CreateKey(s.ctx(), catalog.Key{Name: "k"})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.store.Allow(s.ctx(), id, k.ID, p); err != nil {
			t.Fatal(err)
		}
		return k.ID
	}
	b, _, err := s.store.CreateBucket(s.ctx(), control.NewBucket{Name: "photos"})
	if err != nil {
		t.Fatal(err)
	}
	owner, writer := newKey(catalog.Permission{Owner: true}, b.ID), newKey(catalog.Permission{Read: true, Write: true}, b.ID)
	rules := setting.Lifecycle{{ID: "r", Enabled: true, Filter: setting.Filter{Prefix: "tmp/"}, AbortUploadsAfterDays: 7}, {ID: "s", AbortUploadsAfterDays: 1}}
	set := func(key string, id object.BucketID, rules setting.Lifecycle) error {
		c, err := setting.Of("lifecycle", rules)
		if err != nil {
			return err
		}
		return s.svc.Buckets().Set(s.ctx(), key, id, c)
	}
	if err := set(writer, b.ID, rules); !fault.Is(err, fault.Denied) {
		t.Errorf("by a key that does not own the bucket: %v", err)
	}
	if err := set("GKnobody", b.ID, rules); !fault.Is(err, fault.NotFound) {
		t.Errorf("by nobody: %v", err)
	}
	if err := set(owner, object.NewBucketID(), rules); !fault.Is(err, fault.NotFound) {
		t.Errorf("of no bucket: %v", err)
	}
	if err := set(owner, b.ID, append(rules, rules[0])); !fault.Is(err, fault.Invalid) {
		t.Errorf("the same ID twice: %v", err)
	}
	at := "/v2/GetBucketInfo?id=" + b.ID.String()
	if a := s.want(200, "GET", at, nil); a.json["lifecycleRules"] != nil {
		t.Errorf("after refusals: %s", a.body)
	}
	if err := set(owner, b.ID, rules); err != nil {
		t.Fatal(err)
	}
	const shown = `[map[AbortIncompleteMultipartUpload:map[DaysAfterInitiation:7] Filter:map[Prefix:tmp/] ID:r Status:Enabled abortIncompleteMultipartUpload:map[daysAfterInitiation:7] filter:map[prefix:tmp/] id:r status:Enabled] map[AbortIncompleteMultipartUpload:map[DaysAfterInitiation:1] Filter:map[Prefix:<nil>] ID:s Status:Disabled abortIncompleteMultipartUpload:map[daysAfterInitiation:1] filter:map[prefix:] id:s status:Disabled]]`
	if a := s.want(200, "GET", at, nil); fmt.Sprint(a.json["lifecycleRules"]) != shown {
		t.Errorf("%s", a.body)
	}
	update := "/v2/UpdateBucket?id=" + b.ID.String()
	s.want(400, "POST", update, m{"lifecycleRules": []any{m{"ID": "r"}}})
	as := s.want(200, "GET", at, nil).json["lifecycleRules"]
	if a := s.want(200, "POST", update, m{"lifecycleRules": as}); fmt.Sprint(a.json["lifecycleRules"]) != shown {
		t.Errorf("as it was told: %s", a.body)
	}
	if a := s.want(200, "POST", update, m{"quotas": m{"maxObjects": 5}}); fmt.Sprint(a.json["lifecycleRules"]) != shown {
		t.Errorf("after another change: %s", a.body)
	}
	if a := s.want(200, "POST", update, m{"lifecycleRules": []any{}}); a.json["lifecycleRules"] != nil {
		t.Errorf("removed: %s", a.body)
	}

	readRulesInGo(s, update)

	require.Eventually(t, "a completed lifecycle run", func() error {
		text := string(s.want(200, "POST", "/v2/ListWorkers?node=self", m{}).body)
		return require.That(strings.Contains(text, `"lifecycle"`) && strings.Contains(text, "last completed"), "the workers are %s", text)
	}, require.Within(20*time.Second))
	s.want(200, "POST", "/v2/SetWorkerVariable?node=self", m{"variable": "lifecycle-interval", "value": "off"})
	if a := s.want(200, "POST", "/v2/GetWorkerVariable?node=self", m{"variable": "lifecycle-interval"}); !strings.Contains(string(a.body), `"off"`) {
		t.Errorf("%s", a.body)
	}
}

// readRulesInGo sets rules and reads them as an operator for Kubernetes does, which does it
// again for as long as they differ. Go does not tell names by their capitals.
func readRulesInGo(s *site, update string) {
	s.t.Helper()
	type filter struct {
		And    *filter `json:",omitempty"`
		Prefix *string `json:",omitempty"`
		Larger *int    `json:"ObjectSizeGreaterThan,omitempty"`
	}
	type days struct {
		Days                *int `json:",omitempty"`
		DaysAfterInitiation *int `json:",omitempty"`
	}
	type rule struct {
		ID, Status string
		Filter     *filter `json:",omitempty"`
		Expiration *days   `json:",omitempty"`
		Abort      *days   `json:"AbortIncompleteMultipartUpload,omitempty"`
	}
	rules := []rule{
		{ID: "all", Status: "Enabled", Filter: &filter{}, Expiration: &days{Days: new(3)}},
		{ID: "uploads", Status: "Enabled", Filter: &filter{}, Abort: &days{DaysAfterInitiation: new(2)}},
		{ID: "folder", Status: "Enabled", Filter: &filter{Prefix: new("old/")}, Expiration: &days{Days: new(3)}},
		{ID: "both", Status: "Disabled", Filter: &filter{And: &filter{Prefix: new("old/"), Larger: new(5)}}, Expiration: &days{Days: new(3)}},
	}
	var got struct{ LifecycleRules []rule }
	a := s.want(200, "POST", update, m{"lifecycleRules": rules})
	if err := json.Unmarshal(a.body, &got); err != nil || !reflect.DeepEqual(got.LifecycleRules, rules) {
		s.t.Errorf("%v, a Go program reads %s", err, a.body)
	}
}

// TestOrdersAreUnderstoodWhole: what is not known is refused and changes nothing, where a
// document means something else without it. What answers have is taken back.
func TestOrdersAreUnderstoodWhole(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	id := s.want(200, "POST", "/v2/CreateBucket", m{"globalAlias": "photos", "colour": "blue"}).json["id"].(string)
	key := s.want(200, "POST", "/v2/CreateKey", m{"name": "phone", "color": "blue"}).json["accessKeyId"].(string)
	update, at := "/v2/UpdateBucket?id="+id, "/v2/GetBucketInfo?id="+id
	s.want(200, "POST", update, m{"quotas": m{"maxSize": 1 << 40}, "websiteAccess": m{"enabled": true, "indexDocument": "i"}})
	before := string(s.want(200, "GET", at, nil).body)
	rule := func(text string) string {
		return `{"lifecycleRules":[{"ID":"r","Status":"Enabled","Expiration":{"Days":1},` + text + `}]}`
	}
	for _, c := range [][2]string{
		{update, rule(`"Filter":{"Prefx":"tmp/"}`)}, {update, rule(`"Filtr":{"Prefix":"tmp/"}`)}, {update, rule(`"Filter":"tmp/"`)}, {update, rule(`"Filter":["tmp/"]`)},
		{update, rule(`"Filter":{"And":{"Prefix":"tmp/","Tagss":[]}}`)}, {update, rule(`"Filter":{"Prefix":"a/"},"filter":{"prefix":"b/"}`)},
		{update, rule(`"filter":{"prefix":"tmp/","tag":"x"}`)},
		{update, `{"quotas":{"maxsize":5}}`}, {update, `{"quota":{"maxSize":5}}`}, {update, `{"corsRules":[{"AllowedOrigin":["*"],"AllowedMethod":["GET"],"AllowedHeaders":["x"]}]}`},
		{update, `{"websiteAccess":{"enabled":true,"indexDocument":"i","errorDocumnet":"e"}}`}, {update, `{"websiteAccess":{"enabled":true,"indexDocument":"i","routingRules":[{"Condition":{"KeyPrefixEqual":"a"},"Redirect":{"HostName":"h"}}]}}`},
		{update, `{"settings":{"publicAccessBlock":{"blockPublicPolcy":true}}}`}, {update, `{"settings":{"ownerships":"ObjectWriter"}}`}, {update, `{"settings":{"lifecycle":[{"id":"r","enabled":true,"Filter":{"Prefix":"a"},"expireAfterDays":1}]}}`},
		{"/v2/AllowBucketKey", `{"bucketId":"` + id + `","accessKeyId":"` + key + `","permissions":{"read":true,"wirte":true}}`},
		{"/v2/UpdateKey?id=" + key, `{"deny":{"createbucket":true}}`}, {"/v2/UpdateKey?id=" + key, `{"expires":"2999-01-01T00:00:00Z"}`},
		{"/v2/CreateAdminToken", `{"name":"t","scopes":["ListKeys"]}`}, {"/v2/CreateAdminToken", `{"name":"t","only":["ListKeys"]}`},
		{"/v2/UpdateClusterLayout", `{"roles":[{"id":"` + strings.Repeat("ab", 32) + `","zone":"z","capcity":5000}]}`}, {"/v2/UpdateClusterLayout", `{"parameters":{"zoneredundancy":"maximum"}}`},
		{"/v2/RestoreObjects", `{"bucketId":"` + id + `","since":"2020-01-01T00:00:00Z","prefixes":"a"}`},
	} {
		if a := s.want(400, "POST", c[0], json.RawMessage(c[1])); string(s.want(200, "GET", at, nil).body) != before {
			t.Fatalf("%s %s was refused (%s) and changed the bucket", c[0], c[1], a.body)
		}
	}
	for text, want := range map[string]string{
		`"Filter":{"prefix":"tmp/"}`: `{"Prefix":"tmp/"}`,
		`"filter":{"prefix":"tmp/"},"abortIncompleteMultipartUpload":{"daysAfterInitiation":0}`:                               `{"Prefix":"tmp/"}`,
		`"Filter":{"And":{"Prefix":"a","Tags":[{"Key":"k","Value":"v"}]}}`:                                                    `{"And":{"Prefix":"a","Tag":[{"Key":"k","Value":"v"}]}`,
		`"Filter":{"Prefix":"a/"},"filter":{"prefix":"a/"},"id":"r","status":"Enabled","AbortIncompleteMultipartUpload":null`: `{"Prefix":"a/"}`,
		`"Filter":null`: `{"Prefix":null}`,
	} {
		a := s.want(200, "POST", update, json.RawMessage(rule(text)))
		if !strings.Contains(string(a.body), `"Filter":`+want) {
			t.Errorf("%s became %s", text, a.body)
		}
	}
	// As programs do: read, change one thing, send all back.
	rules := s.want(200, "POST", update, json.RawMessage(rule(`"Filter":{"Prefix":"old/"}`))).json["lifecycleRules"].([]any)
	rules[0].(m)["Filter"].(m)["Prefix"] = "new/"
	if a := s.want(200, "POST", update, m{"lifecycleRules": rules}); !strings.Contains(string(a.body), `"Filter":{"Prefix":"new/"}`) {
		t.Errorf("%s", a.body)
	}
	rules[0].(m)["filter"] = m{"prefix": "newer/"}
	s.want(400, "POST", update, m{"lifecycleRules": rules})
	layout := s.want(200, "GET", "/v2/GetClusterLayout", nil).json
	s.want(200, "POST", "/v2/UpdateClusterLayout", m{"roles": layout["roles"]})
	token := s.want(200, "POST", "/v2/CreateAdminToken", m{"name": "t", "scope": []string{"ListKeys"}}).json
	delete(token, "secretToken")
	delete(token, "expiration")
	s.want(200, "POST", "/v2/UpdateAdminToken?id="+token["id"].(string), token)
}
