package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// garageNode is a real Garage, with the same admin token as Hangar's test servers.
type garageNode struct {
	t              *testing.T
	s3, admin, k2v string
}

func startGarage(t *testing.T) *garageNode {
	program := harness.Program(t, "garage")
	dir := t.TempDir()
	addr := []string{harness.FreeAddr(t), harness.FreeAddr(t), harness.FreeAddr(t), harness.FreeAddr(t)}
	require.NoError(t, os.WriteFile(dir+"/garage.toml", fmt.Appendf(nil, `metadata_dir = %q
data_dir = %q
db_engine = "sqlite"
replication_factor = 1
rpc_secret = %q
s3_api = { s3_region = "garage", api_bind_addr = %q }
admin = { admin_token = %q, api_bind_addr = %q }
k2v_api = { api_bind_addr = %q }
rpc_bind_addr = %q
rpc_public_addr = %[8]q
`, dir+"/meta", dir+"/data", strings.Repeat("ab", 32), addr[0], harness.AdminToken, addr[1], addr[2], addr[3]), 0o600))

	g := &garageNode{t, "http://" + addr[0], "http://" + addr[1], "http://" + addr[2]}
	p := harness.Run(t, nil, program, "-c", dir+"/garage.toml", "server")
	var status struct{ Nodes []struct{ ID string } }
	require.Until(t, "Garage answers", func() bool { return harness.AdminCall(g.admin, "GET", "/v2/GetClusterStatus", nil, &status) == nil }, require.During(harness.Context(t)))
	g.post("UpdateClusterLayout", `{"roles":[{"id":%q,"zone":"a","capacity":1000000000,"tags":[]}]}`, status.Nodes[0].ID)
	g.post("ApplyClusterLayout", `{"version":1}`)
	p.AwaitHealthy(g.admin + "/health")
	return g
}

// garageRecord is a key or a bucket.
type garageRecord struct{ ID, AccessKeyID, SecretAccessKey string }

func (g *garageNode) post(operation, body string, args ...any) (out garageRecord) {
	g.t.Helper()
	require.NoError(g.t, harness.AdminCall(g.admin, "POST", "/v2/"+operation, json.RawMessage(fmt.Sprintf(body, args...)), &out))
	return out
}

func (k garageRecord) s3(endpoint string) *s3.Client {
	return s3.New(harness.SDKWithKey(endpoint, k.AccessKeyID, k.SecretAccessKey).Options(), func(o *s3.Options) { o.Region = "garage" })
}

func (k garageRecord) items(t *testing.T, endpoint string) *k2v.Client {
	c, err := k2v.New(k2v.Options{Endpoint: endpoint, Region: "garage", Bucket: "backup", AccessKeyID: k.AccessKeyID, SecretAccessKey: k.SecretAccessKey})
	require.NoError(t, err)
	return c
}

// garageView describes what the keys can see and do at Garage or Hangar.
func garageView(t *testing.T, at *garageNode, keys ...garageRecord) (view string) {
	ctx := harness.Context(t)
	for _, k := range keys {
		var info struct {
			Name, Expiration string
			Permissions      struct{ CreateBucket bool }
			Buckets          []struct {
				ID                          string
				GlobalAliases, LocalAliases []string
				Permissions                 struct{ Read, Write, Owner bool }
			}
		}

		require.NoError(t, harness.AdminCall(at.admin, "GET", "/v2/GetKeyInfo?id="+k.AccessKeyID, nil, &info))
		var lines []string
		for _, b := range info.Buckets {
			var more struct {
				WebsiteAccess bool
				Quotas        struct{ MaxSize, MaxObjects int64 }
			}
			require.NoError(t, harness.AdminCall(at.admin, "GET", "/v2/GetBucketInfo?id="+b.ID, nil, &more))
			line := fmt.Sprint(b.GlobalAliases, b.LocalAliases, b.Permissions, more)
			if head, err := k.s3(at.s3).HeadObject(ctx, &s3.HeadObjectInput{Bucket: &append(append(b.GlobalAliases, b.LocalAliases...), b.ID)[0], Key: aws.String("file")}); err == nil {
				line += *head.ETag
			}
			if at, err := k.s3(at.s3).GetBucketLocation(ctx, &s3.GetBucketLocationInput{Bucket: &b.ID}); err == nil {
				line += string(at.LocationConstraint)
			}

			if cors, err := k.s3(at.s3).GetBucketCors(ctx, &s3.GetBucketCorsInput{Bucket: &b.ID}); err == nil && b.Permissions.Owner {
				line += fmt.Sprint(cors.CORSRules[0].AllowedOrigins)
			}
			lines = append(lines, line)
		}

		for item, err := range k.items(t, at.k2v).Items(ctx, k2v.Query{PartitionKey: "inbox"}) {
			slices.SortFunc(item.Values, bytes.Compare)
			lines = append(lines, fmt.Sprintf("%q %q %t", item.SortKey, item.Values, err == nil))
		}
		slices.Sort(lines)
		view += fmt.Sprintln(info.Name, info.Expiration, info.Permissions, lines)
	}
	return view
}

