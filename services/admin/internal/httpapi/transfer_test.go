package httpapi

import (
	"strconv"
	"testing"
)

func TestTransfersAreBounded(t *testing.T) {
	var all transfers
	var releases []func()
	for i := range maxTransfers {
		key := strconv.Itoa(i / maxTransfersPerKey)
		release, err := all.acquire(key)
		if err != nil {
			t.Fatalf("transfer %d: %v", i, err)
		}
		releases = append(releases, release)
		if (i+1)%maxTransfersPerKey == 0 {
			if _, err := all.acquire(key); err == nil {
				t.Fatalf("key %s exceeds its share", key)
			}
		}
	}

	if _, err := all.acquire("another"); err == nil {
		t.Error("the total is exceeded")
	}
	for _, release := range releases {
		release()
	}

	if all.total != 0 || len(all.byKey) != 0 {
		t.Errorf("%d transfers of %v remain", all.total, all.byKey)
	}
}
