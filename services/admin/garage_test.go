package admin_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// asked is a request, with the status and the JSON fragment that Garage's tools expect in the
// response. {name} stands for a field of an earlier response, which the struct field `keeps` saved
// under that name.
type asked struct {
	request, body string
	status        int
	part          string
	keeps         map[string]string
}

// play sends requests one after the other.
func (s *site) play(all []asked) {
	s.t.Helper()
	known := map[string]string{}
	for _, a := range all {
		fill := func(text string) string {
			for name, value := range known {
				text = strings.ReplaceAll(text, "{"+name+"}", value)
			}
			return text
		}

		method, path, _ := strings.Cut(fill(a.request), " ")
		got := s.send(method, path, fill(a.body))
		if got.status != a.status || !strings.Contains(string(got.body), fill(a.part)) {
			s.t.Errorf("%s %s\n%d %s\nwant %d with %s", fill(a.request), fill(a.body), got.status, got.body, a.status, fill(a.part))
		}

		for name, field := range a.keeps {
			known[name] = fmt.Sprint(got.json[field])
			known[name+" begins"] = known[name][:min(9, len(known[name]))]
		}
	}
}

const (
	noID      = "00000000000000000000000000000000ffffffffffffffffffffffffffffffff"
	stranger  = "5a5e0f2c9b1d4e7788c0aa3311de42f05a5e0f2c9b1d4e7788c0aa3311de42f0"
	stranger2 = "6a5e0f2c9b1d4e7788c0aa3311de42f05a5e0f2c9b1d4e7788c0aa3311de42f0"
)

