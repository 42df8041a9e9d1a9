package workload

import (
	"context"
	"encoding/xml"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consistency/check"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// versions collects the object versions that were acknowledged to a workload. The zero value is
// ready to use, and is safe for concurrent use.
type versions struct {
	mu  sync.Mutex
	all []*version // guarded by mu
}

// version is an acknowledged object version. Only the client that wrote a version may change it.
type version struct {
	bucketmodel.Version
	tag, hold attribute
}

// attribute holds the possible values of a version's tag or legal hold: the last acknowledged
// value, and all writes with an unknown outcome, which may take effect at any time.
type attribute struct {
	sure  string
	maybe []string
}

func (a *attribute) may(value string) bool { return a.sure == value || slices.Contains(a.maybe, value) }

// set records a write of the attribute with its outcome.
func (a *attribute) set(value string, v check.Verdict) {
	switch v {
	case check.Done:
		a.sure = value
	case check.Maybe:
		a.maybe = append(a.maybe, value)
	}
}

// The states of a legal hold in S3.
const (
	held   = "ON"
	lifted = "OFF"
)

// note records and returns the version that an acknowledged put created, or returns nil if no
// version was created.
func (v *versions) note(o check.Op, a answer) *version {
	id := a.header.Get("x-amz-version-id")
	if o.Verdict != check.Done || o.Value == "" || id == "" {
		return nil
	}
	made := &version{Version: bucketmodel.Version{Key: o.Key, ID: id, Content: valueContent(o.Value)}, hold: attribute{sure: lifted}}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.all = append(v.all, made)
	return made
}

// tend tags, locks or deletes a version that its writer has since overwritten. The version is
// noncurrent, so readers of the key are not affected.
func (l *Load) tend(ctx context.Context, rng *rand.Rand, v *version) {
	switch rng.IntN(6) {
	case 0, 1:
		l.tag(ctx, rng, v)
	case 2, 3:
		l.lock(ctx, rng, v)
	default:
		l.discard(ctx, rng, v)
	}
}

// ofVersion sends a request for a version through a random gateway. The verdict is Refused if the
// request certainly had no effect, for example because the version was deleted.
func (l *Load) ofVersion(ctx context.Context, rng *rand.Rand, v *version, r request) (check.Verdict, answer) {
	a, err := l.Gateways[rng.IntN(len(l.Gateways))].do(context.WithoutCancel(ctx), r)
	if err != nil {
		l.History.Violation("the test is wrong: %v", err)
	}

	switch {
	case a.unsent:
		return check.Refused, a
	case a.status/100 == 2:
		return check.Done, a
	case a.status == http.StatusNotFound && v.Optional, a.status == http.StatusForbidden && a.code == "RequestTimeTooSkewed":
		return check.Refused, a
	case a.status != 0 && a.status/100 != 5 && a.status != http.StatusConflict && a.code != "RequestTimeout" && r.method != http.MethodDelete:
		l.History.Violation("%s of %s of version %s of %s was answered %d %s", r.method, r.query, v.ID, v.Key, a.status, a.code)
	}
	return check.Maybe, a
}

func (l *Load) tag(ctx context.Context, rng *rand.Rand, v *version) {
	value := fmt.Sprint(rng.IntN(1000))
	done, _ := l.ofVersion(ctx, rng, v, v.about(http.MethodPut, "tagging",
		"<Tagging><TagSet><Tag><Key>k</Key><Value>"+value+"</Value></Tag></TagSet></Tagging>"))
	v.tag.set(value, done)
	done, a := l.ofVersion(ctx, rng, v, v.about(http.MethodGet, "tagging", ""))
	if done != check.Done {
		return
	}
	if got, err := tagIn(a); err != nil || !v.tag.may(got) {
		l.History.Violation("version %s of %s has the tag %q, not %+v: %v", v.ID, v.Key, got, v.tag, err)
	}
}

func tagIn(a answer) (string, error) {
	var doc struct {
		Value string `xml:"TagSet>Tag>Value"`
	}
	err := xml.Unmarshal(a.body, &doc)
	return doc.Value, err
}

func (l *Load) lock(ctx context.Context, rng *rand.Rand, v *version) {
	value := []string{held, held, lifted}[rng.IntN(3)]
	done, _ := l.ofVersion(ctx, rng, v, v.about(http.MethodPut, "legal-hold", "<LegalHold><Status>"+value+"</Status></LegalHold>"))
	v.hold.set(value, done)
}

// discard deletes a version. The deletion must be refused if, and only if, the version is under a
// legal hold.
func (l *Load) discard(ctx context.Context, rng *rand.Rand, v *version) {
	done, a := l.ofVersion(ctx, rng, v, v.about(http.MethodDelete, "", ""))
	refused := a.status == http.StatusForbidden && a.code == "AccessDenied"
	switch {
	case refused && !v.hold.may(held):
		l.History.Violation("version %s of %s is not locked, and its deletion was refused", v.ID, v.Key)
	case done == check.Done && !v.hold.may(lifted):
		l.History.Violation("version %s of %s was locked, and deleted", v.ID, v.Key)
	case refused:
		return
	}
	v.Deleted = v.Deleted || done == check.Done
	v.Optional = v.Optional || done != check.Refused
}

// about returns a request for a version, or for the version's subresource if a subresource is
// named.
func (v *version) about(method, what, body string) request {
	r := request{method: method, key: v.Key, query: query("versionId", v.ID), body: []byte(body)}
	if what != "" {
		r.query = query(what, "", "versionId", v.ID)
	}
	return r
}

// finishReaders is the number of concurrent reads in Finish.
const finishReaders = 8

// Finish reads every acknowledged version, after all clients have ended and the cluster has
// recovered. No version may be lost, and no deleted version may reappear.
func (w *Registers) Finish(ctx context.Context) (checked int) {
	ctx, cancel := context.WithTimeout(ctx, 3*settle)
	defer cancel()
	var wg sync.WaitGroup
	room := make(chan struct{}, finishReaders)
	for i, v := range w.made.all {
		room <- struct{}{}
		wg.Go(func() {
			defer func() { <-room }()
			w.check(ctx, v, w.Gateways[i%len(w.Gateways)])
		})
	}
	wg.Wait()
	return len(w.made.all)
}

func (w *Registers) check(ctx context.Context, v *version, via *Client) {
	a := w.insist(ctx, via, v.about(http.MethodGet, "", ""))
	var err error
	switch a.status {
	case http.StatusOK:
		err = v.CheckFound(a.body)
		w.checkAttributes(ctx, v, via, a)
	case http.StatusNotFound:
		err = v.CheckMissing()
	default:
		err = fmt.Errorf("%v cannot be read: %d %s", v, a.status, a.code)
	}

	if err != nil {
		w.History.Violation("%v", err)
	}
}

// checkAttributes checks a version's tag and legal hold. The parameter `a` is the version's
// GetObject response.
func (w *Registers) checkAttributes(ctx context.Context, v *version, via *Client, a answer) {
	hold := a.header.Get("x-amz-object-lock-legal-hold")
	if hold == "" {
		hold = lifted
	}
	if !v.hold.may(hold) {
		w.History.Violation("the legal hold of version %s of %s is %s, not %+v", v.ID, v.Key, hold, v.hold)
	}
	if tags := w.insist(ctx, via, v.about(http.MethodGet, "tagging", "")); tags.status == http.StatusOK {
		if got, err := tagIn(tags); err != nil || !v.tag.may(got) {
			w.History.Violation("version %s of %s has the tag %q in the end, not %+v: %v", v.ID, v.Key, got, v.tag, err)
		}
	}
}

// insist retries a read until it returns 200 or 404, or ctx ends.
func (l *Load) insist(ctx context.Context, via *Client, r request) (a answer) {
	for ctx.Err() == nil {
		var err error
		if a, err = via.do(ctx, r); err != nil {
			l.History.Violation("the test is wrong: %v", err)
		}
		if a.status == http.StatusOK || a.status == http.StatusNotFound {
			break
		}
		time.Sleep(200 * time.Millisecond) // polls another process
	}
	return a
}

// KeepVersions enables versioning and Object Lock on the bucket. The request is retried until the
// cluster has reached the required feature level.
func (c *Client) KeepVersions(ctx context.Context) error {
	for _, doc := range []struct{ query, body string }{
		{"versioning=", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"},
		{"object-lock=", "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"},
	} {
		err := require.Poll(ctx, func() error {
			a, err := c.do(ctx, request{method: http.MethodPut, query: doc.query, body: []byte(doc.body)})
			if err != nil {
				return require.Permanent(err)
			}
			return require.That(a.status == http.StatusOK, "%s cannot be enabled: %d %s", doc.query, a.status, a.body)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
