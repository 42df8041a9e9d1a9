package backup_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/backup"
)

// billed counts the traffic of a repository.
type billed struct {
	backup.Repository
	uploaded, downloaded, dataReads atomic.Int64
	// full refuses new blocks.
	full bool
	// onSummary, unless nil, is called before a summary is read.
	onSummary func()
}

func (b *billed) Read(ctx context.Context, name string) ([]byte, error) {
	if b.onSummary != nil && strings.HasPrefix(name, "summaries/") {
		b.onSummary()
	}

	data, err := b.Repository.Read(ctx, name)
	b.downloaded.Add(int64(len(data)))
	if strings.HasPrefix(name, "blocks/") || strings.HasPrefix(name, "rows/") {
		b.dataReads.Add(1)
	}
	return data, err
}

func (b *billed) Write(ctx context.Context, name string, data []byte) error {
	if b.full && strings.HasPrefix(name, "blocks/") {
		return errFull
	}
	b.uploaded.Add(int64(len(data)))
	return b.Repository.Write(ctx, name, data)
}

func noise(size int) string {
	b := make([]byte, size)
	_, _ = rand.Read(b) // never fails
	return string(b)
}

// addRandom stores objects with random names and content in the bucket "cache", and in m.
func (s *server) addRandom(t *testing.T, m model, count, size int) {
	var puts sync.WaitGroup
	for i := range count {
		name := "cache/" + rand.Text()
		content := noise(size)
		m[name] = content
		puts.Go(func() { s.s3(t, "PUT", name, content) })
		if i%16 == 15 {
			puts.Wait()
		}
	}
	puts.Wait()
}

// anyNames returns random names of a model.
func (m model) anyNames(count int) []string { return slices.Collect(maps.Keys(m))[:count] }

// expectExactly restores a backup into a new server, whose bucket "cache" must then equal m.
func expectExactly(t *testing.T, p backup.Repository, number int, m model) {
	t.Helper()
	s := start(t)
	restored := require.Value(backup.Restore(t.Context(), p, s.Store, backup.RestoreOptions{Number: number}))(t)
	require.NoError(t, restored.Ledger.Err())
	s.expect(t, m)
	if want := int64(len(m)); restored.Objects != want || restored.Backup.Objects != want {
		t.Errorf("backup %d counts %d objects and restores %d, want %d", number, restored.Backup.Objects, restored.Objects, want)
	}
}

func TestGrowthFollowsTheChange(t *testing.T) {
	t.Parallel()
	const size, perKind, constant = 8 << 10, 3, 32 << 10
	ctx := t.Context()
	m := model{"cache/first": "first"}
	s := startWith(t, m)
	s.addRandom(t, m, 200, size)
	p := &billed{Repository: s.firstBackup(t)}

	var third model
	for number := 2; number <= 6; number++ {
		for i, name := range m.anyNames(2 * perKind) {
			if i < perKind {
				delete(m, name)
				s.s3(t, "DELETE", name, "")
			} else {
				m[name] = noise(size)
				s.s3(t, "PUT", name, m[name])
			}
		}
		s.addRandom(t, m, perKind, size)
		if number == 3 {
			third = maps.Clone(m)
			require.NoError(t, p.Remove(ctx, "checkpoint.zst")) // as after an interrupted run
		}

		require.NoError(t, take(ctx, s.Store, p, backup.Options{}))
		if got, limit := p.uploaded.Swap(0), int64(3*2*perKind*size+constant); got > limit {
			t.Errorf("backup %d uploads %d bytes, want at most %d", number, got, limit)
		}
	}
	expectExactly(t, p.Repository, 3, third)

	require.NoError(t, take(ctx, s.Store, p, nightly))
	if got := p.dataReads.Load(); got != 0 {
		t.Errorf("backups and pruning have downloaded %d data files, want none", got)
	}

	// Earlier releases wrote no summaries.
	require.NoError(t, os.RemoveAll(filepath.Join(p.String(), "summaries")))
	p.uploaded.Store(0)
	require.NoError(t, take(ctx, s.Store, p, nightly))
	if got := p.uploaded.Load(); got > constant {
		t.Errorf("a backup without summaries uploads %d bytes, want at most %d", got, constant)
	}
	expectExactly(t, p, 0, m)
}

