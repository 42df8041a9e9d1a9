package admin_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// walkCopies calls the operations that backup and restore use, with valid and invalid input.
func walkCopies(t *testing.T, do doing) {
	id := do(200, "CreateBucket", "", m{"globalAlias": "copied"}).json["id"].(string)
	key := do(200, "CreateKey", "", m{"name": "stolen"}).json["accessKeyId"].(string)
	var saved adminapi.ControlRecords
	read(t, do(200, "ExportControlRecords", "", nil), &saved)

	bucket, err := object.ParseBucketID(id)
	if err != nil {
		t.Fatal(err)
	}
	row := func(content string) adminapi.Row {
		head := record.ObjectHead{Version: object.NewVersionID(), Size: int64(len(content)), Modified: time.Now()}
		body, room := record.NewInline(record.Metadata{}, len(content))
		copy(room, content)
		return adminapi.Row{
			RowName: adminapi.RowName{Table: uint8(metaapi.Objects), Bucket: bucket, Key: []byte("a")},
			Head:    head.Append(nil), Body: record.FinishInline(body, record.NoChecksum, nil), Count: 1, Bytes: head.Size,
		}
	}
	first, second := row("first"), row("second")
	outcome := func(want adminapi.Outcome, r adminapi.Row, overwrite bool) {
		t.Helper()
		if a := do(200, "ImportRows", "", adminapi.RowsImport{Rows: []adminapi.Row{r}, Overwrite: overwrite}); fmt.Sprint(a.json["outcomes"]) != "["+string(want)+"]" {
			t.Errorf("%s, want %s", a.body, want)
		}
	}
	outcome(adminapi.RowWritten, first, false)
	outcome(adminapi.RowThere, first, true)
	outcome(adminapi.RowKept, second, false)
	outcome(adminapi.RowWritten, second, true)
	list := record.ManifestKey(bucket, object.NewManifestID(), 0)
	page := func(content string) adminapi.Row {
		return adminapi.Row{
			RowName: adminapi.RowName{Table: uint8(list.Table), Bucket: bucket, Key: []byte(list.Key), Sub: []byte(list.Sub)},
			Head:    record.ManifestHead{Key: "a", Version: object.NewVersionID(), Written: time.Now()}.Append(nil), Body: record.Page{Data: []byte(content)}.Append(nil),
		}
	}
	outcome(adminapi.RowWritten, page("first"), false)
	outcome(adminapi.RowKept, page("second"), true) // a version under Object Lock may reference the existing row
	var heads adminapi.Heads
	read(t, do(200, "ExportRowHeads", "", m{"after": adminapi.RowName{Table: 1, Bucket: bucket}}), &heads)
	var rows adminapi.Rows
	read(t, do(200, "ExportRows", "", adminapi.RowsRequest{Names: []adminapi.RowName{second.RowName, {Table: 1, Bucket: bucket, Key: []byte("none")}}}), &rows)
	if len(heads.Rows) != 1 || string(heads.Rows[0].Head) != string(second.Head) || len(rows.Rows) != 2 || string(rows.Rows[0].Body) != string(second.Body) || rows.Rows[1] != nil {
		t.Errorf("got %+v, %+v; want the second value, and no other row", heads, rows)
	}
	for _, spoil := range []func(*adminapi.Row){
		func(r *adminapi.Row) { r.Bytes++ },
		func(r *adminapi.Row) { r.Body = r.Body[:3] },
		func(r *adminapi.Row) { r.Head = nil },
		func(r *adminapi.Row) { r.Table = uint8(metaapi.Uploads) },
		func(r *adminapi.Row) { r.Key = nil },
	} {
		bad := first
		spoil(&bad)
		do(400, "ImportRows", "", adminapi.RowsImport{Rows: []adminapi.Row{bad}, Overwrite: true})
	}
	lost := first
	lost.Bucket = object.NewBucketID()
	do(404, "ImportRows", "", adminapi.RowsImport{Rows: []adminapi.Row{lost}})
	walkCopiedBlocks(t, do, id)

	// A record that was deleted after the backup stays deleted, unless the record is a bucket that
	// the restore request names.
	do(200, "DeleteKey", "?id="+key, nil)
	a := do(200, "ImportControlRecords", "", saved)
	if fmt.Sprint(a.json["deleted"]) != "[key."+key+"]" || a.json["written"] != 0.0 {
		t.Errorf("got %s, want one deleted key and nothing written", a.body)
	}
	adoptSettings(t, do)
	do(400, "ImportControlRecords", "", m{"records": []m{{"key": "layout", "value": m{"format": 1, "data": m{}}}}})
	do(400, "ImportControlRecords", "", m{"records": []m{{"key": "bucket." + id, "value": m{"format": 99, "data": m{}}}}})
	other := strings.ReplaceAll(`{"records": [{"key": "alias.copied", "value": {"format": 1, "data": {"bucket": "ID"}}}]}`, "ID", object.NewBucketID().String())
	do(409, "ImportControlRecords", "", json.RawMessage(other))
}

