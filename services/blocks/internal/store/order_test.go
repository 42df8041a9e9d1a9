package store

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/fileorder"
)

func TestFilesReferOnlyToEarlierFiles(t *testing.T) {
	for dir, order := range map[string]string{
		"storage":     "options counters storage clock claim",
		"bookkeeping": "inventory walk epoch partitions resyncqueue",
		"indexing":    "redo replay",
		"requests":    "pieces reader intact inflow writer batch duplicates staging peer scrubpass",
		"gc":          "activity suspects unexplained held collect sweeppass sweep",
		"compaction":  "mover compact spread",
		"rebuild":     "audit search recovery",
		".":           "store node missing lostdisk directories run open",
	} {
		fileorder.Check(t, dir, strings.Fields(order))
	}
}