// TestGarageCompatibility checks responses that differ between implementations of this API, and that tools for
// Garage depend on.
func TestGarageCompatibility(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()
	for name, all := range map[string][]asked{
		"buckets": {
			{request: "POST /v2/CreateBucket", body: `{"globalAlias":"harbour"}`, status: 200, keeps: map[string]string{"bucket": "id"}},
			{request: "GET /v2/GetBucketInfo?search={bucket begins}", status: 200, part: `"id":"{bucket}"`},
			{request: "GET /v2/GetBucketInfo?search=harb", status: 404},
			{request: "GET /v2/GetBucketInfo?id={bucket begins}", status: 400},
			{request: "GET /v2/GetBucketInfo?id=" + noID, status: 404, part: "NoSuchBucket"},
			{request: "GET /v2/GetBucketInfo?id={bucket}&id={bucket}", status: 400},
			{request: "GET /v2/ListBuckets?offset={bucket}&limit=1", status: 200, part: `[{"id":"{bucket}"`},
			{request: "GET /v2/ListBuckets?offset=harbour-7", status: 400},
			{request: "GET /v2/ListBuckets?limit=-1", status: 400},
			{request: "POST /v2/UpdateBucket?id={bucket}", body: `{"lifecycleRules":[{"Status":"Enabled","Expiration":{"Days":9}}]}`, status: 200, part: `"Days":9`},
			{request: "POST /v2/UpdateBucket?id={bucket}", body: `null`, status: 400},
			{request: "POST /v2/DeleteBucket?id={bucket}", status: 200, part: "null"},
		},
		"a provider for Terraform": { // sends every field of an alias, and reads back by id
			{request: "POST /v2/CreateKey", body: `{"name":"ferry"}`, status: 200, keeps: map[string]string{"key": "accessKeyId"}},
			{request: "POST /v2/CreateBucket", body: `{}`, status: 200, keeps: map[string]string{"bucket": "id"}},
			{request: "POST /v2/UpdateBucket?id={bucket}", body: `{"websiteAccess":{"enabled":false},"quotas":{"maxSize":null,"maxObjects":null}}`, status: 200},
			{request: "POST /v2/AddBucketAlias", body: `{"bucketId":"{bucket}","globalAlias":"ferries","localAlias":"","accessKeyId":""}`, status: 200, part: `"ferries"`},
			{request: "POST /v2/AddBucketAlias", body: `{"bucketId":"{bucket}","globalAlias":"","localAlias":"boats","accessKeyId":"{key}"}`, status: 200, part: `["boats"]`},
			{request: "POST /v2/AddBucketAlias", body: `{"id":"{bucket}","alias":"ships"}`, status: 200, part: `"ships"`},
			{request: "POST /v2/AllowBucketKey", body: `{"bucketId":"{bucket}","accessKeyId":"{key}","permissions":{"read":true,"write":false,"owner":false}}`, status: 200, part: `"read":true`},
			{request: "GET /v2/GetKeyInfo?id={key}&showSecretKey=true", status: 200, part: `"secretAccessKey":"`},
			{request: "POST /v2/DenyBucketKey", body: `{"bucketId":"{bucket}","accessKeyId":"{key}","permissions":{"read":true,"write":true,"owner":true}}`, status: 200},
			{request: "POST /v2/RemoveBucketAlias", body: `{"bucketId":"{bucket}","globalAlias":"ferries","localAlias":"","accessKeyId":""}`, status: 200},
			{request: "POST /v2/DeleteBucket?id={bucket}", status: 200},
			{request: "POST /v2/DeleteKey?id={key}", status: 200},
			{request: "GET /v2/GetBucketInfo?id={bucket}", status: 404},
		},
		"an operator for Kubernetes": { // first checks the version and its own identity
			{request: "GET /v2/GetCurrentAdminTokenInfo", status: 200, part: `"scope":["*"]`},
			{request: "GET /v2/GetClusterStatus", status: 200, part: `"garageVersion":"2.`},
			{request: "POST /v2/CreateKey", body: `{"name":"tug","neverExpires":true}`, status: 200, keeps: map[string]string{"key": "accessKeyId"}},
			{request: "GET /v2/GetBucketInfo?globalAlias=docks", status: 404},
			{request: "POST /v2/CreateBucket", body: `{"globalAlias":"docks"}`, status: 200, keeps: map[string]string{"bucket": "id"}},
			{request: "POST /v2/CreateBucket", body: `{"globalAlias":"docks"}`, status: 409, part: "BucketAlreadyExists"},
			{request: "POST /v2/UpdateBucket?id={bucket}", body: `{"quotas":{"maxSize":4096,"maxObjects":null}}`, status: 200, part: `"maxSize":4096`},
			{request: "POST /v2/UpdateBucket?id={bucket}", body: `{"lifecycleRules":[]}`, status: 200},
			{request: "POST /v2/AllowBucketKey", body: `{"bucketId":"{bucket}","accessKeyId":"{key}","permissions":{"read":true,"write":true,"owner":true}}`, status: 200},
			{request: "POST /v2/CreateAdminToken", body: `{"name":"watch","scope":["Metrics"]}`, status: 200, part: `"secretToken":"`, keeps: map[string]string{"token": "id"}},
			{request: "POST /v2/UpdateAdminToken?id={token}", body: `{"scope":["Metrics","GetClusterHealth"]}`, status: 200},
			{request: "POST /v2/DeleteAdminToken?id={token}", status: 200},
			{request: "GET /v2/GetAdminTokenInfo?id={token}", status: 404},
			{request: "GET /v2/ListKeys?offset={key}&limit=1", status: 200, part: `[{"id":"{key}"`},
			{request: "POST /v2/DeleteBucket?id={bucket}", status: 200},
		},
		"layout": {
			{request: "POST /v2/UpdateClusterLayout", body: `{"roles":[{"id":"` + stranger2 + `","zone":"pier","capacity":null,"tags":[]},{"id":"` + stranger + `","zone":"pier","capacity":5000,"tags":["x"]}]}`,
				status: 200, part: `"stagedRoleChanges":[{"id":"` + stranger + `","zone":"pier","tags":["x"],"capacity":5000},{"id":"` + stranger2 + `","zone":"pier","tags":[],"capacity":null}]`},
			{request: "POST /v2/PreviewClusterLayoutChanges", status: 200, part: `{"error":"unknown node ` + stranger},
			{request: "POST /v2/UpdateClusterLayout", body: `{"roles":[{"id":"` + stranger + `","remove":true}]}`, status: 200, part: `"stagedRoleChanges":[{"id":"` + stranger2},
			{request: "POST /v2/PreviewClusterLayoutChanges", status: 200, part: `"lowUsableCapacity":false`},
			{request: "POST /v2/UpdateClusterLayout", body: `{"roles":[{"id":"` + stranger + `","remove":false}]}`, status: 400},
			{request: "POST /v2/UpdateClusterLayout", body: `{"roles":[{"id":"` + stranger + `","zone":"pier","capacity":1023,"tags":[]}]}`, status: 400},
			{request: "POST /v2/RevertClusterLayout", status: 200, part: `"stagedRoleChanges":[]`},
			{request: "POST /v2/ClusterLayoutSkipDeadNodes", body: `{"version":1,"allowMissingData":false}`, status: 400},
		},
		"nodes": {
			{request: "GET /v2/GetNodeInfo?node=" + noID, status: 400},
			{request: "POST /v2/ListWorkers?node=nonsense", body: `{}`, status: 400},
			{request: "POST /v2/LaunchRepairOperation?node=self", body: `{"repairType":"aliases"}`, status: 200, part: `"error":{}`},
			{request: "POST /v2/SetWorkerVariable?node=self", body: `{"variable":"gc"}`, status: 400},
		},
		"bodies": {
			{request: "POST /v2/CreateKey", body: `{"name":"a","name":"b"}`, status: 400},
			{request: "POST /v2/CreateKey", body: `{"neverExpires":null}`, status: 400, part: "neverExpires must not be null"},
			{request: "POST /v2/CreateKey", body: `{"allow":{"createBucket":"yes"}}`, status: 400, part: "allow.createBucket has to be true or false"},
			{request: "POST /v2/CreateKey", body: `{}}`, status: 400},
			{request: "POST /v2/AllowBucketKey", body: `{"bucketId":"` + noID + `","permissions":{"read":true}}`, status: 404},
		},
	} {
		t.Run(name, func(t *testing.T) {
			inner := *s
			inner.t = t
			inner.play(all)
		})
	}
}

