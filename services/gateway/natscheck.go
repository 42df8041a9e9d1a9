package gateway

import (
	"context"
	"errors"
	"fmt"

	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// probeRow is never written.
var probeRow = metaapi.RowKey{Table: metaapi.Logs, Bucket: metaapi.LogBucket("health"), Key: "probe"}

// natsCheck returns the health check "nats". Without NATS, a gateway serves objects as long as it has
// direct connections and has missed no change of permissions. A read on a client's terms shows both.
func (g *Gateway) natsCheck(connected func() bool) telemetry.Check {
	return func(ctx context.Context) error {
		if connected() {
			return nil
		}

		rows := metaapi.Scope{Admission: viewAdmission{g.deps.View()}}.Bind(g.deps.Rows)
		if _, err := rows.Get(ctx, probeRow); err != nil {
			return fmt.Errorf("not connected to NATS, and cannot read metadata without it: %w", err)
		}
		return nil
	}
}

// viewAdmission holds until the metadata nodes demand a newer control state than the view.
type viewAdmission struct{ view *control.View }

// Current implements metaapi.Admission.
func (a viewAdmission) Current(_ context.Context, atLeast uint64) (uint64, error) {
	revision, _ := a.view.AsOf()
	if revision < atLeast {
		return 0, errors.New("this gateway has missed a change of permissions")
	}
	return revision, nil
}
