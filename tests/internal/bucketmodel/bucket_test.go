package bucketmodel

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// version makes a version of the key k from its name, which is also its content. Names with a hyphen
// are delete markers.
func (b *Bucket) version(name string) Version {
	v := Version{Key: "k", ID: Null}
	if b.Versioned {
		v.ID = name
	}
	if !strings.HasPrefix(name, "-") {
		v.ETag = name
		v.Content = Text(name)
	}
	return v
}

// play records steps: "a" is an acknowledged write, "!a" a permanent deletion, and a question mark after
// either makes its outcome unknown.
func (b *Bucket) play(steps string) {
	for i, step := range strings.Fields(steps) {
		v := b.version(strings.Trim(step, "!?"))
		v.Written = time.Unix(int64(i), 0)
		switch acknowledged := !strings.HasSuffix(step, "?"); {
		case step[0] == '!':
			b.recordDeletion(v, acknowledged)
		case acknowledged:
			b.Record(v)
		default:
			b.Allow(v.Key, v.Content)
		}
	}
}

func TestReconcile(t *testing.T) {
	plain := &Bucket{}
	late := &Bucket{LateWrites: true}
	versioned := &Bucket{Versioned: true}
	expiring := &Bucket{Versioned: true, Expired: func(v Version) bool { return !v.Superseded.IsZero() }}
	for _, c := range []struct {
		bucket       *Bucket
		steps        string
		right, wrong []string // listings, with the current version last
	}{
		{plain, "", []string{""}, []string{"a"}},
		{plain, "a b", []string{"b"}, []string{"", "a"}},
		{plain, "a -", []string{""}, []string{"a"}},
		{plain, "a b?", []string{"a", "b"}, []string{"", "c"}},
		{plain, "a -?", []string{"a", ""}, []string{"b"}},
		{plain, "a? b", []string{"b"}, []string{"a"}},
		{late, "a? b", []string{"a", "b"}, []string{""}},
		{versioned, "a b", []string{"a b"}, []string{"a", "b", "b a", "a b -", "a a b"}},
		{versioned, "a b? -?", []string{"a", "a b", "a b -"}, []string{"b", "a c"}},
		{versioned, "a b !a", []string{"b"}, []string{"a b"}},
		{versioned, "a b !a?", []string{"b", "a b"}, []string{"a"}},
		{versioned, "-", []string{"-"}, []string{""}},
		{expiring, "a -", []string{"a -", "-", ""}, []string{"a"}},
		{expiring, "a b", []string{"b"}, []string{""}},
	} {
		for want, listings := range map[error][]string{nil: c.right, ErrWrong: c.wrong} {
			for _, listing := range listings {
				b := c.bucket.Clone()
				b.play(c.steps)

				var listed []Version
				names := strings.Fields(listing)
				for i, name := range names {
					listed = append(listed, b.version(name))
					listed[i].Latest = i == len(names)-1
				}

				err := b.reconcile(listed, time.Now(), func(v Version, allowed []Content) (Content, error) {
					return identify(v.Key, v.Content.Bytes(), allowed...)
				})
				if !errors.Is(err, want) {
					t.Errorf("listing %q after %q: got %v, want %v", listing, c.steps, err, want)
				}
				if got := b.Versions(); err == nil && len(got) != len(listed) {
					t.Errorf("model after %q: got %v, want %q", c.steps, got, listing)
				}
			}
		}
	}
}

// answer is a store that gives the same response to every request.
type answer struct {
	status int
	body   string
}

func (a answer) Do(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.WriteHeader(a.status)
	fmt.Fprint(w, a.body)
	return w.Result(), nil
}

func (a answer) client() *s3.Client {
	return s3.New(s3.Options{Region: "hangar", BaseEndpoint: new("http://127.0.0.1"), HTTPClient: a, Retryer: aws.NopRetryer{}})
}

func TestChecksTellWrongAnswersFromFailures(t *testing.T) {
	found := func(body string) answer { return answer{http.StatusOK, body} }
	refusal := func(code string) answer {
		return answer{http.StatusNotFound, "<Error><Code>" + code + "</Code></Error>"}
	}
	listing := func(entries int) answer {
		return found("<ListBucketResult>" + strings.Repeat("<Contents><Key>k</Key></Contents>", entries) + "</ListBucketResult>")
	}

	synctest.Test(t, func(t *testing.T) {
		objects := func(b *Bucket, c *s3.Client) error { return b.CheckObjects(t.Context(), c) }
		keys := func(b *Bucket, c *s3.Client) error { return b.CheckListing(t.Context(), c) }
		first := func(b *Bucket, c *s3.Client) error {
			return b.CheckVersion(t.Context(), c, append(b.object("k").deleted, b.History("k")...)[0])
		}

		for _, c := range []struct {
			steps        string
			check        func(*Bucket, *s3.Client) error
			right, wrong answer
		}{
			{"a b", objects, found("b"), found("a")},
			{"a b?", objects, found("b"), refusal("NoSuchKey")},
			{"a -", objects, refusal("NoSuchKey"), found("")},
			{"a -?", objects, refusal("NoSuchKey"), refusal("NoSuchBucket")},
			{"a", keys, listing(1), listing(0)},
			{"a?", keys, listing(1), listing(2)},
			{"a -", keys, listing(0), listing(1)},
			{"a b", first, found("a"), refusal("NoSuchVersion")},
			{"a b !a", first, refusal("NoSuchVersion"), found("a")},
			{"a b !a?", first, refusal("NoSuchVersion"), found("b")},
		} {
			b := &Bucket{Name: "bucket", Versioned: true}
			b.play(c.steps)
			for want, a := range map[error]answer{nil: c.right, ErrWrong: c.wrong} {
				if err := c.check(b, a.client()); !errors.Is(err, want) {
					t.Errorf("%v after %q: got %v, want %v", a, c.steps, err, want)
				}
			}

			err := c.check(b, answer{status: http.StatusServiceUnavailable}.client())
			if err == nil || errors.Is(err, ErrWrong) {
				t.Errorf("status 503 after %q: got %v, want a failed request", c.steps, err)
			}
		}
	})
}
