package migrate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/wire/remote"
)

func TestDifferenceByID(t *testing.T) {
	start := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	// Each word is a version: its id (a digit for a UUID, h for Hangar's, or n for null), its content, and
	// its time in seconds. Contents have equal sizes if they differ only in case.
	read := func(text string) (h history) {
		for word := range strings.FieldsSeq(text) {
			v := version{Version: remote.Version{ID: "00000000-0000-4000-8000-00000000000" + word[:1], Modified: start.Add(time.Duration(word[2]-'0') * time.Second)}}
			switch word[0] {
			case 'n':
				v.ID = "null"
			case 'h':
				v.ID = record.VersionName{Serial: uint64(start.Add(time.Hour).UnixMicro())}.String()
			case 'x':
				v.ID = "3HL4kqtJlcpXroDTDmJ"
			}
			v.Marker = word[1] == '-'
			if !v.Marker {
				v.ETag, v.Size = strings.Repeat(word[1:2], 32), int64(strings.ToLower(word)[1])
			}
			h.versions = append(h.versions, v)
		}
		return h
	}

	ids := func(all []version) (text string) {
		for _, v := range all {
			text += v.ID[len(v.ID)-1:]
		}
		return text
	}

	for _, c := range []struct {
		source, target    string
		expiresNoncurrent bool
		want              string
	}{
		{"1a1 2b2 3-3", "", false, "missing 123, extra , changed false"},
		{"1a1 2b2 3c3", "3c3", false, "missing 12, extra , changed false"}, // replication copied the newest version first
		{"1a1 2b2 3c3", "2b2", true, "missing 3, extra , changed false"},
		{"1a1 2b2", "1a1 9d5", false, "missing 2, extra 9, changed true"},
		{"1a1 2b6", "1a1 9d5", false, "missing 2, extra 9, changed false"},
		{"1a1", "1a1 8d4 9a4", false, "missing , extra 89, changed false"}, // after --overwrite
		{"na1 2b2", "na1", false, "missing 2, extra , changed false"},
		{"na3", "nb1", false, "missing l, extra l, changed false"},
		{"1a1 2b2", "ha1", false, "by content"},                    // an earlier import gave new ids
		{"1a1 2b2", "hA1", false, "by content"},                    // and split the content into other parts
		{"2A1", "1a1", false, "missing 2, extra 1, changed false"}, // replaced in the source within a second
		{"2a1", "1a1", false, "missing 2, extra 1, changed false"},
		{"na1 xb2", "", false, "by content"},
	} {
		got := "by content"
		if d, ok := read(c.source).differenceByID(read(c.target), c.expiresNoncurrent, start); ok {
			got = fmt.Sprintf("missing %s, extra %s, changed %v", ids(d.missing), ids(d.extra), d.changed)
		}
		if got != c.want {
			t.Errorf("%q over %q: %s, want %s", c.source, c.target, got, c.want)
		}
	}

	if all, _ := read("2a1 1b1").ordered(start); all[0].order >= all[1].order {
		t.Errorf("versions of one instant lose their order: %+v", all)
	}
}
