package remote

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Abilities describe how a bucket can store replicated versions.
type Abilities struct {
	// Versions is set if the bucket has versioning enabled.
	Versions bool
	// Replicas is set if the bucket preserves the ids and times of replicated versions.
	Replicas bool
	// Identity is the string that identifies a bucket of a Hangar cluster. Identity is empty for
	// other stores.
	Identity string
	// Onward lists the replication targets of this bucket. Each target is given by its identity if
	// known, and otherwise by its name.
	Onward []string
	// ARNs lists the destinations of the replication rules of a store other than Hangar.
	ARNs []string
}

// ReplicatesToBucket reports whether this bucket has a replication target with the given identity
// or one of the given names. The names matter only if the store does not know the identity of its
// replication target.
func (a Abilities) ReplicatesToBucket(identity string, names []string) bool {
	return slices.ContainsFunc(a.Onward, func(to string) bool { return to == identity || slices.Contains(names, to) })
}

// Two Hangar clusters identify their buckets to each other with these headers: see
// docs/format/replication.md.
const (
	// HeaderIdentify asks for HeaderIdentity and HeaderTargets in the answer to GetBucketVersioning.
	HeaderIdentify = "X-Hangar-Identify"
	HeaderIdentity = "X-Hangar-Bucket-Identity"
	HeaderTargets  = "X-Hangar-Bucket-Targets"
	// HeaderOrigin carries the identity of the bucket that sends a replica.
	HeaderOrigin = "X-Hangar-Source-Bucket"
)

// versioning reports whether versioning is enabled, and returns the response header, which may hold
// bucket identities.
func (b *Bucket) versioning(ctx context.Context) (enabled bool, h http.Header, err error) {
	var got struct{ Status string }
	r := &request{method: http.MethodGet, query: subresource("versioning"), header: http.Header{HeaderIdentify: {"true"}}}
	h, err = b.read(ctx, r, "VersioningConfiguration", &got)
	return got.Status == "Enabled", h, err
}

// Identity fetches only the bucket's identity (see Abilities.Identity), with one read-only request.
func (b *Bucket) Identity(ctx context.Context) (string, error) {
	_, h, err := b.versioning(ctx)
	return h.Get(HeaderIdentity), err
}

// Clock checks that the bucket exists, and returns how far the store's clock is ahead of the local
// clock.
func (b *Bucket) Clock(ctx context.Context) (ahead time.Duration, err error) {
	out, err := b.call(ctx, &request{method: http.MethodHead})
	if s := Status(err); s == http.StatusBadRequest || s == http.StatusForbidden { // a HEAD response has no error code and does not name the region
		region := b.Region()
		if _, why := b.call(ctx, &request{method: http.MethodGet, query: subresource("location")}); b.Region() != region {
			out, err = b.call(ctx, &request{method: http.MethodHead})
		} else if why != nil {
			err = why
		}
	}
	if there, unknown := http.ParseTime(out.header.Get("Date")); unknown == nil {
		ahead = time.Until(there)
	}
	return ahead, err
}

// examineTimeout bounds the total time of Examine, except that a running probe gets probeGrace to finish.
const examineTimeout = 20 * time.Second

// Examine finds out whether the bucket has versioning and accepts replicas, and checks that the
// access key may write under the prefix. Examine leaves no objects in the bucket. If the access key
// may not read the versioning state, hadVersions is used as that state.
func (b *Bucket) Examine(ctx context.Context, prefix string, hadVersions bool) (can Abilities, err error) {
	ctx, cancel := context.WithTimeout(ctx, examineTimeout)
	defer cancel()

	b.mu.Lock()
	b.prefix = prefix
	b.mu.Unlock()
	b.encryption.forget()

	enabled, h, err := b.versioning(ctx)
	hidden := denied(err) && !asError(err).hangar // a Hangar server must reveal the bucket's identity, since the target could be the source bucket itself
	if err != nil && !hidden && !Unsupported(err) {
		return can, err
	}

	can.Versions = enabled || hidden && hadVersions
	can.Identity = h.Get(HeaderIdentity)
	can.Onward = strings.FieldsFunc(h.Get(HeaderTargets), func(r rune) bool { return r == ',' })
	if can.Replicas, err = b.probeWrite(ctx, can.Versions); err != nil {
		return can, err
	}

	b.replicas.Store(can.Replicas)
	if fromHangar(h) && can.Versions && !can.Replicas {
		return can, &Error{Message: "the target is a Hangar that does not accept replicas yet: upgrade all of its processes"}
	}

	if can.Versions && !can.Replicas { // copies are then found by listing versions
		_, err := b.Pages(Query{Prefix: prefix, Versions: true, FirstPage: 1}).Next(ctx)
		if denied(err) || Unsupported(err) {
			can.Versions, hidden = false, true
		} else if err != nil {
			return can, err
		}
	}

	b.learn(Versioning, can.Versions || !hidden)
	if can.Identity == "" {
		can.ARNs, err = b.destinations(ctx)
	}
	for _, arn := range can.ARNs {
		can.Onward = append(can.Onward, arn[strings.LastIndexByte(arn, ':')+1:])
	}
	return can, err
}

// destinations returns the ARNs of the destination buckets in the enabled replication rules. The
// result is empty if the access key may not read the rules.
func (b *Bucket) destinations(ctx context.Context) (arns []string, err error) {
	var got struct {
		Rules []struct {
			Status string
			ARN    string `xml:"Destination>Bucket"`
		} `xml:"Rule"`
	}

	if _, err := b.read(ctx, &request{method: http.MethodGet, query: subresource("replication")}, "ReplicationConfiguration", &got); General(err) {
		return nil, err
	}
	for _, r := range got.Rules {
		if r.Status == "Enabled" {
			arns = append(arns, r.ARN)
		}
	}
	return arns, nil
}
