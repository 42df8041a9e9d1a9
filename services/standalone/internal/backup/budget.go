package backup

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/quantity"
	"hangar.example/hangar.git/shared/wire/remote"
)

const (
	// verifyBatch is the number of files after which the progress of a verification is saved.
	verifyBatch = 1024
	// maxVerifiedFiles limits the file names that one run holds in memory.
	maxVerifiedFiles = 1 << 20
	// minCycle is the least time between two reads of a file under a Budget in bytes.
	minCycle = 31 * day
)

// Budget limits the data that a daily run reads back: a percentage of the files, or a number of bytes.
// The zero value reads nothing.
type Budget struct {
	Percent float64
	Bytes   int64
}

// ParseBudget parses a text such as 2% or 500MB.
func ParseBudget(text string) (b Budget, err error) {
	if number, ok := strings.CutSuffix(text, "%"); ok {
		b.Percent, err = strconv.ParseFloat(strings.TrimSpace(number), 64)
	} else if text != "0" {
		b.Bytes, err = quantity.Bytes(text)
	}

	const minBytes = 1000 // a smaller number has lost its unit
	validPercent := b.Percent == 0 || b.Percent >= 0.01 && b.Percent <= 100
	if err != nil || !validPercent || b.Bytes > 0 && b.Bytes < minBytes {
		return Budget{}, fmt.Errorf("%q is not a percentage such as 2%%, a size such as 500MB, or 0", text)
	}
	return b, nil
}

// cycle returns the least time between two reads of a file. Each run reads at least one file, so a
// small repository would otherwise exceed its budget.
func (b Budget) cycle() time.Duration {
	if b.Percent == 0 {
		return minCycle
	}
	return time.Duration(100/b.Percent*float64(day)) - day/2 // runs are not exactly a day apart
}

// verification is the content of verifiedFile. A cycle reads all files in the order of fileID.rank.
type verification struct {
	// Next is the lowest rank that the cycle has not read, or 0 between cycles.
	Next  uint64    `json:"next,string"`
	Began time.Time `json:"began,omitzero"`
	// Completed is the end of the last whole cycle.
	Completed time.Time `json:"completed,omitzero"`
}

func (t *backupRun) loadVerification(ctx context.Context) error {
	saved, err := readOne[verification](ctx, t.repository, verifiedFile)
	if err == nil {
		t.verified = *saved
	} else if !isDamage(err) {
		return err
	}
	return nil
}

// beginsCycle reports whether a new cycle of verification is due.
func (t *backupRun) beginsCycle() bool {
	budget := t.options.Budget
	return budget != Budget{} && t.verified.Next == 0 && t.now().Sub(t.verified.Began).Abs() >= budget.cycle()
}

// verifyWithinBudget continues the cycle of verification. A provider's download cap only pauses it.
func (t *backupRun) verifyWithinBudget(ctx context.Context) error {
	if t.beginsCycle() {
		t.verified.Began = t.now().UTC()
	} else if t.verified.Next == 0 {
		return nil
	}

	names, last, err := t.nextToVerify(ctx)
	if err != nil {
		return err
	}

	finished, err := t.verifyInOrder(ctx, names)
	if finished && last {
		t.verified.Next = 0
		t.verified.Completed = t.now().UTC()
	} else if t.verified.Next == 0 {
		t.verified.Next = 1 // the cycle has begun, although no file could be read
	}
	if remote.Capped(err) {
		t.log.Record(verifyPaused, failure("lower HANGAR_BACKUP_VERIFY, or raise the cap", err))
		err = nil
	}
	return cmp.Or(err, t.saveVerification(ctx))
}

// nextToVerify returns the next files of the cycle in order, and whether they are its last ones.
func (t *backupRun) nextToVerify(ctx context.Context) (names []string, last bool, err error) {
	ranks := t.files.ranks()
	count := maxVerifiedFiles
	if percent := t.options.Budget.Percent; percent > 0 {
		count = min(count, int(math.Ceil(percent/100*float64(len(ranks)))))
	}

	first, _ := slices.BinarySearch(ranks, t.verified.Next)
	end := min(first+count, len(ranks))
	names = make([]string, end-first)
	err = t.listData(ctx, func(name string) {
		if i, found := slices.BinarySearch(ranks[first:end], idOf(name).rank()); found {
			names[i] = name
		}
	})
	return slices.DeleteFunc(names, func(name string) bool { return name == "" }), end == len(ranks), err
}

// verifyInOrder reads files until the budget's bytes are spent, and reports whether it has read all.
func (t *backupRun) verifyInOrder(ctx context.Context, names []string) (finished bool, err error) {
	before := t.verifiedBytes.Load()
	for unsaved := 0; len(names) > 0; {
		left := cmp.Or(t.options.Budget.Bytes, math.MaxInt64) - (t.verifiedBytes.Load() - before)
		if left <= 0 {
			return false, nil
		}

		batch := names[:min(1+left/maxFileBytes, parallelBlocks, int64(len(names)))]
		if err := forEach(ctx, parallelBlocks, batch, t.verifyFile); err != nil {
			return false, err
		}
		names = names[len(batch):]
		t.verified.Next = idOf(batch[len(batch)-1]).rank() + 1

		unsaved += len(batch)
		if unsaved >= verifyBatch {
			unsaved = 0
			if err := t.saveVerification(ctx); err != nil {
				return false, err
			}
		}
	}
	return true, nil
}

// saveVerification stores the damage before the progress, so that a crash cannot hide a damaged file.
func (t *backupRun) saveVerification(ctx context.Context) error {
	if err := t.saveDamage(ctx); err != nil {
		return err
	}
	return t.ifPermitted("replacing "+verifiedFile, writeLines(ctx, t.session, verifiedFile, t.verified))
}
