package clustercmd

import (
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestProgressOfWorkers(t *testing.T) {
	percent, phase, queue := "50 %", "looking\x1b", int64(1200)
	busy := map[workerID]adminv2.WorkerInfo{
		{"b0123456789abcdef0", 1}: {Name: "Scrub", Progress: &percent},
		{"a0123456789abcdef0", 2}: {Name: "Repair of tables", Progress: &phase, QueueLength: &queue},
		{"c0123456789abcdef0", 3}: {Name: "not ours"},
	}
	got := progressOf(map[workerID]bool{{"b0123456789abcdef0", 1}: true, {"a0123456789abcdef0", 2}: true}, busy)
	want := "[###############---------------] node b0123456789abcde: Scrub, 50 %\nnode a0123456789abcde: Repair of tables, looking\\x1b, 1,200\n"
	if got != want {
		t.Errorf("got\n%q\nwant\n%q", got, want)
	}
}
