package access

import (
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

func TestDenialNamesTheCommandThatGrantsAccess(t *testing.T) {
	empty := new(policy.Document)
	for name, c := range map[string]struct {
		key    catalog.Key
		who    Who
		bucket catalog.Bucket
		need   Need
		// flag is the command-line flag that the error's hint should suggest, or empty if no hint is
		// expected.
		flag string
	}{
		"read":                {who: Who{KeyID: "GK1"}, need: Read, flag: "--read"},
		"write":               {who: Who{KeyID: "GK1"}, need: Write, flag: "--write"},
		"configure":           {who: Who{KeyID: "GK1"}, need: Own, flag: "--owner"},
		"a bucket policy":     {who: Who{KeyID: "GK1"}, need: Read, flag: "--read", bucket: catalog.Bucket{Settings: setting.Settings{Policy: empty}}},
		"anonymous":           {need: Read},
		"some permission":     {who: Who{KeyID: "GK1"}, need: Write, bucket: catalog.Bucket{Keys: map[string]catalog.Permission{"GK1": {Read: true}}}},
		"a key with a policy": {who: Who{KeyID: "GK1"}, need: Read, key: catalog.Key{Policy: empty}},
		"a user of mc admin":  {who: Who{KeyID: "GK1"}, need: Read, key: catalog.Key{Account: new(catalog.Account)}},
		"a local alias":       {who: Who{KeyID: "GK1"}, need: Read, key: catalog.Key{Aliases: map[string]object.BucketID{"photos": {}}}},
		"a session":           {who: Who{KeyID: "GK1", Until: time.Now().Add(time.Hour)}, need: Read},
		"a service account":   {who: Who{KeyID: "GK1", Child: Child{ID: "child"}}, need: Read, key: catalog.Key{Parent: "GK1"}},
	} {
		c.key.ID = "GK1"
		v := directory{key: &c.key, bucket: &c.bucket}
		var a Admission
		if _, err := a.Admit(t.Context(), Source{View: func() Directory { return v }}, time.Now, v, c.who); err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		want := "Access Denied"
		if c.flag != "" {
			want += ": the key has no permission on this bucket. An administrator can grant it with: hangar bucket allow photos GK1 " + c.flag
		}
		if _, err := a.Bucket(t.Context(), Ask{Bucket: "photos", Need: c.need}); !fault.Is(err, fault.Denied) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
