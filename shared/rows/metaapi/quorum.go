package metaapi

import "context"

type quorumKey struct{}

// WithQuorum returns a context in which Get asks a quorum, also in a cluster whose reads take the
// first answer. It is for readers that would lose a write for good by missing it once.
func WithQuorum(ctx context.Context) context.Context {
	return context.WithValue(ctx, quorumKey{}, true)
}

// NeedsQuorum reports whether ctx comes from WithQuorum.
func NeedsQuorum(ctx context.Context) bool { return ctx.Value(quorumKey{}) != nil }
