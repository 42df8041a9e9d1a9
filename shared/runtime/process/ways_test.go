package process

import (
	"testing"

	"hangar.example/hangar.git/shared/wire/rpc"
)

func TestStorageNodesReportFewTransportsButTheirFallbacks(t *testing.T) {
	all := append(make([]rpc.Way, 100), rpc.Way{Why: "timeout"})
	if got := reportedWays("gateway", all); len(got) != len(all) {
		t.Errorf("a gateway reports %d transports, want all %d", len(got), len(all))
	}
	if got := reportedWays("blocks", all); len(got) != maxStorageWays || got[0].Why == "" {
		t.Errorf("a block node reports %v, want %d with the fallback first", got, maxStorageWays)
	}
}
