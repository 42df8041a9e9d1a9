package rollback

// IncompleteError marks an error about rows that are readable but lack acknowledged changes.
type IncompleteError struct{ Err error }

// Error returns the message of the marked error.
func (e IncompleteError) Error() string { return e.Err.Error() }

// Unwrap returns the marked error.
func (e IncompleteError) Unwrap() error { return e.Err }
