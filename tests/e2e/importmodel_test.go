package e2e

import (
	"context"
	"encoding/csv"
	"fmt"
	"maps"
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
	"hangar.example/hangar.git/tests/harness"
)

// modelRef names an object or, in a bucket with versioning, a version.
type modelRef struct{ key, id string }

// modelVersion is what a store has under a modelRef. The guards are tags, legal hold and retention.
type modelVersion struct {
	content string
	guards  [3]string
}

const modelMarker = "marker"

type modelBucket map[modelRef]modelVersion

// modelStore is one side of an import.
type modelStore struct {
	t            *testing.T
	c            *s3.Client
	bucket       string
	locked, tags bool
}

func (s modelStore) read(ctx context.Context) modelBucket {
	all := modelBucket{}
	if s.locked {
		list := require.Value(s.c.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: &s.bucket}))(s.t)
		for _, v := range list.Versions {
			all[modelRef{*v.Key, *v.VersionId}] = s.readVersion(ctx, v.Key, v.VersionId)
		}
		for _, v := range list.DeleteMarkers {
			all[modelRef{*v.Key, *v.VersionId}] = modelVersion{content: modelMarker}
		}
		return all
	}
	for _, o := range require.Value(s.c.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &s.bucket}))(s.t).Contents {
		all[modelRef{key: *o.Key}] = s.readVersion(ctx, o.Key, nil)
	}
	return all
}

func (s modelStore) readVersion(ctx context.Context, key, id *string) (v modelVersion) {
	head := require.Value(s.c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &s.bucket, Key: key, VersionId: id}))(s.t)
	v.content = *head.ETag + head.Metadata["write"]
	if s.tags {
		for _, tag := range require.Value(s.c.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: &s.bucket, Key: key, VersionId: id}))(s.t).TagSet {
			v.guards[0] += *tag.Value
		}
	}
	if head.ObjectLockLegalHoldStatus == types.ObjectLockLegalHoldStatusOn {
		v.guards[1] = "held"
	}
	if head.ObjectLockRetainUntilDate != nil {
		v.guards[2] = head.ObjectLockRetainUntilDate.UTC().Format(time.DateOnly)
	}
	return v
}

// change makes one random change.
func (s modelStore) change(ctx context.Context, random *rand.Rand) {
	all := s.read(ctx)
	refs := slices.SortedFunc(maps.Keys(all), func(a, b modelRef) int { return strings.Compare(a.key+all[a].content, b.key+all[b].content) })
	key, unique := fmt.Sprint("k", random.IntN(5)), fmt.Sprint(random.Uint64())
	op := random.IntN(8)
	if op < 2 || len(refs) == 0 {
		s.t.Log("  put", key)
		require.Value(s.c.PutObject(ctx, &s3.PutObjectInput{Bucket: &s.bucket, Key: &key, Body: strings.NewReader(unique), Metadata: map[string]string{"write": unique}}))(s.t)
		return
	}

	ref := refs[random.IntN(len(refs))]
	v, id := all[ref], (*string)(nil)
	if ref.id != "" {
		id = &ref.id
	}
	s.t.Log("  operation", op, "on", ref, v)
	switch {
	case op == 2:
		require.Value(s.c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.bucket, Key: &ref.key}))(s.t)
	case op == 3 && v.guards[1]+v.guards[2] == "":
		require.Value(s.c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.bucket, Key: &ref.key, VersionId: id}))(s.t)
	case v.content == modelMarker:
	case op == 4 && s.locked:
		status := map[bool]types.ObjectLockLegalHoldStatus{true: "ON", false: "OFF"}[v.guards[1] == ""]
		require.Value(s.c.PutObjectLegalHold(ctx, &s3.PutObjectLegalHoldInput{Bucket: &s.bucket, Key: &ref.key, VersionId: id, LegalHold: &types.ObjectLockLegalHold{Status: status}}))(s.t)
	case op == 5 && s.locked:
		until := time.Date(2090, 1, 1+random.IntN(3), 0, 0, 0, 0, time.UTC)
		require.Value(s.c.PutObjectRetention(ctx, &s3.PutObjectRetentionInput{Bucket: &s.bucket, Key: &ref.key, VersionId: id, BypassGovernanceRetention: aws.Bool(true),
			Retention: &types.ObjectLockRetention{Mode: types.ObjectLockRetentionModeGovernance, RetainUntilDate: &until}}))(s.t)
	case !s.tags:
	case op == 6 && v.guards[0] != "":
		require.Value(s.c.DeleteObjectTagging(ctx, &s3.DeleteObjectTaggingInput{Bucket: &s.bucket, Key: &ref.key, VersionId: id}))(s.t)
	default:
		require.Value(s.c.PutObjectTagging(ctx, &s3.PutObjectTaggingInput{Bucket: &s.bucket, Key: &ref.key, VersionId: id,
			Tagging: &types.Tagging{TagSet: []types.Tag{{Key: aws.String("t"), Value: &unique}}}}))(s.t)
	}
}

// importModel holds what both stores last agreed on.
type importModel struct{ agreed modelBucket }