func TestWriteDuringABackupCopiesNoOtherRows(t *testing.T) {
	t.Parallel()
	m := model{"cache/first": "first"}
	s := startWith(t, m)
	s.addRandom(t, m, 40, 8<<10)
	p := &billed{Repository: s.firstBackup(t)}

	// Without a checkpoint, summaries are read between the two listings.
	require.NoError(t, p.Remove(t.Context(), "checkpoint.zst"))
	p.onSummary = sync.OnceFunc(func() { s.addRandom(t, m, 1, 100) })
	require.NoError(t, take(t.Context(), s.Store, p, backup.Options{}))
	if got, limit := p.uploaded.Load(), int64(32<<10); got > limit || len(m) != 42 {
		t.Errorf("a backup of %d objects uploads %d bytes, want 42 and at most %d", len(m), got, limit)
	}
	expectExactly(t, p, 0, m)
}

func TestSkippedRowsArePrunedAndCompacted(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	m := model{}
	s := startWith(t, model{"cache/M": large("deleted")})
	s.addRandom(t, m, 40, 8<<10)
	p := s.firstBackup(t)
	original := files(t, p, "rows")

	s.s3(t, "DELETE", "cache/M", "")
	for _, name := range m.anyNames(38) {
		delete(m, name)
		s.s3(t, "DELETE", name, "")
	}
	for _, want := range []int{1, 1, 0} { // the newest three backups stay
		require.NoError(t, take(ctx, s.Store, p, nightly))
		require.NoError(t, verify(ctx, p))
		if got := len(files(t, p, "blocks")); got != want {
			t.Fatalf("%d blocks are stored, want %d", got, want)
		}
	}

	s.addRandom(t, m, 1, 8<<10)
	for range 3 {
		require.NoError(t, take(ctx, s.Store, p, nightly))
	}
	left := files(t, p, "rows")
	for _, name := range left {
		if size := len(require.Value(p.Read(ctx, name))(t)); slices.Contains(original, name) && size > 40<<10 {
			t.Errorf("%s has %d bytes, most of them unused; want it compacted", name, size)
		}
	}
	if got := len(files(t, p, "summaries")); got != len(left) {
		t.Errorf("%d summaries are stored, want %d", got, len(left))
	}
	expectExactly(t, p, 0, m)
}

func TestDamageInReusedFilesIsRepaired(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	m := model{"cache/M": large("a")}
	s := startWith(t, m)
	p := directory(t)
	for range 3 {
		s.addRandom(t, m, 10, 8<<10)
		require.NoError(t, take(ctx, s.Store, p, backup.Options{New: true}))
	}

	for _, folder := range []string{"rows", "blocks", "summaries"} {
		for _, name := range files(t, p, folder) {
			require.NoError(t, p.Remove(ctx, name))
		}
		require.NoError(t, take(ctx, s.Store, p, backup.Options{}))
		expectExactly(t, p, 3, m)
	}
}

// onDay returns the options of the scheduled run on a day of a past year.
func onDay(day int, budget backup.Budget) backup.Options {
	now := time.Date(2024, 1, 1+day, 3, 0, 0, 0, time.UTC)
	return backup.Options{Init: true, Scheduled: true, Keep: 365 * 24 * time.Hour, Budget: budget, Now: func() time.Time { return now }}
}

func TestVerificationKeepsToItsBudget(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := startWith(t, model{"cache/first": "first"})
	s.addRandom(t, model{}, 8, 40_000)

	for text, perDay := range map[string]int64{"20%": 2, "60kB": 4} {
		budget := require.Value(backup.ParseBudget(text))(t)
		p := &billed{Repository: directory(t)}
		var total int64
		for day := range 5 {
			require.NoError(t, take(ctx, s.Store, p, onDay(day, budget)))
			got := p.dataReads.Swap(0)
			total += got
			if got > perDay {
				t.Errorf("%s: day %d reads %d files, want at most %d", text, day, got, perDay)
			}
		}
		if want := int64(8 + len(files(t, p, "rows"))); total != want {
			t.Errorf("%s: a cycle reads %d files, want %d", text, total, want)
		}

		p.full = true
		s.s3(t, "PUT", "cache/new", large("new"))
		wantFailure(t, take(ctx, s.Store, p, onDay(40, budget)), "to free space")
		if got := p.dataReads.Load(); got != 0 {
			t.Errorf("%s: a failed backup reads %d files, want none", text, got)
		}
		s.s3(t, "DELETE", "cache/new", "")
	}

	for _, text := range []string{"2", "-1%", "101%", "NaN%", "%", "much"} {
		if b, err := backup.ParseBudget(text); err == nil {
			t.Errorf("%q is parsed as %+v, want an error", text, b)
		}
	}
}

