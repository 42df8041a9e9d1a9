// Package wire writes the domain in the JSON bodies of the Admin API, which package adminv2
// declares. It is pure: package httpapi decides what a request means and what is done.
package wire

// NonNil makes an empty list of a missing one: clients expect [], not null.
func NonNil[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}

// NilIfZero returns a pointer to v, or nil for the zero value.
func NilIfZero[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}
