package e2e

import (
	"bytes"
	"crypto/md5"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// downgrade rewrites an object on four drives to MinIO's on-disk format from before June 2020.
func (v *minioVolume) downgrade(object, content string) {
	t := v.t
	folders, err := glob.In(v.dir, "d*/"+object)
	require.NoError(t, err)
	var distribution []int
	for _, folder := range folders {
		meta, err := os.ReadFile(folder + "/xl.meta")
		require.NoError(t, err)
		_, after, _ := bytes.Cut(meta, []byte("EcIndex"))
		distribution = append(distribution, int(after[0]))
	}

	type m = map[string]any
	for i, folder := range folders {
		parts, err := glob.In(folder, "*/part.1")
		require.NoError(t, err)
		require.NoError(t, os.Rename(parts[0], folder+"/part.1"))
		require.NoError(t, os.Remove(filepath.Dir(parts[0])))
		require.NoError(t, os.Remove(folder+"/xl.meta"))

		text, err := json.Marshal(m{
			"version": "1.0.1", "format": "xl", "stat": m{"size": len(content), "modTime": "2019-03-04T05:06:07.5Z"},
			"meta": m{"etag": fmt.Sprintf("%x", md5.Sum([]byte(content))), "content-type": "text/old", "X-Amz-Meta-Year": "2019"},
			"erasure": m{"algorithm": "klauspost/reedsolomon/vandermonde", "data": 2, "parity": 2, "blockSize": 1 << 20, "index": distribution[i],
				"distribution": distribution, "checksum": []m{{"name": "part.1", "algorithm": "highwayhash256S"}}},
			"parts": []m{{"number": 1, "size": len(content), "actualSize": len(content)}},
		})
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(folder+"/xl.json", text, 0o600))
	}
}

// TestImportDriveFormats imports objects in MinIO's format from before June 2020, objects with
// replaced metadata, and objects with an ETag that is not an MD5. The imported objects are compared
// with the responses of the real MinIO.
func TestImportDriveFormats(t *testing.T) {
	t.Parallel()
	v, bucket := newMinIOVolume(t, "d{1...4}"), aws.String("plain")
	long := strings.Repeat("0123456789abcdefg", 100_000)
	p := v.startMinIO()
	v.admin("mb m/plain m/versioned")
	p.Stop()
	formats, err := glob.In(v.dir, "d*/.minio.sys/format.json")
	require.NoError(t, err)
	for _, file := range formats { // MinIO reads xl.json only on drives with the old format.json
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, bytes.Replace(text, []byte("SIPMOD+PARITY"), []byte("CRCMOD"), 1), 0o600))
	}
	p = v.startMinIO()
	v.put("plain", "old", long)
	v.put("versioned", "old", long)
	v.put("plain", "folder/xl.json", "an object with the name of a metadata file")
	for i := range 8 {
		key := fmt.Sprint("replaced-", i)
		v.put("plain", key, long[:1000+i%2*1_500_000])
		_, err := v.root.CopyObject(v.ctx, &s3.CopyObjectInput{Bucket: bucket, Key: &key, CopySource: aws.String("plain/" + key), MetadataDirective: types.MetadataDirectiveReplace, ContentType: aws.String("text/new")})
		require.NoError(t, err)
	}
	v.put("plain", "~etag-of-a-replica", long, s3.WithAPIOptions(smithyhttp.SetHeaderValue("X-Minio-Source-Etag", strings.Repeat("ab", 16))))
	p.Stop()
	v.downgrade("plain/old", long)
	v.downgrade("versioned/old", long)
	p = v.startMinIO("--no-compat")
	v.admin("version enable m/versioned")
	v.put("plain", "~etag-random", "small")
	v.put("versioned", "old", "new") // embeds xl.json in xl.meta
	inParts(v.ctx, t, v.root, "plain", "~etag-random-parts", "")
	// Hangar replaces a non-MD5 ETag with the MD5, so ignore the ETags of the "~" keys.
	seen := func(c *s3.Client) (all string) {
		for line := range strings.Lines(states(v.ctx, t, c, "plain")) {
			if fields := strings.Fields(line); fields[0][0] == '~' {
				line = strings.Replace(line, fields[2], "", 1)
			}
			all += line
		}
		return all
	}
	want := seen(v.root)
	p.Stop()

	to := harness.Start(t)
	v.hangar(0, "plain", "import", v.drives, "--data", to.Dir)
	for _, name := range []string{"plain", "versioned"} {
		v.hangar(0, "", "bucket", "allow", name, harness.AccessKey, "--read", "--owner", "--data", to.Dir)
	}
	// MinIO lists this version, but fails to read it.
	if got := states(v.ctx, t, harness.SDK(to.S3), "versioned"); !strings.Contains(got, fmt.Sprintf("2019-03-04 05:06:07 +0000 UTC %x text/old", md5.Sum([]byte(long)))) {
		t.Errorf("the version from 2019 is missing:\n%s", got)
	}
	if got := seen(harness.SDK(to.S3)); got != want || !strings.Contains(want, "2019-03-04") {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	for _, stray := range []string{"/d3/plain/folder/copied-in.txt", "/d1/plain/orphan/part.1", "/d2/beside-the-buckets"} {
		require.NoError(t, os.MkdirAll(filepath.Dir(v.dir+stray), 0o700))
		require.NoError(t, os.WriteFile(v.dir+stray, nil, 0o600))
		v.hangar(6, stray, "import", v.drives, "--data", to.Dir)
		require.NoError(t, os.Remove(v.dir+stray))
	}
}