// refuse makes the provider answer 403 to the requests with a method whose path contains a text.
func (p *provider) refuse(method, path, message string) {
	p.deny.Store(new(func(r *http.Request) string {
		if r.Method == method && strings.Contains(r.URL.Path, path) {
			return message
		}
		return ""
	}))
}

func TestProviderLimitsAreNeitherDamageNorDenial(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := startWith(t, model{"cache/a": large("a")})
	offsite := newProvider(t, start(t))
	p := offsite.location(t)

	offsite.refuse("GET", "/blocks/", "Cannot download file, download bandwidth or transaction (Class B) cap exceeded.")
	for day := range 4 {
		taken, err := backup.Take(ctx, s.Store, p, onDay(day, backup.Budget{Percent: 100}))
		if err != nil || taken.Ledger.Err() != nil || taken.Damaged != 0 || !strings.Contains(fmt.Sprint(taken.Ledger), "paused") {
			t.Fatalf("at B2's download cap: got %v, %v; want a backup and a paused verification", taken.Ledger, err)
		}
	}

	offsite.refuse("PUT", "", "Forbidden: Object quota is reached, maximum objects for this bucket: 9")
	require.NoError(t, require.Value(backup.Prune(ctx, p, time.Hour, nil, nil))(t).Err())
	if got := len(files(t, p, "backups")); got != 3 {
		t.Errorf("pruning at Garage's quota leaves %d backups, want 3", got)
	}
}

// pathCounter counts the requests for one path.
type pathCounter struct {
	http.RoundTripper
	path     string
	requests atomic.Int64
}

func (c *pathCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasPrefix(r.URL.Path, c.path) {
		c.requests.Add(1)
	}
	return c.RoundTripper.RoundTrip(r)
}

func TestRestoreSendsSmallBlocksTogether(t *testing.T) {
	t.Parallel()
	const objects, limit = 100, 10
	m := model{"cache/first": "first"}
	source := startWith(t, m)
	source.addRandom(t, m, objects, 40<<10)
	p := source.firstBackup(t)

	target := start(t)
	imports := &pathCounter{RoundTripper: target.API.HTTP.Transport, path: "/v2/ImportBlock"}
	target.API.HTTP.Transport = imports
	restored := require.Value(backup.Restore(t.Context(), p, target.Store, backup.RestoreOptions{}))(t)
	require.NoError(t, restored.Ledger.Err())
	target.expect(t, m)
	if got := imports.requests.Load(); got == 0 || got > limit {
		t.Errorf("requests for the blocks of %d objects: got %d, want 1 to %d", objects, got, limit)
	}
}

func TestRestoreNeedsNoScopeForBatches(t *testing.T) {
	t.Parallel()
	m := model{"cache/first": "first"}
	source := startWith(t, m)
	source.addRandom(t, m, 5, 40<<10)
	p := source.firstBackup(t)

	target := start(t)
	scope := []string{"ExportControlRecords", "ExportRows", "ImportControlRecords", "ImportRows", "ImportBlock", "ReferenceBlocks"}
	var token struct{ SecretToken string }
	target.admin(t, "POST", "CreateAdminToken", map[string]any{"name": "restore", "scope": scope}, &token)
	target.API.Token = token.SecretToken
	restored := require.Value(backup.Restore(t.Context(), p, target.Store, backup.RestoreOptions{}))(t)
	require.NoError(t, restored.Ledger.Err())
	target.expect(t, m)
}
