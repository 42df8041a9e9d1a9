package content

// Fact is an element that S3 adds to the document of an error.
type Fact struct{ Name, Value string }

// Told is an error of this package that comes with facts.
type Told struct {
	Err   error
	Facts []Fact
}

func (t *Told) Error() string { return t.Err.Error() }

func (t *Told) Unwrap() error { return t.Err }

func tell(err error, facts ...Fact) error { return &Told{err, facts} }
