package badgerkv

import (
	"errors"
	"log/slog"
)

// errUnreadable is the cause of a read that has met corruption which the store has yet to record.
var errUnreadable = errors.New("the tables are being checked")

// RestartAfterCorruption calls run, which opens a store, closes ready, and closes the store before it
// returns. If run fails on a corrupt table before it is ready, it is called once more: the store then
// opens with the loss recorded, as its user expects at a start.
func RestartAfterCorruption(log *slog.Logger, ready <-chan struct{}, run func() error) error {
	err := run()
	select {
	case <-ready:
		return err
	default:
	}
	if !errors.Is(err, errUnreadable) {
		return err
	}

	log.Warn("starting again after reading a corrupt table", "error", err)
	return run()
}
