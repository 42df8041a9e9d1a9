package control

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// ErrOutdated is the cause of the refusal of a change whose Base is outdated.
var ErrOutdated = errors.New("nothing was changed")

// maxOwnWrites bounds the text of a Base. Forgetting a write can only cause a refusal.
const maxOwnWrites = 64

// editedRecords names the records that people edit, by their key or its first part. The others, such
// as the layout in force and leases, are also written by background work, and have their own checks.
var editedRecords = map[string]string{
	keyCluster: "the cluster's settings", keyStaged: "the staged layout", keyLines: "the bandwidth limits",
	keyPeopleSettings: "the settings for people", prefixPersonName: "the owner of the name",
	prefixKey: "the access key", prefixBkt: "the bucket", prefixName: "the alias",
	prefixTok: "the admin token", prefixPol: "the policy", prefixGroup: "the group",
}

// editedSubject returns the name of a record for messages, or "" if people do not edit it.
func editedSubject(key string) string {
	for part, subject := range editedRecords {
		if key == part || strings.HasSuffix(part, ".") && strings.HasPrefix(key, part) {
			return subject
		}
	}
	return ""
}

// Base is the control state that a client knows: all records up to a revision, and the client's own
// later writes. It belongs to one request, and is safe for concurrent use.
type Base struct {
	mu       sync.Mutex // guards the fields below
	revision catalog.Revision
	own      []catalog.Revision
	// required is true until the request's first write.
	required bool
}

// NewBase returns the Base of a request without a precondition.
func NewBase(revision catalog.Revision) *Base { return &Base{revision: revision} }

// RequireBase parses the result of Base.String as the precondition of a request. Errors: Invalid.
func RequireBase(text string) (*Base, error) {
	var all []catalog.Revision
	for part := range strings.SplitSeq(text, ",") {
		revision, err := strconv.ParseUint(part, 10, 64)
		if err != nil || len(all) > maxOwnWrites {
			return nil, fault.New(fault.Invalid, "%.100q is not the revision of an earlier response", text)
		}
		all = append(all, revision)
	}
	return &Base{revision: all[0], own: all[1:], required: true}, nil
}

// String returns the revision and those of the client's own writes, separated by commas.
func (b *Base) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	parts := []string{strconv.FormatUint(b.revision, 10)}
	for _, revision := range b.own {
		parts = append(parts, strconv.FormatUint(revision, 10))
	}
	return strings.Join(parts, ",")
}

type baseKey struct{}

// WithBase returns a context in which a Store adds its writes to b. If b is a precondition, the Store
// refuses to replace a record that b does not include, with the kind Precondition and ErrOutdated.
//
// Only the first write is checked. It decides an operation on several records, and the others, such
// as the removal of a deleted key's permissions, must follow. So a refused request has changed nothing.
func WithBase(ctx context.Context, b *Base) context.Context {
	return context.WithValue(ctx, baseKey{}, b)
}

// checkBase checks the context's precondition against the revision at which a record was read. The
// write that follows is a compare-and-set on that revision, so no other change can come between.
func checkBase(ctx context.Context, key string, revision catalog.Revision) error {
	b, _ := ctx.Value(baseKey{}).(*Base)
	if b == nil || editedSubject(key) == "" {
		return nil
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.required || revision <= b.revision || slices.Contains(b.own, revision) {
		return nil
	}
	return fault.Wrap(fault.Precondition, ErrOutdated, "%s changed in the meantime. Check the current state, then repeat the change", editedSubject(key))
}

// extendBase adds a successful write to the context's Base, if any.
func extendBase(ctx context.Context, key string, revision catalog.Revision) {
	b, _ := ctx.Value(baseKey{}).(*Base)
	if b == nil || editedSubject(key) == "" {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.required = false
	b.own = append(b.own, revision)
	if len(b.own) > maxOwnWrites {
		b.own = b.own[1:]
	}
}
