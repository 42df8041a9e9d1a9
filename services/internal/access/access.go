// Package access decides what an access key may do, from the mirrored control
// state. Who is let in waits for nothing: should the mirror be behind, the metadata
// nodes find out, and it is decided again by newer state: see Admission. Who would
// be refused waits until it is known that the mirror is not behind: see Decide.
package access

import (
	"cmp"
	"errors"
	"iter"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Why a request was refused. They are wrapped in a *fault.Error; test with
// errors.Is.
var (
	// ErrNoSuchKey: the key is unknown or has expired.
	ErrNoSuchKey = errors.New("no such access key")
	// ErrNoSuchBucket: nothing answers to that bucket name.
	ErrNoSuchBucket = errors.New("no such bucket")
	// ErrBucketBusy: the bucket is being deleted and takes no writes.
	ErrBucketBusy = errors.New("bucket is being deleted")
)

// Busy is what clients are told of ErrBucketBusy, with a code that makes them try
// again: an empty bucket may be filled up to the last moment, and then it stays.
const Busy = "This bucket is being deleted. Try again later."

// Need is what an operation asks of a key's permission on a bucket.
type Need uint8

// The needs.
const (
	// Known: a valid key, no bucket.
	Known Need = iota
	// Any right on the bucket: to ask whether it exists and where.
	Any
	// See: read or own, to see how the bucket is configured.
	See
	// Read content or list.
	Read
	// Write or delete content.
	Write
	// Own: delete or configure the bucket.
	Own
	// Lift what keeps objects from being deleted: owners, and whom a policy allows to.
	Lift
)

// Who asks. The zero Who is nobody: a request without a signature.
type Who struct {
	// KeyID is that of an access key, or of the one that a temporary key comes from.
	KeyID string
	// Secret is the one of that key that the signature rests on; empty: its newest.
	Secret string
	// Limit is what a temporary key may do at most, as a policy; nil for no limit.
	Limit *policy.Document
	// Until is when a temporary key ends; zero for others.
	Until time.Time
	// Child is the key that signed, if that is one which acts as another: as KeyID.
	Child Child
	// Person is set for the temporary credentials of an OpenID Connect user.
	Person PersonRef
}

// Child is an access key that acts as another one, by its id and the secret that its
// signature rests on. Its policy limits what it may do.
type Child struct{ ID, Secret string }

// standing is what a Who amounts to in one view of the control state.
type standing struct {
	key   *catalog.Key // nil for nobody
	limit *policy.Document
	// generation is that of the secret that signed: see catalog.Key.Generation.
	generation int64
	// until is when the standing expires without any change of the control state; zero for never.
	until time.Time
}

// standing checks the credentials, and all credentials that they derive from. Errors: those of
// Key; Denied.
func (w *Who) standing(v Directory, now time.Time) (s standing, err error) {
	if w.KeyID == "" {
		return s, nil
	}
	if s.key, err = Key(v, w.KeyID, now); err != nil {
		return s, err
	}
	if !w.Until.IsZero() && !now.Before(w.Until) {
		return s, WithReason(fault.Wrap(fault.NotFound, ErrNoSuchKey, "the session has ended"), "the temporary credentials have expired")
	}
	if err := w.Person.Check(v, now); err != nil {
		return s, err
	}

	s.limit, s.until = w.Limit, w.Until
	signer := s.key
	secret := cmp.Or(w.Secret, s.key.Secret)
	if w.Child.ID != "" {
		if signer, err = Key(v, w.Child.ID, now); err != nil {
			return s, err
		}
		if signer.Parent != w.KeyID {
			return s, fault.New(fault.Denied, "the parent of the key has changed")
		}
		s.limit, secret, s.until = signer.Policy, w.Child.Secret, s.key.ValidSecrets(now)[0].Until
	}

	for _, valid := range signer.ValidSecrets(now) {
		if valid.Text == secret {
			s.generation, s.until = valid.Generation, catalog.Earlier(s.until, valid.Until)
			return s, nil
		}
	}
	return s, fault.New(fault.Denied, "the secret of the key has changed")
}

// Act is one thing that a request does with a bucket, or with something in it.
type Act struct {
	// Need is the permission by which a key may, without any policy.
	Need Need
	// Action, Key and Facts are what policies judge: see policy.Request.
	Action, Key string
	Facts       func(key string) []string
	// Resource, if not nil, takes the place of Facts.
	Resource Resource
	// MinIOAction is that of policy.Request.
	MinIOAction string
}

// Ask is what a request wants of a bucket. Need, Action, Key, Facts, Resource and MinIOAction are
// its first act.
type Ask struct {
	// Bucket is the name that the request has for it.
	Bucket      string
	Need        Need
	Action, Key string
	Facts       func(key string) []string
	Resource    Resource
	MinIOAction string
	// Also are the further acts that the request consists of. Each is judged as if nothing
	// else were asked for.
	Also []Act
	// Each says that the operation asks for every object by itself, which a policy may
	// allow for some only.
	Each bool
	// Site says that it is a visitor of a site who asks: what is in one is for everybody,
	// unless a policy denies it.
	Site bool
	// Listed says that the object's own list will be asked, if lists count in the
	// bucket and no policy denies it.
	Listed bool

	// seen is what was found out about conditions for the same request.
	seen *policy.Seen
	// These fields make the Ask stand for a set of requests: see policy.Request.
	bound                     policy.Bound
	keyIsPrefix, wholeSubtree bool
	// allowedBy, if not nil, collects the rules that allow the request.
	allowedBy *[]Rule
}

// Directory is the part of the control state that decisions rest on; a
// *control.View is one. Safe for concurrent use.
type Directory interface {
	// AsOf is the revision that it shows, and that of the last change in what the
	// other methods answer; 0 for a directory without revisions.
	AsOf() (revision, changed catalog.Revision)
	Key(id string) *catalog.Key
	Resolve(k *catalog.Key, name string) *catalog.Bucket
	BucketsOf(keyID, after string) iter.Seq[control.Named]
	GlobalAliases(id object.BucketID) []string
}

// Key finds the valid access key called id.
func Key(v Directory, id string, now time.Time) (*catalog.Key, error) {
	k := lookup(v, id)
	if k == nil || k.Expired(now) {
		return nil, WithReason(fault.Wrap(fault.NotFound, ErrNoSuchKey, "access key %q", id), unusableKey(id, k))
	}
	if k.HolderLostAccess(v.Key, now) {
		return nil, WithReason(fault.Wrap(fault.NotFound, ErrNoSuchKey, "access key %q", id), "the access key "+id+" ended with the access of the person who created it")
	}
	return k, nil
}

// Bucket finds the bucket that somebody asks about, and checks that they may. k is
// their key, nil for nobody. A bucket that does not exist is told apart from one that
// they may not use, as S3 does.
func Bucket(v Directory, k *catalog.Key, limit *policy.Document, ask *Ask) (*catalog.Bucket, error) {
	b := v.Resolve(k, ask.Bucket)
	if b == nil && !hidesMissing(k, limit, ask) {
		return nil, fault.Wrap(fault.NotFound, ErrNoSuchBucket, "bucket %q", ask.Bucket)
	}
	if b == nil {
		return nil, WithReason(errDenied, "the bucket does not exist, and the key's policy does not allow the request")
	}
	if why := decide(v, b, k, limit, ask); why.refused() {
		return nil, why.asError(k)
	}
	if ask.Need == Write && b.State != catalog.BucketActive {
		return nil, fault.Wrap(fault.Conflict, ErrBucketBusy, "bucket %q", ask.Bucket)
	}
	return b, nil
}

// namesOf are the names that the policies of a key may have for a bucket: all that lead
// the key there, for what is denied by one name must not be had by another.
func namesOf(v Directory, b *catalog.Bucket, k *catalog.Key, limit *policy.Document, asked string) []string {
	if k == nil || k.Policy == nil && limit == nil {
		return nil
	}
	return Names(v, b, k, asked)
}

// Names are those by which k, which may be nil, gets to a bucket.
func Names(v Directory, b *catalog.Bucket, k *catalog.Key, asked string) []string {
	names := append(v.GlobalAliases(b.ID), b.ID.String(), b.ID.Long())
	if k != nil {
		for name, id := range k.Aliases {
			if id == b.ID {
				names = append(names, name)
			}
		}
		slices.Sort(names)
	}
	if !slices.Contains(names, asked) { // an id that is written otherwise
		names = append(names, asked)
	}
	return names
}

// permissionFor is what an access control list of a bucket must give for an act, empty if
// none can. Who may make an object may say who reads it.
func permissionFor(ask *Ask, act *Act) setting.Permission {
	switch act.Action {
	case "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload":
		return setting.ToWrite
	case "s3:PutObjectAcl":
		if ask.Action == "s3:PutObject" {
			return setting.ToWrite
		}
	case "s3:HeadBucket", "s3:ListBucket", "s3:ListBucketVersions", "s3:ListBucketMultipartUploads":
		return setting.ToRead
	}
	return ""
}

// listsCount reports whether access control lists can let somebody in.
func listsCount(b *catalog.Bucket) bool {
	block := b.PublicAccessBlock
	return b.Ownership.HasACLs() && (block == nil || !block.IgnorePublicAcls && !block.RestrictPublicBuckets)
}

func allows(p catalog.Permission, need Need) bool {
	switch need {
	case Known:
		return true
	case Any:
		return p.Read || p.Write || p.Owner
	case See:
		return p.Read || p.Owner
	case Read:
		return p.Read
	case Write:
		return p.Write
	case Own, Lift:
		return p.Owner
	}
	return false
}
