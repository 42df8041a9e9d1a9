package kv

// Replayable runs a part of an update. The part returns true if the caller has logged its changes
// durably elsewhere, and repeats them after a crash.
func (t *Tx) Replayable(part func() (logged bool, err error)) error {
	before := len(t.own)
	logged, err := part()
	if logged {
		t.ownLogged += len(t.own) - before
	}
	return err
}

// Replayable reports whether all changes of the batch are logged elsewhere: see Tx.Replayable. A
// store need not sync such a batch until it commits one that is not replayable.
func (b *Batch) Replayable() bool { return b.replayable }