// TestGarageOnlyFeatures protects clients that reject a response with fields missing from Garage's
// OpenAPI document.
func TestGarageOnlyFeatures(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.operatedStorage(newOperated("gc"), newOperated("scrub-tranquility"))
	bucket := s.want(200, "POST", "/v2/CreateBucket", m{"globalAlias": "quay"}).json["id"].(string)
	s.want(200, "POST", "/v2/UpdateBucket?id="+bucket, m{"lifecycleRules": []m{{"ID": "r", "Status": "Enabled", "Filter": m{"Prefix": "a"}, "Expiration": m{"Days": 9}}}})

	for _, c := range []struct {
		path string
		at   []string // JSON path of the object that has the expected fields; "" selects the first element
		want string
	}{
		{"GetClusterHealth", nil, "connectedNodes knownNodes partitions partitionsAllOk partitionsQuorum status storageNodes storageNodesUp"},
		{"GetClusterStatus", []string{"nodes", "", "role"}, "capacity tags zone"},
		{"GetClusterLayout", []string{"roles", ""}, "capacity id storedPartitions tags usableCapacity zone"},
		{"GetNodeInfo?node=self", []string{"success", ""}, "addr connectionParameters dataPartition dbEngine draining garageFeatures garageVersion hostname isUp metadataPartition nodeId role rustVersion"},
		{"GetBucketInfo?id=" + bucket, []string{"lifecycleRules", ""}, "AbortIncompleteMultipartUpload Expiration Filter ID Status"},
		{"GetBucketInfo?id=" + bucket, nil, "bytes created globalAliases id keys lifecycleRules objects quotas unfinishedMultipartUploadBytes unfinishedMultipartUploadParts unfinishedMultipartUploads unfinishedUploads websiteAccess websiteConfig"},
	} {
		names := func(agent string) string {
			client := *s
			client.agent = agent
			var v any = client.want(200, "GET", "/v2/"+c.path, nil).json
			for _, step := range c.at {
				switch inner := v.(type) {
				case []any:
					v = inner[0]
				case m:
					v = inner[step]
					if step == "" {
						v = inner[slices.Min(slices.Collect(maps.Keys(inner)))]
					}
				}
			}
			return strings.Join(slices.Sorted(maps.Keys(v.(m))), " ")
		}

		for _, agent := range []string{"OpenAPI-Generator/1.0.0/go", "terraform-provider-garage/1.2.2"} {
			if got := names(agent); got != c.want {
				t.Errorf("%s to %s:\n%s, want\n%s", c.path, agent, got, c.want)
			}
		}

		if names("curl/8") == c.want {
			t.Errorf("%s to others lacks what is Hangar's own", c.path)
		}
	}
}
