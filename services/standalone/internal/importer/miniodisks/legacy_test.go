package miniodisks

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// TestWholeFileChecksums reads parts as MinIO wrote them until 2019: without a hash before each
// block.
func TestWholeFileChecksums(t *testing.T) {
	drives, open := newDrives(t)
	long := strings.Repeat("0123456789", 523)
	for n, drive := range drives {
		var file []byte
		for block := range slices.Chunk(shardOf(t, long, distribution[n].(int)), sumSize+blockBytes/2) {
			file = append(file, block[sumSize:]...)
		}
		drive["b/k/part.1"] = &fstest.MapFile{Data: file}
		drive["b/k/xl.json"] = &fstest.MapFile{Data: fmt.Appendf(nil, `{"version":"1.0.0","format":"xl","stat":{"size":5230,"modTime":"2017-01-02T03:04:05Z"},
			"erasure":{"data":2,"parity":2,"blockSize":%d,"distribution":[3,4,1,2],"checksum":[{"name":"part.1","algorithm":"sha256","hash":"%x"}]},
			"meta":{"md5Sum":"abc"},"parts":[{"number":1,"size":5230}]}`, blockBytes, sha256.Sum256(file))}
	}

	drives[2]["b/k/part.1"].Data[2000] ^= 1
	d := open(all4...)
	v := &d.Object("b", "k")[0]
	if got, err := read(d, v); err != nil || got != long || v.ETag != "abc" || v.Modified.Year() != 2017 {
		t.Errorf("%d bytes, ETag %s of %v: %v", len(got), v.ETag, v.Modified, err)
	}
	expect(t, open(2, 3), "k lost\n")
}

// TestSwappedShards checks that an ETag that is not an MD5 is accepted, but shards in the wrong
// order are rejected.
func TestSwappedShards(t *testing.T) {
	drives, open := newDrives(t)
	put(t, drives, all4, "b/k", written{id: 2, at: 2, content: "abcdefgh"})
	d := open(all4...)
	if etag, err := d.Digest(&d.Object("b", "k")[0]); err != nil || etag != "e8dc4081b13434b45189a720b77b6818" {
		t.Errorf("got %s, %v; want the MD5 of the content", etag, err)
	}
	part := "b/k/" + uuid([16]byte{15: 2}) + "/part.1"
	drives[2][part], drives[3][part] = drives[3][part], drives[2][part]
	if _, err := d.Digest(&d.Object("b", "k")[0]); err == nil {
		t.Error("swapped shards pass")
	}
}

// TestShardsWithoutMetadataBelongToTheirObject checks that shard files are still attributed to their
// object if one drive has lost the object's metadata.
func TestShardsWithoutMetadataBelongToTheirObject(t *testing.T) {
	drives, open := newDrives(t)
	put(t, drives, all4, "b/k", written{id: 2, at: 2, content: "x"})
	delete(drives[1], "b/k/"+metaFile)
	want := []string{"b/k/xl.v3", "b/orphan/dir/part.1", "b/xl.meta"}
	for _, name := range want {
		drives[0][name] = &fstest.MapFile{}
	}

	var unknown []string
	err := open(all4...).Files("b", func(f File) error {
		if !f.Known {
			unknown = append(unknown, f.Path)
		}
		return nil
	})
	if err != nil || !slices.Equal(unknown, want) {
		t.Errorf("got %q, %v; want %v", unknown, err, want)
	}
}

// TestPlainFormat reads a drive in the format "fs".
func TestPlainFormat(t *testing.T) {
	const meta = system + "/buckets/b/"
	drive := fstest.MapFS{
		system + "/format.json":       {Data: []byte(`{"version":"1","format":"fs","id":"x","fs":{"version":"2"}}`)},
		system + "/config/iam/u.json": {Data: []byte("{}")},
		"b/a/parts":                   {Data: []byte("onetwo!")},
		meta + "a/parts/fs.json":      {Data: []byte(`{"version":"1.0.2","meta":{"etag":"abc-2","X-Amz-Meta-A":"b"},"parts":[{"number":1,"size":3},{"number":4,"size":4}]}`)},
		"b/a.png":                     {Data: []byte("dropped")},
		"b/corrupt":                   {Data: []byte("x")},
		meta + "corrupt/fs.json":      {Data: []byte("{")},
		"b/empty":                     {},
		"b/folder":                    {Mode: fs.ModeDir},
		"no-bucket":                   {},
	}

	d, err := Open([]Drive{{"one", drive}}, nil)
	if err != nil {
		t.Fatal(err)
	}

	expect(t, d, "a.png dropped\na/parts onetwo!\ncorrupt lost\nempty \nfolder/ \n")
	if v := d.Object("b", "a/parts")[0]; v.ETag != "abc-2" || v.Meta["x-amz-meta-a"] != "b" || !slices.Equal(v.Parts, []int64{3, 4}) {
		t.Errorf("got %+v, want ETag abc-2, user metadata, and parts of 3 and 4 bytes", v)
	}
	if buckets, err := d.Buckets(); err != nil || !slices.Equal(buckets, []string{"b"}) {
		t.Errorf("buckets %q, %v", buckets, err)
	}
	if files, err := d.IAM(""); err != nil || string(files["u.json"]) != "{}" {
		t.Errorf("IAM files %q, %v", files, err)
	}
}
