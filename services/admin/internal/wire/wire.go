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
