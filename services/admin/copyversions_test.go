package admin_test

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// savedVersions returns the rows of an object with n versions, in the form of a backup.
func savedVersions(bucket object.BucketID, key string, n int) (rows []adminapi.Row) {
	for i := range n {
		head := record.ObjectHead{Version: object.NewVersionID(), Modified: time.UnixMilli(int64(n - i))}
		head.Attributes = record.Attributes{Named: true, Serial: uint64(head.Modified.UnixMicro())}
		v := head.Alone(record.ObjectBody{Kind: record.Inline}.Append(nil, record.NoChecksum))
		row := adminapi.Row{Head: v.Head, Body: v.Body, Count: 1, Version: head.Portable()}
		row.RowName = (adminapi.RowName{Table: uint8(metaapi.Objects), Bucket: bucket, Key: []byte(key)})
		if i > 0 {
			row.Sub = []byte(head.Name().String())
		}
		rows = append(rows, row)
	}
	return rows
}

func startCopying(t *testing.T) doing {
	s := start(t)
	s.operatedStorage(newOperated("gc"), newOperated("scrub-tranquility"))
	return func(status int, name, query string, in any) answer {
		t.Helper()
		return s.want(status, http.MethodPost, "/v2/"+name+query, in)
	}
}

// Each restore triggers a comparison with the bucket's replication targets, which must not count as
// a change to the bucket.
func TestRestoreNoticeIsNoChange(t *testing.T) {
	t.Parallel()
	do := startCopying(t)
	id := do(200, "CreateBucket", "", m{"globalAlias": "replicated"}).json["id"].(string)
	giveTarget(t, do, id)
	var saved adminapi.ControlRecords
	read(t, do(200, "ExportControlRecords", "", nil), &saved)
	do(200, "ImportRows", "", m{"rows": []m{}, "notice": m{"bucketIds": []string{id}, "backupBegan": time.Now(), "ended": true}})
	if a := do(200, "ExportControlRecords", "", nil); !strings.Contains(string(a.body), "restoredFrom") {
		t.Errorf("the target was not told of the restore: %s", a.body)
	}
	if a := do(200, "ImportControlRecords", "", saved); a.json["kept"] != nil {
		t.Errorf("got %s, want no kept records", a.body)
	}
}

// An object with more versions than fit in one response is restored and listed completely.
func TestVersionsAreListedInPages(t *testing.T) {
	t.Parallel()
	do := startCopying(t)
	id := do(200, "CreateBucket", "", m{"globalAlias": "versions-copied"}).json["id"].(string)
	bucket, err := object.ParseBucketID(id)
	if err != nil {
		t.Fatal(err)
	}
	want := slices.Concat(savedVersions(bucket, "a", 1), savedVersions(bucket, "b", 520), savedVersions(bucket, "c", 2))
	if a := do(200, "ImportRows", "", adminapi.RowsImport{Rows: want[2:3]}); fmt.Sprint(a.json["outcomes"]) != "[unversioned]" {
		t.Errorf("a noncurrent version in a bucket without versioning: %s", a.body)
	}
	do(200, "UpdateBucket", "?id="+id, m{"settings": m{"versioning": "Enabled"}})
	for some := range slices.Chunk(want, 500) {
		do(200, "ImportRows", "", adminapi.RowsImport{Rows: some})
	}
	mismatched := want[0]
	mismatched.Version = want[1].Version
	do(400, "ImportRows", "", adminapi.RowsImport{Rows: []adminapi.Row{mismatched}})

	var got []adminapi.Row
	for page := (adminapi.Heads{More: true, Next: &adminapi.RowName{Table: uint8(metaapi.Objects), Bucket: bucket}}); page.More; {
		request := adminapi.HeadsRequest{After: *page.Next, Versions: true}
		page = adminapi.Heads{}
		read(t, do(200, "ExportRowHeads", "", request), &page)
		got = append(got, page.Rows...)
	}
	for i := range want {
		want[i].Body, want[i].Count = nil, 0
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the %d versions listed are not the %d restored", len(got), len(want))
	}
}