// TestImportFromGarage runs the commands of docs/guide/garage.md.
func TestImportFromGarage(t *testing.T) {
	t.Parallel()
	g, to, ctx := startGarage(t), harness.Start(t), harness.Context(t)
	anna := g.post("CreateKey", `{"name":"app","allow":{"createBucket":true}}`)
	bert := g.post("CreateKey", `{"name":"app","allow":{"createBucket":true},"expiration":"2099-01-01T00:00:00Z"}`)
	expired := g.post("CreateKey", `{"name":"old","expiration":"2020-01-01T00:00:00Z"}`)
	site := g.post("CreateBucket", `{"globalAlias":"example.org"}`)
	nameless := g.post("CreateBucket", `{}`)
	const grant = `{"bucketId":%q,"accessKeyId":%q,"permissions":{"read":%t,"write":true,"owner":%t}}`
	put := func(c *s3.Client, bucket, body string) {
		t.Helper()
		_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: aws.String("file"), Body: strings.NewReader(body), ACL: types.ObjectCannedACLPublicRead})
		require.NoError(t, err)
	}
	for _, k := range []garageRecord{anna, bert} {
		_, err := k.s3(g.s3).CreateBucket(ctx, &s3.CreateBucketInput{Bucket: aws.String("backup")})
		require.NoError(t, err)
		put(k.s3(g.s3), "backup", k.AccessKeyID)
	}
	for _, b := range []garageRecord{site, nameless} {
		for _, k := range []garageRecord{anna, bert, expired} {
			g.post("AllowBucketKey", grant, b.ID, k.AccessKeyID, true, k == anna)
		}
		put(anna.s3(g.s3), b.ID, b.ID)
	}
	g.post("AddBucketAlias", `{"bucketId":%q,"globalAlias":"www.example.org"}`, site.ID)
	g.post("UpdateBucket?id="+site.ID, `{"quotas":{"maxSize":1,"maxObjects":7},"websiteAccess":{"enabled":true,"indexDocument":"file"}}`)
	_, err := anna.s3(g.s3).PutBucketCors(ctx, &s3.PutBucketCorsInput{Bucket: &site.ID, CORSConfiguration: &types.CORSConfiguration{
		CORSRules: []types.CORSRule{{AllowedOrigins: []string{"https://example.org"}, AllowedMethods: []string{"GET"}}}}})
	require.NoError(t, err)
	date := time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)
	_, err = anna.s3(g.s3).PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{Bucket: &site.ID, LifecycleConfiguration: &types.BucketLifecycleConfiguration{
		Rules: []types.LifecycleRule{{Status: "Enabled", Expiration: &types.LifecycleExpiration{Date: &date},
			Filter: &types.LifecycleRuleFilter{And: &types.LifecycleRuleAndOperator{Prefix: aws.String("tmp/"), ObjectSizeGreaterThan: aws.Int64(5)}}}}}})
	require.NoError(t, err)
	write := func(endpoint, key, value string, replace bool) {
		t.Helper()
		c := anna.items(t, endpoint)
		in := k2v.Insert{PartitionKey: "inbox", SortKey: key, Value: []byte(value), Delete: value == "-"}
		for item := range c.Items(ctx, k2v.One("inbox", key)) {
			if replace {
				in.Token = item.Token
			}
		}
		require.NoError(t, c.InsertBatch(ctx, []k2v.Insert{in}))
	}
	for _, item := range []string{"a=1", "b=1", "b=2", "c=1", "ü /="} {
		key, value, _ := strings.Cut(item, "=")
		write(g.k2v, key, value, false)
	}
	require.Until(t, "Garage has indexed the items", func() bool {
		page, err := anna.items(t, g.k2v).ReadIndex(ctx, k2v.IndexQuery{})
		return err == nil && len(page.Partitions) > 0
	}, require.During(harness.Context(t)))

	page, err := os.ReadFile(filepath.Join(harness.Root(t), "docs/guide/garage.md"))
	require.NoError(t, err)
	steps := regexp.MustCompile(`(?m)^\$ (hangar import .*)`).FindAllStringSubmatch(string(page), -1)
	run := func(on *harness.Server, exit int, want, script string) {
		t.Helper()
		script = strings.NewReplacer("http://garage:3900", g.s3, "http://garage:3903", g.admin, "http://garage:3904", g.k2v).Replace(script)
		cmd := exec.CommandContext(ctx, "sh", "-ec", `hangar() { "$BINARY" --data "$DIR" "$@"; }; `+script)
		cmd.Env = append(harness.Environ(), "BINARY="+harness.Bin(t, "hangar"), "DIR="+on.Dir, importState(on), "GARAGE_ADMIN_TOKEN="+harness.AdminToken)
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != exit || !strings.Contains(string(out), want) {
			t.Fatalf("%s: %v, want exit code %d and %q:\n%s", script, err, exit, want, out)
		}
	}
	compare := func() {
		t.Helper()
		if got, want := garageView(t, &garageNode{t, to.S3, to.Admin, to.K2V}, anna, bert, expired), garageView(t, g, anna, bert, expired); got != want {
			t.Fatalf("Hangar:\n%sGarage:\n%s", got, want)
		}
	}
	run(to, 0, "4 K2V items copied", steps[0][1])
	compare()
	rules, err := anna.s3(to.S3).GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: aws.String("www.example.org")})
	require.NoError(t, err)
	if !rules.Rules[0].Expiration.Date.Equal(date) || *rules.Rules[0].Filter.And.Prefix != "tmp/" {
		t.Errorf("lifecycle rules: %+v", rules.Rules)
	}

	// Changes in Garage, including revocations, arrive with the second run.
	g.post("DenyBucketKey", grant, site.ID, bert.AccessKeyID, false, false)
	g.post("UpdateKey?id="+bert.AccessKeyID, `{"deny":{"createBucket":true},"neverExpires":true}`)
	g.post("UpdateBucket?id="+site.ID, `{"quotas":{"maxObjects":8},"websiteAccess":{"enabled":false}}`)
	write(g.k2v, "a", "2", true)
	write(g.k2v, "c", "-", true)
	run(to, 0, "1 K2V items deleted", steps[1][1])
	compare()

	// Changes in Hangar survive a third run.
	put(anna.s3(to.S3), "backup", "written to Hangar")
	write(to.K2V, "a", "3", true)
	run(to, 0, "", "hangar bucket deny example.org "+anna.AccessKeyID+" --write")
	run(to, 6, "1 K2V items differ", steps[0][1])
	const withoutK2V = "hangar import http://garage:3900 --garage-admin http://garage:3903"
	run(to, 6, "--garage-k2v", withoutK2V)
	run(to, 0, "Differs: permission write for "+anna.AccessKeyID, withoutK2V+" --accept-missing --accept-newer")
	run(to, 4, "GARAGE_ADMIN_TOKEN", "export GARAGE_ADMIN_TOKEN=wrong; "+withoutK2V)
	var keys []garageRecord
	require.NoError(t, harness.AdminCall(g.admin, "GET", "/v2/ListKeys", nil, &keys))
	if len(keys) != 3 {
		t.Errorf("Garage is left with the keys %v", keys)
	}

	// Without the token, two private buckets with one name stay apart in both directions.
	as := func(k garageRecord) string {
		return "export AWS_ACCESS_KEY_ID=" + k.AccessKeyID + " AWS_SECRET_ACCESS_KEY=" + k.SecretAccessKey + "; hangar import http://garage:3900 backup"
	}
	run(to, 0, `"copied": 1`, as(anna)+" --back --overwrite --json")
	other := harness.Start(t)
	run(other, 0, "K2V items are not copied", as(anna))
	run(other, 1, "belongs to another bucket", as(bert)+" --merge")
	run(other, 1, "belongs to another bucket", as(bert)+" --back")

	// A copy of the copy has no record of its origin, like an import by release 1.0.
	unrecorded := harness.Start(t)
	run(other, 0, "", "hangar bucket allow backup "+harness.AccessKey+" --read --owner")
	run(unrecorded, 0, "", "export AWS_ACCESS_KEY_ID="+harness.AccessKey+" AWS_SECRET_ACCESS_KEY="+harness.SecretKey+"; hangar import "+other.S3+" backup")
	run(unrecorded, 1, "unknown origin", as(bert))
	run(unrecorded, 0, `"alreadyThere": 1`, as(anna)+" --json")
}
