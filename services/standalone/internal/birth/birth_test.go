package birth

import (
	"context"
	"errors"
	"testing"
)

// TestPollReportsTheCause: after a timeout, Poll returns the step's last error instead of the context's
// error.
func TestPollReportsTheCause(t *testing.T) {
	why := errors.New("no node yet")
	ctx, cancel := context.WithCancel(t.Context())
	tries := 0
	err := Poll(ctx, func() error {
		tries++
		if tries == 1 {
			return why
		}
		cancel() // like a call that runs until the deadline
		return ctx.Err()
	})
	if !errors.Is(err, why) {
		t.Errorf("it ended with %v", err)
	}
}
