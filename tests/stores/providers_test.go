package stores

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/wire/remote"
	"hangar.example/hangar.git/tests/harness"
)

// provider describes a kind of S3 store and the features that Hangar's manual documents for it.
type provider struct {
	name string
	// The field `rules` configures an emulated provider, and the field `start` starts a real store.
	// If neither field is set, the store is Hangar.
	rules func() []rule
	start func(*testing.T) *store
	// The flags `versions` and `locks` enable versioning and Object Lock on the provider's buckets.
	// mode is the expected replication mode.
	versions, locks bool
	mode            string
	// The field `lacks` lists the features that Probe must report as missing.
	lacks []string
	// The flag `recuts` means that the store refuses parts of unequal size, so Hangar splits
	// multipart objects differently.
	recuts bool
}

var providers = []provider{
	{name: "hangar", versions: true, locks: true, mode: "replicas"},
	{name: "amazon", rules: amazonRules, versions: true, locks: true, mode: "history"},
	{name: "b2", rules: b2Rules, versions: true, locks: true, mode: "history", lacks: []string{"checksums", "tags"}},
	{name: "r2", rules: r2Rules, mode: "latest", lacks: []string{"locks", "tags", "unicode-forms"}, recuts: true},
	{name: "google", rules: googleRules, versions: true, mode: "latest", lacks: []string{"checksums", "locks", "tags", "versioning"}},
	{name: "careless", rules: carelessRules, mode: "latest", lacks: []string{"backslash", "digests", "dot-segments", "double-slash", "leading-slash", "locks", "tags", "versioning"}},
	{name: "minio", start: startMinIO, versions: true, locks: true, mode: "replicas", lacks: []string{"leading-slash"}},
	{name: "garage", start: startGarage, mode: "latest", lacks: []string{"leading-slash", "locks", "tags"}},
	{name: "seaweedfs", start: startSeaweedFS, versions: true, locks: true, mode: "history", lacks: []string{"backslash", "double-slash", "leading-slash"}},
}

func (p *provider) keeps(feature string) bool { return !slices.Contains(p.lacks, feature) }

// store is a running store.
type store struct {
	*provider
	// url and key are the endpoint and credentials that Hangar uses.
	url string
	key aws.Credentials
	// direct is an independent S3 client that bypasses the provider emulation.
	direct *s3.Client
}

// TestConformance runs every test against every provider.
func TestConformance(t *testing.T) {
	t.Parallel()
	source, backend := harness.Start(t), harness.Start(t)
	for _, p := range providers {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			s := &store{url: backend.S3, key: aws.Credentials{AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey}, direct: harness.SDK(backend.S3)}
			if p.start != nil {
				harness.Long(t)
				s = p.start(t)
			} else if p.rules != nil {
				s.url = standIn(t, backend.S3, p.rules()...)
			}

			s.provider = &p
			t.Run("probe", s.testProbe)
			t.Run("corruption", s.testCorruption)
			t.Run("keys", s.testKeys)
			t.Run("replication", func(t *testing.T) { s.testReplication(t, source) })
			t.Run("import", func(t *testing.T) { s.testImport(t, source) })
			t.Run("backup", s.testBackup)
		})
	}
}

func content(size int) []byte {
	data := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(size)}).Read(data)
	return data
}

func makeBucket(t *testing.T, c *s3.Client, name string, versions, locks bool) string {
	t.Helper()
	in := &s3.CreateBucketInput{Bucket: &name}
	if locks {
		in.ObjectLockEnabledForBucket = &locks
	}
	_, err := c.CreateBucket(t.Context(), in)
	require.NoError(t, err)
	if versions && !locks {
		on := &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}
		_, err = c.PutBucketVersioning(t.Context(), &s3.PutBucketVersioningInput{Bucket: &name, VersioningConfiguration: on})
		require.NoError(t, err)
	}
	return name
}

func (s *store) bucket(t *testing.T, purpose string) string {
	t.Helper()
	return makeBucket(t, s.direct, s.name+"-"+purpose, s.versions, s.locks)
}

// open returns Hangar's client for a bucket. The client has to discover the region.
func (s *store) open(t *testing.T, url, bucket string) *remote.Bucket {
	t.Helper()
	b, err := remote.Open(remote.Address{Endpoint: url, Name: bucket, KeyID: s.key.AccessKeyID, Secret: s.key.SecretAccessKey})
	require.NoError(t, err)
	t.Cleanup(b.Close)
	_, err = b.Examine(t.Context(), "", false)
	require.NoError(t, err)
	return b
}

func put(t *testing.T, c *s3.Client, bucket, key string, data []byte, more ...func(*s3.PutObjectInput)) []byte {
	t.Helper()
	in := &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: bytes.NewReader(data), ContentType: new("text/x-test")}
	for _, change := range more {
		change(in)
	}
	_, err := c.PutObject(t.Context(), in)
	require.NoError(t, err)
	return data
}

