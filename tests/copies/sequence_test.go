package copies

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hangar.example/hangar.git/tests/harness"
)

// step is an operation and its number. The first step of a sequence is "buckets", which chooses
// the versioning of the three buckets.
type step struct {
	name string
	n    int
}

type sequence []step

func (s sequence) String() string {
	var steps []string
	for _, st := range s {
		steps = append(steps, st.name+" "+strconv.Itoa(st.n))
	}
	return strings.Join(steps, ", ")
}

func parse(t *testing.T, text string) (s sequence) {
	t.Helper()
	for part := range strings.SplitSeq(text, ",") {
		var st step
		if _, err := fmt.Sscan(part, &st.name, &st.n); err != nil {
			t.Fatalf("%q: %v", part, err)
		}
		s = append(s, st)
	}
	return s
}

// setups lists the combinations of versioning states for the three buckets. A bucket that receives
// locked versions needs Object Lock.
var setups = [][3]kind{
	{unversioned, unversioned, unversioned}, {unversioned, versioned, versioned}, {versioned, unversioned, versioned},
	{versioned, versioned, versioned}, {locked, locked, locked}, {versioned, versioned, unversioned},
}

const stepsPerSequence = 24

func draw(seed uint64) sequence {
	random := rand.New(rand.NewPCG(seed, 0))
	var names []string
	for _, op := range operations {
		names = append(names, slices.Repeat([]string{op.name}, op.weight)...)
	}

	s := sequence{{"buckets", random.IntN(len(setups))}}
	// Most operations need an object, a replication target or a backup, so the steps that create them
	// come early.
	early := map[int][]string{0: {"put"}, 1: {"put"}, 2: {"mark"}, 3: {"replicate", "replicate", "two-way", "chain", "put"}, 7: {"backup"}}
	for i := range stepsPerSequence {
		from := names
		if early[i] != nil {
			from = early[i]
		}
		s = append(s, step{from[random.IntN(len(from))], random.IntN(48)})
	}
	return s
}

// run executes a sequence and returns its first failure. Every run ends by restoring the backup
// into a new store and fetching any newer versions from the replication target.
func (s sequence) run(t *testing.T) error {
	return inLab(t, func(l *lab) {
		w := &world{lab: l, kinds: setups[s[0].n]}
		for _, st := range slices.Concat(s[1:], sequence{{"new-store", 0}, {"fetch", 0}}) {
			i := slices.IndexFunc(operations, func(op operation) bool { return op.name == st.name })
			if i < 0 {
				t.Fatalf("there is no operation %q", st.name)
			}
			if operations[i].quiet {
				w.check()
			}

			w.checked = false
			if slices.Contains(rewritesHistory, st.name) {
				w.moments = nil
			}
			if err := attempt(func() { operations[i].run(w, st.n) }); err != nil {
				failf("%w\n(in %s %d)", err, st.name, st.n)
			}
		}
		w.check()
	})
}

// shrink minimizes a failing sequence by removing runs of consecutive steps. Each pass halves the
// length of the removed runs.
func shrink(s sequence, fails func(sequence) bool) sequence {
	for length := (len(s) + 1) / 2; length > 0; length /= 2 {
		for end := len(s); end > 1; end -= length {
			if shorter := slices.Delete(slices.Clone(s), max(end-length, 1), end); fails(shorter) {
				s = shorter
			}
		}
	}
	return s
}

// symptom returns the part of a failure's message before the first colon.
func symptom(err error) string {
	word, _, _ := strings.Cut(err.Error(), ":")
	return word
}

func (s sequence) test(t *testing.T) {
	err := s.run(t)
	if err == nil {
		return
	}

	t.Errorf("%v\nHANGAR_TEST_SEQUENCE=%q", err, s)
	if os.Getenv("HANGAR_TEST_SHRINK") == "off" {
		return
	}

	last := err
	short := shrink(s, func(shorter sequence) bool {
		again := shorter.run(t)
		same := again != nil && symptom(again) == symptom(err)
		if same {
			last = again
		}
		return same
	})
	t.Errorf("shrunk: %v\nHANGAR_TEST_SEQUENCE=%q", last, short)
}

func TestSequences(t *testing.T) {
	t.Parallel()
	if text := os.Getenv("HANGAR_TEST_SEQUENCE"); text != "" {
		parse(t, text).test(t)
		return
	}

	first, last := uint64(1), harness.Size[uint64](2, 500)
	if text := os.Getenv("HANGAR_TEST_SEEDS"); text != "" {
		if _, err := fmt.Sscanf(text, "%d-%d", &first, &last); err != nil {
			t.Fatalf("HANGAR_TEST_SEEDS is written like 1-500: %v", err)
		}
	}

	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			draw(seed).test(t)
		})
	}
}

// failedOnce holds sequences that have found a bug, as regression tests.
var failedOnce = map[string]string{
	"restored version shares its content":  "buckets 4, put 3, backup 0, delete 0, restore 1, lock 0, put 0, delete-version 2",
	"restore rolls a target back":          "buckets 2, put 0, replicate 0, backup 0, put 0, put 1",
	"a later backup hides the newer data":  "buckets 0, put 1, replicate 2, backup 0, put 0, new-store 0, backup 0, restore 0, backup 0",
	"a copy from before versioning":        "buckets 1, put 0, backup 0, replicate 0, versioning 0, delete-version 0, restore 1",
	"encryption during the first copy":     "buckets 1, bulk 0, replicate 7, encrypt 0, compare 0",
	"an encrypted source and plain copies": "buckets 2, replicate 41, encrypt 47, put 22, two-way 9, import 16",
	"a deletion outlasts an older backup":  "buckets 5, two-way 30, backup 30, put 20, replicate 20, delete-version 16",
	"a deletion outlasts a restore":        "buckets 5, two-way 30, put 20, replicate 20, delete-version 16, backup 30",
	"import of new metadata":               "buckets 1, put 44, import 4, copy 11, import 35",
	"only the target has new metadata":     "buckets 1, put 35, replicate 19, put 4, backup 37, versioning 3, delete-version 25, copy 35",
	"a null replica beside a plain copy":   "buckets 1, put 41, chain 36, versioning 7, tag 18, versioning 37, put 11",
	"two null versions in one second":      "buckets 3, replicate 0, backup 26, put 23, versioning 46, put 33, backup 26, put 33",
}

func TestSequencesThatFailed(t *testing.T) {
	t.Parallel()
	for name, text := range failedOnce {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if err := parse(t, text).run(t); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestRewindAndClone(t *testing.T) {
	t.Parallel()
	const steps = "buckets 3, put 3, multipart 4, replicate 0, mark 0, put 0, delete 1, put 5, clone 1, rewind 0, encrypt 0, rewind 1, rewind 0, clone 0, " +
		"delete-version 7, gc 0, backup 0"
	if err := parse(t, steps).run(t); err != nil {
		t.Error(err)
	}
}

func TestShrinkKeepsOnlyTheStepsThatMatter(t *testing.T) {
	t.Parallel()
	long := parse(t, "buckets 1, put 1, tag 2, backup 3, put 4, kill 5, gc 6, restore 7, put 8")
	got := shrink(long, func(s sequence) bool {
		return slices.Contains(s, step{"backup", 3}) && slices.Contains(s, step{"restore", 7})
	})
	if want := "buckets 1, backup 3, restore 7"; got.String() != want {
		t.Errorf("shrunk to %q, want %q", got, want)
	}
}
