package ops

import (
	"context"
	"time"
)

// ConfirmedTime returns the time by which data may be deleted. Errors: those of Clock.Confirm.
func (o *Cluster) ConfirmedTime(ctx context.Context) (time.Time, error) {
	if o.Clock == nil {
		return o.Now(), nil
	}
	return o.Clock.Confirm(ctx)
}

// DataTime returns the time with which stored data is dated. See Clock.Now.
func (o *Cluster) DataTime() time.Time {
	if o.Clock == nil {
		return o.Now()
	}
	return o.Clock.Now()
}