// get returns the content and the headers of an object, or nil if the object does not exist.
func get(t *testing.T, c *s3.Client, bucket, key string) ([]byte, *s3.GetObjectOutput) {
	t.Helper()
	out, err := c.GetObject(t.Context(), &s3.GetObjectInput{Bucket: &bucket, Key: &key})
	if err != nil && strings.Contains(err.Error(), "NoSuchKey") {
		return nil, nil
	}
	require.NoError(t, err)
	defer out.Body.Close()
	data, err := io.ReadAll(out.Body)
	require.NoError(t, err)
	return data, out
}

func peer(t *testing.T, name string) string {
	path := filepath.Join(cmp.Or(os.Getenv("PEERS"), filepath.Join(harness.Root(t), ".tools", "peers")), name)
	if _, err := os.Stat(path); err != nil {
		t.Skipf("%s is missing: with HANGAR_LONG, run make peers or set PEERS", path)
	}
	return path
}

var peerKey = aws.Credentials{AccessKeyID: "GK" + strings.Repeat("1", 24), SecretAccessKey: strings.Repeat("2", 64)}

// awaitPeer waits until a real store accepts uploads, and returns it.
func awaitPeer(t *testing.T, addr, region string) *store {
	s := &store{url: "http://" + addr, key: peerKey}
	s.direct = harness.SDK(s.url, func(o *s3.Options) {
		o.Region, o.RequestChecksumCalculation = region, aws.RequestChecksumCalculationWhenRequired
		o.Credentials = harness.SDKWithKey("", peerKey.AccessKeyID, peerKey.SecretAccessKey).Options().Credentials
	})
	require.Eventually(t, "the store accepts writes", func() error {
		s.direct.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("ready")})
		_, err := s.direct.PutObject(t.Context(), &s3.PutObjectInput{Bucket: new("ready"), Key: new("k"), Body: strings.NewReader("x")})
		return err
	}, require.Within(3*time.Minute))
	return s
}

func startMinIO(t *testing.T) *store {
	addr := harness.FreeAddr(t)
	harness.Run(t, []string{
		"HOME=" + t.TempDir(), "MINIO_ROOT_USER=" + peerKey.AccessKeyID, "MINIO_ROOT_PASSWORD=" + peerKey.SecretAccessKey,
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CI_CD=1",
	}, peer(t, "minio"), "server", t.TempDir(), "--address", addr)
	return awaitPeer(t, addr, "us-east-1")
}

func startGarage(t *testing.T) *store {
	program := peer(t, "garage")
	dir := t.TempDir()
	addr := harness.FreeAddr(t)
	rpc := harness.FreeAddr(t)
	config := filepath.Join(dir, "garage.toml")

	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, `metadata_dir = "%[1]s/meta"
data_dir = "%[1]s/data"
db_engine = "sqlite"
replication_factor = 1
rpc_bind_addr = %[2]q
rpc_public_addr = %[2]q
rpc_secret = %[3]q
[s3_api]
s3_region = "garage"
api_bind_addr = %[4]q
`, dir, rpc, strings.Repeat("ab", 32), addr), 0o600))

	env := []string{"GARAGE_CONFIG_FILE=" + config}
	harness.Run(t, env, program, "server")
	require.Eventually(t, "Garage answers", func() error { _, err := harness.TryCommand(t, env, program, "status"); return err }, require.Within(3*time.Minute))
	node, _, _ := strings.Cut(harness.Command(t, env, program, "node", "id", "-q"), "@")
	for _, command := range []string{
		"layout assign -z a -c 1G " + node, "layout apply --version 1",
		"key import --yes " + peerKey.AccessKeyID + " " + peerKey.SecretAccessKey, "key allow --create-bucket " + peerKey.AccessKeyID,
	} {
		harness.Command(t, env, program, strings.Fields(command)...)
	}
	return awaitPeer(t, addr, "garage")
}

func startSeaweedFS(t *testing.T) *store {
	program, dir, addr := peer(t, "weed"), t.TempDir(), harness.FreeAddr(t)
	port := func(addr string) string { return addr[strings.LastIndexByte(addr, ':')+1:] }
	args := []string{
		"server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3", "-s3.port=" + port(addr), "-s3.port.iceberg=0", "-s3.port.lance=0",
		"-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=200",
		"-filer.localSocket=" + dir + "/f", "-s3.localSocket=" + dir + "/s",
	}
	for _, name := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
		args = append(args, "-"+name+"="+port(harness.FreeAddr(t)))
	}
	harness.Run(t, []string{"HOME=" + dir, "AWS_ACCESS_KEY_ID=" + peerKey.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + peerKey.SecretAccessKey}, program, args...)
	return awaitPeer(t, addr, "us-east-1")
}
