package s3_test

import (
	"net/http"
	"testing"

	"hangar.example/hangar.git/shared/domain/setting"
)

func TestLifecycleRulesDoNotDropTheHistoryLimit(t *testing.T) {
	const (
		logs       = `<Rule><ID>logs</ID><Status>Enabled</Status><Filter><Prefix>logs/</Prefix></Filter><Expiration><Days>7</Days></Expiration></Rule>`
		noncurrent = `<NoncurrentVersionExpiration><NoncurrentDays>9</NoncurrentDays></NoncurrentVersionExpiration></Rule>`
	)
	e := start(t, setup{})
	for other, status := range map[string]int{
		"": http.StatusBadRequest,
		`<Rule><ID>some</ID><Status>Enabled</Status><Filter><Prefix>a/</Prefix></Filter>` + noncurrent: http.StatusBadRequest,
		`<Rule><ID>all</ID><Status>Enabled</Status><Filter/>` + noncurrent:                             http.StatusOK,
		`<Rule><ID>hangar-history</ID><Status>Disabled</Status><Filter/>` + noncurrent:                 http.StatusOK,
	} {
		e.dir.buckets[bucket].Lifecycle = setting.Lifecycle{}.WithHistory(30)
		a := e.request(owner, "PUT", "/photos?lifecycle", []byte("<LifecycleConfiguration>"+logs+other+"</LifecycleConfiguration>"))
		if a.StatusCode != status {
			t.Errorf("with %q: got %d %s, want status %d", other, a.StatusCode, a.body, status)
		}
	}
}
