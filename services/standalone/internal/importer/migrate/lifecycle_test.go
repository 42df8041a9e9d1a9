package migrate

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/wire/remote"
)

func TestLifecycleRulesOfOtherStores(t *testing.T) {
	const days, tag = "<Expiration><Days>3</Days></Expiration>", "<Tag><Key>a</Key><Value>b</Value></Tag>"
	keep := func(n int) string {
		return fmt.Sprintf("<NoncurrentVersionExpiration><NewerNoncurrentVersions>%d</NewerNoncurrentVersions></NoncurrentVersionExpiration>", n)
	}
	for _, c := range []struct {
		rule, want string
		rules      int
		reported   ledger.Outcome
	}{
		{days, `"expireAfterDays":3`, 1, ledger.Outcome{}},
		{"<Prefix>p</Prefix><Filter/>" + days, `"prefix":"p"`, 1, ledger.Outcome{}},
		{"<Filter><Prefix/><ObjectSizeLessThan>9</ObjectSizeLessThan></Filter>" + days, `"smallerThan":9`, 1, ledger.Outcome{}},
		{"<Expiration><Days>3</Days><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>", `"expireMarkers":true`, 2, ledger.Outcome{}},
		{"<Expiration><Date>2099-01-01</Date></Expiration>", `"expireAt":"2099-01-01T00:00:00Z"`, 1, ledger.Outcome{}},
		{"<Expiration/>" + keep(2), `"noncurrentDays":1,"keepNoncurrent":2`, 1, SettingDiffers},
		{keep(500), "", 0, SettingMissing},
		{days + "<Transition><Days>1</Days></Transition>", `"expireAfterDays":3`, 1, SettingMissing},
		{"<DelMarkerExpiration><Days>1</Days></DelMarkerExpiration>", "", 0, SettingMissing},
		{"<Filter>" + tag + "</Filter><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>", "", 0, SettingMissing},
		{"<Filter><And><Suffix>.log</Suffix></And></Filter>" + days, "", 0, SettingMissing},
	} {
		var reported ledger.Outcome
		text := "<LifecycleConfiguration><Rule><Status>Enabled</Status>" + c.rule + "</Rule><Rule><Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>"
		rules, err := parseLifecycle([]byte(text), func(o ledger.Outcome, _, _ string) { reported = o })
		if got, _ := json.Marshal(rules); err != nil || len(rules) != c.rules+1 || !strings.Contains(string(got), c.want) || reported != c.reported {
			t.Errorf("%s: %s, reported %v, %v", c.rule, got, reported, err)
		}
	}
}

func TestOnlyDueVersionsCountAsExpired(t *testing.T) {
	var source history
	for i, age := range []int{90, 60, 5} {
		source.versions = append(source.versions, version{Version: remote.Version{ID: fmt.Sprint(i), Modified: time.Now().AddDate(0, 0, -age)}})
	}
	m := &migration{targetRules: setting.Lifecycle{{Enabled: true, NoncurrentDays: 30}}}
	for missing, want := range []int{0, 1, 0, 0} {
		if got := m.expired(source, history{versions: source.versions[missing:]}); len(got) != want {
			t.Errorf("without the %d oldest versions: %v", missing, got)
		}
	}
}
