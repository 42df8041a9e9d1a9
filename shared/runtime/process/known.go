package process

import (
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// RestoreAdvice tells an operator how to restore a lost control state.
const RestoreAdvice = "restore the newest " + ControlCopy + " that any process has in its data directory with `hangar control restore COPY...` (docs/reference/recovery.md)"

// known returns the cluster id and the highest control state revision that the mirror has seen.
func known(m *control.Mirror) *nodeapi.Known {
	var k nodeapi.Known
	k.Cluster, k.Revision = m.Known()
	return &k
}
