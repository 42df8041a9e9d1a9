package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

func TestOneWriterWinsWithoutHardLinks(t *testing.T) {
	path, winners := filepath.Join(t.TempDir(), "id"), make(chan byte, 8)
	var writers sync.WaitGroup
	for i := range byte(cap(winners)) {
		writers.Go(func() {
			if err := write(path, []byte{i}, renameLocked); err == nil {
				winners <- i
			} else if !errors.Is(err, fs.ErrExist) {
				t.Error(err)
			}
		})
	}
	writers.Wait()
	if len(winners) != 1 {
		t.Fatalf("%d writers created the file", len(winners))
	}

	if err := copyNew(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path + ".1"); err != nil || len(got) != 1 || got[0] != <-winners {
		t.Errorf("the copy is not the winner's content: %v, %v", got, err)
	}
	if err := copyNew(path, path+".1"); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a second copy: %v", err)
	}
}
