package expiry

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/setting"
)

func at(t *testing.T, s string) time.Time {
	t.Helper()
	if s == "" || s == "never" {
		return time.Time{}
	}
	if len(s) == len("2006-01-02") {
		s += "T00:00:00Z"
	}
	v, err := time.Parse(time.RFC3339, s)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func size(n int64) *int64 { return &n }

// The lifecycle rules are examples from S3's documentation, and cases that the documentation leaves
// open.
var (
	days      = setting.LifecycleRule{ID: "days", Enabled: true, ExpireAfterDays: 3}
	off       = setting.LifecycleRule{ID: "off", ExpireAfterDays: 1}
	logs      = setting.LifecycleRule{ID: "logs", Enabled: true, Filter: setting.Filter{Prefix: "logs/"}, ExpireAfterDays: 1}
	date      = setting.LifecycleRule{ID: "date", Enabled: true, ExpireAt: time.Date(2014, 1, 17, 0, 0, 0, 0, time.UTC)}
	tagged    = setting.LifecycleRule{ID: "tagged", Enabled: true, Filter: setting.Filter{Tags: []setting.Tag{{Key: "a", Value: "1"}, {Key: "b", Value: "2"}}}, ExpireAfterDays: 1}
	large     = setting.LifecycleRule{ID: "large", Enabled: true, Filter: setting.Filter{LargerThan: size(500), SmallerThan: size(64000)}, ExpireAfterDays: 1}
	markers   = setting.LifecycleRule{ID: "markers", Enabled: true, ExpireMarkers: new(bool)}
	uploads   = setting.LifecycleRule{ID: "uploads", Enabled: true, Filter: setting.Filter{Prefix: "tmp/"}, AbortUploadsAfterDays: 3}
	versions  = setting.LifecycleRule{ID: "versions", Enabled: true, NoncurrentDays: 30}
	keepThree = setting.LifecycleRule{ID: "keep", Enabled: true, NoncurrentDays: 5, KeepNoncurrent: 3}
)

func init() { *markers.ExpireMarkers = true }

func TestCurrent(t *testing.T) {
	for _, c := range []struct {
		rules         setting.Lifecycle
		v             Version
		written, want string
		rule          string
	}{
		{setting.Lifecycle{days}, Version{}, "2014-01-15T10:30:00Z", "2014-01-19", "days"},
		{setting.Lifecycle{days}, Version{}, "2014-01-15T00:00:00Z", "2014-01-19", "days"},
		{setting.Lifecycle{days}, Version{}, "2014-01-15T23:30:00-02:00", "2014-01-20", "days"},
		{setting.Lifecycle{days}, Version{}, "2014-02-27T10:00:00Z", "2014-03-03", "days"},
		{setting.Lifecycle{off, versions, uploads, markers}, Version{Key: "tmp/a"}, "2014-01-15", "never", ""},
		{setting.Lifecycle{date}, Version{}, "2014-01-15T10:30:00Z", "2014-01-17", "date"},
		{setting.Lifecycle{date}, Version{}, "2020-01-15T10:30:00Z", "2014-01-17", "date"}, // objects written after the date expire too
		{setting.Lifecycle{days, logs}, Version{Key: "logs/a"}, "2014-01-15T10:30:00Z", "2014-01-17", "logs"},
		{setting.Lifecycle{days, logs}, Version{Key: "log"}, "2014-01-15T10:30:00Z", "2014-01-19", "days"},
		{setting.Lifecycle{tagged}, Version{Tags: []setting.Tag{{Key: "b", Value: "2"}, {Key: "c"}, {Key: "a", Value: "1"}}}, "2014-01-15", "2014-01-17", "tagged"},
		{setting.Lifecycle{tagged}, Version{Tags: []setting.Tag{{Key: "a", Value: "1"}, {Key: "b", Value: "1"}}}, "2014-01-15", "never", ""},
		{setting.Lifecycle{tagged}, Version{}, "2014-01-15", "never", ""},
		{setting.Lifecycle{large}, Version{Size: 500}, "2014-01-15", "never", ""},
		{setting.Lifecycle{large}, Version{Size: 501}, "2014-01-15", "2014-01-17", "large"},
		{setting.Lifecycle{large}, Version{Size: 63999}, "2014-01-15", "2014-01-17", "large"},
		{setting.Lifecycle{large}, Version{Size: 64000}, "2014-01-15", "never", ""},
	} {
		c.v.Modified = at(t, c.written)
		if got := Current(c.rules, &c.v); !got.At.Equal(at(t, c.want)) || got.Rule != c.rule {
			t.Errorf("%+v of %+v: %v, want %s by %q", c.rules, c.v, got, c.want, c.rule)
		}
	}

	due := Due{At: at(t, "2014-01-19")}
	if due.Passed(due.At.Add(-time.Second)) || !due.Passed(due.At) || (Due{}).Passed(due.At) {
		t.Error("a day begins at midnight, and never is not now")
	}
}

func TestMarker(t *testing.T) {
	v := Version{Key: "a", Modified: at(t, "2014-01-15T10:30:00Z")}
	unwanted := markers
	unwanted.ExpireMarkers = new(bool)
	for _, c := range []struct {
		rules setting.Lifecycle
		want  string
	}{
		{setting.Lifecycle{markers}, "2014-01-15T10:30:00Z"},
		{setting.Lifecycle{unwanted, versions, off}, "never"},
		{setting.Lifecycle{days}, "2014-01-19"},
		{setting.Lifecycle{date}, "2014-01-17"},
		{setting.Lifecycle{tagged, large, logs}, "never"},
	} {
		if got := Marker(c.rules, &v); !got.At.Equal(at(t, c.want)) {
			t.Errorf("%+v: %v, want %s", c.rules, got, c.want)
		}
	}
}

func TestNoncurrent(t *testing.T) {
	for _, c := range []struct {
		rules setting.Lifecycle
		newer int
		want  string
	}{
		{setting.Lifecycle{versions}, 0, "2014-02-15"},
		{setting.Lifecycle{versions, keepThree}, 2, "2014-02-15"},
		{setting.Lifecycle{versions, keepThree}, 3, "2014-01-21"},
		{setting.Lifecycle{keepThree}, 2, "never"},
		{setting.Lifecycle{days, date, markers}, 9, "never"},
	} {
		if got := Noncurrent(c.rules, &Version{Modified: at(t, "2013-01-01")}, at(t, "2014-01-15T10:30:00Z"), c.newer); !got.At.Equal(at(t, c.want)) {
			t.Errorf("%+v with %d newer ones: %v, want %s", c.rules, c.newer, got, c.want)
		}
	}
}

func TestUpload(t *testing.T) {
	started := at(t, "2014-01-15T10:30:00Z")
	soon := uploads
	soon.ID, soon.Filter, soon.AbortUploadsAfterDays = "soon", setting.Filter{}, 1
	for _, c := range []struct {
		rules     setting.Lifecycle
		key, want string
	}{
		{setting.Lifecycle{uploads}, "tmp/a", "2014-01-19"},
		{setting.Lifecycle{uploads, soon}, "tmp/a", "2014-01-17"},
		{setting.Lifecycle{uploads}, "kept/a", "never"},
		{setting.Lifecycle{days, off}, "tmp/a", "never"},
		{setting.Lifecycle{{ID: "long", Enabled: true, AbortUploadsAfterDays: 1<<31 - 1}}, "a", "5881594-10-18"},
	} {
		got := Upload(c.rules, c.key, started)
		if len(c.want) > len("2006-01-02") {
			if got.Passed(at(t, "9999-01-01")) {
				t.Errorf("%+v: got %+v, want no expiry", c.rules, got)
			}
			continue
		}
		if !got.At.Equal(at(t, c.want)) {
			t.Errorf("%+v, %s: %v, want %s", c.rules, c.key, got, c.want)
		}
	}

	if !Uploads(setting.Lifecycle{days, uploads}) || Uploads(setting.Lifecycle{days}) || Objects(setting.Lifecycle{off, uploads}) ||
		!Objects(setting.Lifecycle{markers}) || !Versions(setting.Lifecycle{keepThree}) || Versions(setting.Lifecycle{days}) {
		t.Error("what rules are about")
	}
}

func TestFromSkipsToTheNextRulePrefix(t *testing.T) {
	tmp := logs
	tmp.Prefix = "tmp/"
	for _, c := range []struct {
		rules     setting.Lifecycle
		key, want string
	}{
		{setting.Lifecycle{tmp, logs, uploads}, "", "logs/"},
		{setting.Lifecycle{tmp, logs}, "logs/5", "logs/5"},
		{setting.Lifecycle{tmp, logs}, "logs0", "tmp/"},
		{setting.Lifecycle{tmp, logs}, "tmp0", "none"},
		{setting.Lifecycle{tmp, days}, "a", "a"},
		{setting.Lifecycle{off, uploads}, "a", "none"},
	} {
		got, found := From(c.rules, c.key)
		if !found {
			got = "none"
		}
		if got != c.want {
			t.Errorf("from %q: %q, want %q", c.key, got, c.want)
		}
	}
}