// settingsOf has two values for each bucket setting. The first value is stored in the backup.
var settingsOf = map[string][2]string{
	"staleReads": {"true", "null"}, "location": {`"eu"`, "null"}, "maxBytes": {"7000", "null"}, "maxObjects": {"8", "9"}, "website": {`{"indexDocument":"a"}`, "null"},
	"lifecycle":  {`[{"id":"a","enabled":true,"prefix":"p","abortUploadsAfterDays":1}]`, "null"},
	"cors":       {`[{"allowedOrigins":["*"],"allowedMethods":["GET"]}]`, "null"},
	"versioning": {`"Enabled"`, `"Enabled"`}, // cannot be turned off again
	"objectLock": {`{"default":{"mode":"GOVERNANCE","days":1}}`, `{}`}, "tags": {`[{"key":"a","value":"b"}]`, `[{"key":"a","value":"c"}]`},
	"policy":            {`{"bucket":"set","document":{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::set/*"}]}}`, "null"},
	"publicAccessBlock": {`{"blockPublicAcls":true,"ignorePublicAcls":false,"blockPublicPolicy":false,"restrictPublicBuckets":false}`, "null"}, "ownership": {`"BucketOwnerPreferred"`, "null"},
	"acl":              {`[{"group":"AllUsers","permission":"READ"}]`, "null"},
	"replication":      {`[{"id":"a","destination":"arn:aws:s3:::copy"}]`, "null"},
	"encryption":       {`{"algorithm":"AES256"}`, "null"},
	"acceleration":     {`"Suspended"`, "null"},
	"protectedHistory": {`{"days":30}`, "null"},
	"denyScope":        {`"except-root"`, "null"},
	"leadingSlash":     {`"keep"`, `"drop"`},
	"mfaDelete":        {`"Disabled"`, "null"},
	"logging":          {`{"bucket":"logs","key":"GKwriter00"}`, "null"},
	"notifications":    {`[{"id":"a","arn":"arn:hangar:sqs::away:webhook","events":["s3:ObjectCreated:*"]}]`, "null"},
}

// adoptSettings imports the backup's record of an existing bucket. Each setting that differs from
// the backup is reported as left unchanged, and is overwritten only on request.
func adoptSettings(t *testing.T, do doing) {
	t.Helper()
	id, err := object.ParseBucketID(do(200, "CreateBucket", "", m{"globalAlias": "set"}).json["id"].(string))
	if err != nil {
		t.Fatal(err)
	}

	giveTarget(t, do, id.String())
	data := func() m {
		var all adminapi.ControlRecords
		read(t, do(200, "ExportControlRecords", "", nil), &all)
		i := slices.IndexFunc(all.Records, func(r control.Record) bool { return r.Key == "bucket."+id.String() })
		var value struct{ Data m }
		if err := json.Unmarshal(all.Records[i].Value, &value); err != nil {
			t.Fatal(err)
		}
		return value.Data
	}

	adopt := func(which int, settings bool) (done adminapi.ImportedRecords) {
		record := data()
		for name, values := range settingsOf {
			record[name] = json.RawMessage(values[which])
		}
		read(t, do(200, "ImportControlRecords", "", m{"settings": settings, "records": []m{
			{"key": "bucket." + id.String(), "value": m{"format": feature.Newest, "data": record}}}}), &done)
		return done
	}

	for which := range 2 {
		if left := adopt(which, true).Kept; len(left) > 0 {
			t.Errorf("not set: %+v", left)
		}

		now, kept := data(), adopt(1-which, false).Kept
		for _, k := range setting.Kinds() {
			name := k.About().Name
			values, known := settingsOf[name]
			if !known {
				t.Errorf("give the setting %s two values above: a backup has to bring it back", name)
				continue
			}

			var want any
			if err := json.Unmarshal([]byte(values[which]), &want); err != nil {
				t.Fatal(err)
			}
			if len(kept) != 1 || slices.Contains(kept[0].Fields, name) != (values[0] != values[1]) || !reflect.DeepEqual(now[name], want) {
				t.Errorf("%s is %v, want %v; kept are %+v", name, now[name], want, kept)
			}
		}
	}
	do(200, "DeleteBucket", "?id="+id.String(), nil)
}

