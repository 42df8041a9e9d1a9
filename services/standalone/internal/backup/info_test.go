package backup

import (
	"context"
	"slices"
)

func initialize(ctx context.Context, p Repository) error {
	s := newSession(p)
	return s.exclusively(ctx, true, func() error { return s.requireFormat(ctx, formatCurrent) })
}

func listNames(ctx context.Context, p Repository, folder string) (names []string, err error) {
	err = p.List(ctx, folder, func(f File) { names = append(names, f.Name) })
	slices.Sort(names)
	return names, err
}
