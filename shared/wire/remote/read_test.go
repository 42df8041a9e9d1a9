package remote

import (
	"net/http"
	"reflect"
	"testing"
	"time"
)

func TestDescribedOmitsHeadersThatGoogleGenerates(t *testing.T) {
	const expires = "Fri, 08 Jan 2027 14:00:00 GMT"
	for _, c := range []struct {
		google       bool
		cacheControl string
		want         http.Header
	}{
		{true, "public, max-age=3600", http.Header{}},
		{true, "private, max-age=0", http.Header{}},
		{true, "public, max-age=60", http.Header{"Cache-Control": {"public, max-age=60"}}},
		{false, "public, max-age=3600", http.Header{"Cache-Control": {"public, max-age=3600"}, "Expires": {expires}}},
	} {
		response := http.Header{"Cache-Control": {c.cacheControl}, "Expires": {expires}}
		if c.google {
			response.Set("X-Goog-Generation", "1799416800000000")
		}
		if got := headOf("k", "", response).Described(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%v: got %v, want %v", response, got, c.want)
		}
	}
}

// The entry is from MinIO RELEASE.2025-01-20.
func TestListingWithAttributes(t *testing.T) {
	got, err := parsePage([]byte(`<ListVersionsResult><IsTruncated>false</IsTruncated><Version><Key>k</Key><Owner><ID>02</ID></Owner><UserMetadata>` +
		`<X-Amz-Meta-Foo>bar</X-Amz-Meta-Foo><x-amz-object-lock-retain-until-date>2027-01-09T13:43:17.000Z</x-amz-object-lock-retain-until-date>` +
		`<x-amz-object-lock-legal-hold>ON</x-amz-object-lock-legal-hold><x-amz-object-lock-mode>GOVERNANCE</x-amz-object-lock-mode></UserMetadata>` +
		`<UserTags>a=b&amp;c=d+e</UserTags><Internal><K>1</K><M>0</M></Internal></Version><Version><Key>plain</Key></Version></ListVersionsResult>`))
	if err != nil {
		t.Fatal(err)
	}

	want := &Listed{Tags: "a=b&c=d+e", Lock: Lock{Mode: Governance, Until: time.Date(2027, 1, 9, 13, 43, 17, 0, time.UTC), Hold: HoldOn}, HasLock: true}
	if first, second := got.versions[0].Listed, got.versions[1].Listed; !reflect.DeepEqual(first, want) || second != nil {
		t.Errorf("got %+v and %+v, want %+v and nil", first, second, want)
	}
}