func walkCopiedBlocks(t *testing.T, do doing, bucket string) {
	version := object.NewVersionID().String()
	manifest := object.NewManifestID().String()
	owner := url.Values{"bucketId": {bucket}, "key": {"a b"}, "version": {version}, "manifest": {manifest}, "part": {"3"}}
	content := strings.Repeat("x", 2<<20) // above the body limit of other operations
	do(200, "ImportBlock", "?"+owner.Encode(), content)
	hash := blockcodec.Hash([]byte(`"` + content + `"`)) // the test client sends a JSON string
	if a := do(200, "ExportBlock", "?hash="+hash.String(), nil); len(a.body) != len(content)+2 {
		t.Errorf("a block of %d bytes came back with %d", len(content)+2, len(a.body))
	}

	do(404, "ExportBlock", "?hash="+object.Hash{1}.String(), nil)
	do(400, "ExportBlock", "?hash=x", nil)
	for hash, there := range map[object.Hash]bool{hash: true, {1}: false} {
		a := do(200, "ReferenceBlocks", "", m{"owner": m{"bucketId": bucket, "key": "a", "version": version, "manifest": manifest, "part": 0}, "hashes": []string{hash.String()}})
		if a.json["complete"] != there {
			t.Errorf("%s, want %v", a.body, there)
		}
	}

	a := do(200, "ReferenceBlocks", "", m{"owner": m{"bucketId": bucket, "key": "a", "version": version, "manifest": manifest}, "hashes": []string{hash.String(), object.Hash{1}.String()}, "read": true})
	if want := fmt.Sprintf("[%s]", object.Hash{1}); a.json["complete"] != false || fmt.Sprint(a.json["missing"]) != want {
		t.Errorf("%s, want %s missing", a.body, want)
	}

	small := m{"bucketId": bucket, "key": "small", "version": version, "manifest": manifest}
	do(400, "ImportBlocks", "", m{"blocks": []m{{"owner": small, "data": []byte("one")}, {"owner": small, "data": ""}}})
	do(404, "ExportBlock", "?hash="+blockcodec.Hash([]byte("one")).String(), nil)
	do(200, "ImportBlocks", "", m{"blocks": []m{{"owner": small, "data": []byte("one")}, {"owner": small, "data": []byte("two")}}})
	for _, content := range []string{"one", "two"} {
		if a := do(200, "ExportBlock", "?hash="+blockcodec.Hash([]byte(content)).String(), nil); string(a.body) != content {
			t.Errorf("block: got %q, want %q", a.body, content)
		}
	}

	for name, bad := range map[string]string{"key": "", "version": "x", "manifest": "", "part": "-1"} {
		wrong := url.Values{}
		for k, v := range owner {
			wrong[k] = v
		}
		wrong.Set(name, bad)
		do(400, "ImportBlock", "?"+wrong.Encode(), "x")
	}
}

func read(t *testing.T, a answer, into any) {
	t.Helper()
	if err := json.Unmarshal(a.body, into); err != nil {
		t.Fatalf("%s: %v", a.body, err)
	}
}