// expect returns the target's content after an import, and updates the agreed state.
func (m importModel) expect(source, target modelBucket, remove bool) modelBucket {
	want, refs := maps.Clone(target), maps.Clone(m.agreed)
	maps.Copy(refs, source)
	for ref := range refs {
		s, t, last := source[ref], target[ref], m.agreed[ref]
		untouched := t.content == last.content && t.guards[0] == last.guards[0]
		switch {
		case s.content == "" && t.content == "":
			delete(m.agreed, ref)
		case s.content == t.content:
			for i := range s.guards {
				if t.guards[i] == last.guards[i] || t.guards[i] == s.guards[i] {
					t.guards[i], last.guards[i] = s.guards[i], s.guards[i]
				}
			}
			want[ref], m.agreed[ref] = t, last
		case s.content == last.content, !untouched:
		case s.content != "":
			want[ref], m.agreed[ref] = s, s
		case remove && t.guards[1]+t.guards[2] == "":
			delete(want, ref)
			delete(m.agreed, ref)
		}
	}
	return want
}

// runImportModel alternates random changes in both stores with imports. After each import the target must
// be as the model says, the exit code must be 0 only for equal stores, and every difference must be named.
func runImportModel(t *testing.T, seed uint64, source modelStore, to *harness.Server, url string, env []string) {
	ctx, random := harness.Context(t), rand.New(rand.NewPCG(seed, 0))
	target := modelStore{t, harness.SDK(to.S3), source.bucket, source.locked, true}
	model, report := importModel{modelBucket{}}, filepath.Join(t.TempDir(), "report.csv")
	env = append(env, importState(to))

	rounds := harness.Size(6, 16)
	for round := range rounds {
		before := modelBucket{}
		t.Log("round", round, "in the source")
		for range 6 {
			source.change(ctx, random)
		}
		if round >= rounds/2 { // before that, equality must be reached
			t.Log("in the target")
			for range 3 {
				target.change(ctx, random)
			}
		}
		if round > 0 {
			before = target.read(ctx)
		}

		original, remove := source.read(ctx), random.IntN(3) > 0
		out, err := harness.TryCommand(t, env, harness.Bin(t, "hangar"), "import", url, source.bucket, "--data", to.Dir, "--report", report, fmt.Sprint("--delete=", remove))
		if round == 0 {
			to.Hangar("bucket", "allow", source.bucket, harness.AccessKey, "--read", "--write", "--owner")
		}

		got := target.read(ctx)
		if want := model.expect(original, before, remove); !maps.Equal(got, want) {
			t.Fatalf("round %d, --delete=%t: the target has\n%v\nwant\n%v\nsource\n%v\n%s%v", round, remove, got, want, original, out, err)
		}
		if equal := maps.Equal(got, original); equal != (err == nil) {
			t.Fatalf("round %d: the stores are equal: %t, but the import says\n%s%v", round, equal, out, err)
		}
		checkDifferencesNamed(t, report, original, got)
	}
}

func checkDifferencesNamed(t *testing.T, report string, source, target modelBucket) {
	t.Helper()
	text := string(require.Value(os.ReadFile(report))(t))
	named := map[modelRef]bool{}
	for _, row := range require.Value(csv.NewReader(strings.NewReader(text)).ReadAll())(t)[1:] {
		if !slices.Contains([]string{"copied", "there before", "tags or lock updated", "deleted from the target"}, row[5]) {
			named[modelRef{row[1], row[2]}] = true
		}
	}

	refs := maps.Clone(source)
	maps.Copy(refs, target)
	for ref := range refs {
		if differs := source[ref] != target[ref]; differs != named[ref] {
			t.Fatalf("%v differs: %t, but is named: %t\n%s", ref, differs, named[ref], text)
		}
	}
}

func TestImportModelWithMinIO(t *testing.T) {
	t.Parallel()
	v, to := newMinIOVolume(t, "d1"), harness.Start(t)
	v.startMinIO()
	for seed := range harness.Size[uint64](2, 20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			source := modelStore{t, v.root, fmt.Sprint("model-", seed), seed%2 == 1, true}
			require.Value(v.root.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &source.bucket, ObjectLockEnabledForBucket: &source.locked}))(t)
			runImportModel(t, seed, source, to, "http://"+v.addr, []string{"AWS_ACCESS_KEY_ID=root-user", "AWS_SECRET_ACCESS_KEY=root-password"})
		})
	}
}

func TestImportModelWithGarage(t *testing.T) {
	t.Parallel()
	g, to := startGarage(t), harness.Start(t)
	key := g.post("CreateKey", `{"name":"app","allow":{"createBucket":true}}`)
	for seed := range harness.Size[uint64](1, 10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			source := modelStore{t: t, c: key.s3(g.s3), bucket: fmt.Sprint("model-", seed)}
			require.Value(source.c.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &source.bucket}))(t)
			runImportModel(t, seed, source, to, g.s3, []string{"AWS_ACCESS_KEY_ID=" + key.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + key.SecretAccessKey})
		})
	}
}
