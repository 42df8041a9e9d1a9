package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

const (
	// claimFrom is how large an object is that may take longer to restore than
	// blocks are kept for which no row asks.
	claimFrom = 64 << 20
	// claimLife is how long the blocks of such an object are kept if the restore
	// ends before the object is whole.
	claimLife = 30 * 24 * time.Hour
	// referenceAtOnce is how many blocks are asked for together.
	referenceAtOnce = 64
)

// Choice says what to restore.
type Choice struct {
	// AsOf chooses the last backup that had begun by then; zero: the newest.
	AsOf time.Time
	// Bucket is the name or the id of the one bucket whose objects are wanted;
	// empty means everything.
	Bucket string
	// Prefix that the keys of these objects have.
	Prefix string
	// Revive brings back keys, tokens and buckets that were deleted in this cluster too.
	Revive bool
	// Overwrite replaces objects that have changed since the backup.
	Overwrite bool
	// Settings sets buckets that are there as they were set then.
	Settings bool
	// Progress is as in Options.
	Progress func(Progress)
}

// Restored is what Restore did.
type Restored struct {
	Backup *Backup
	Progress
	// Written rows were not there, or held something else. Of those that hold
	// something else and were kept Kept names the first objects.
	Written, KeptCount int64
	Kept               []string
	// Mended objects were there, but could not be read.
	Mended int64
	// Unreadable are objects that have changed since the backup and cannot be read as they
	// are now: the first of them.
	Unreadable []string
	// Spoiled are objects, or files with rows of several, that cannot be restored since
	// the backup is damaged: the first of them.
	Spoiled []string
	// Deleted are records of keys, tokens, buckets and names that were deleted in
	// this cluster and stay so.
	Deleted []string
	// Set are buckets and keys that are set otherwise than in the backup, and stay so.
	Set []Differing
}

// Differing is a bucket or a key with what differs from the backup. Why says what stood in
// the way of setting it, if anything did.
type Differing struct {
	What   string
	Fields []string
	Why    string
}

// restoring is a restore under way.
type restoring struct {
	from   Place
	to     Store
	choice Choice
	slots  *semaphore.Weighted

	objects, bytes, copied, written, mended atomic.Int64

	mu         sync.Mutex
	keptCount  int64    // guarded by mu
	kept       []string // guarded by mu
	unreadable []string // guarded by mu
	spoiled    []string // guarded by mu
}

// Restore brings a backup back into a store. It may be repeated after an
// interruption: what is there is not sent again.
func Restore(ctx context.Context, from Place, to Store, c Choice) (out Restored, err error) {
	if err := open(ctx, from, false); err != nil {
		return out, err
	}
	b, err := choose(ctx, from, c.AsOf)
	if err != nil {
		return out, err
	}
	records, buckets, err := b.pick(c.Bucket)
	if err != nil {
		return out, err
	}
	out.Backup = b.Summary()
	done, err := to.adopt(ctx, adminapi.ControlRecords{Records: records, Revive: c.Revive || c.Bucket != "", Settings: c.Settings})
	if err != nil {
		return out, err
	}
	out.Deleted = done.Deleted
	if out.Set, err = b.describe(done.Kept); err != nil {
		return out, err
	}
	r := &restoring{from: from, to: to, choice: c, slots: semaphore.NewWeighted(blocksAtOnce)}
	stop := report(c.Progress, r.progress)
	for _, b := range buckets {
		if slices.Contains(done.Deleted, "bucket."+b.Bucket.String()) {
			continue
		}
		if err = r.bucket(ctx, b); err != nil {
			break
		}
	}
	stop()
	out.Progress, out.Written, out.KeptCount, out.Kept = r.progress(), r.written.Load(), r.keptCount, r.kept
	out.Mended, out.Unreadable, out.Spoiled = r.mended.Load(), r.unreadable, r.spoiled
	return out, err
}

func (r *restoring) progress() Progress {
	return Progress{r.objects.Load(), r.bytes.Load(), r.copied.Load()}
}

// pick returns the records and files that a choice is about. With a single bucket
// these are its record, its names and the keyring: access keys that were deleted since stay deleted.
func (b *Backup) pick(bucket string) ([]control.Record, []Contents, error) {
	if bucket == "" {
		return b.Control, b.Buckets, nil
	}
	names, err := aliasesOf(b.Control)
	if err != nil {
		return nil, nil, err
	}
	id, ok := names[bucket]
	if !ok {
		if id, err = object.ParseBucketID(bucket); err != nil {
			return nil, nil, fmt.Errorf("the backup of %s has no bucket %q", b.Began.Format(time.DateTime), bucket)
		}
	}
	i := slices.IndexFunc(b.Buckets, func(c Contents) bool { return c.Bucket == id })
	if i < 0 {
		return nil, nil, fmt.Errorf("the backup of %s has no bucket %q", b.Began.Format(time.DateTime), bucket)
	}
	var records []control.Record
	for _, r := range b.Control {
		name, isName := strings.CutPrefix(r.Key, "alias.")
		if control.IsKeyring(r.Key) || r.Key == "bucket."+id.String() || isName && names[name] == id {
			records = append(records, r)
		}
	}
	return records, b.Buckets[i : i+1], nil
}

func (r *restoring) bucket(ctx context.Context, c Contents) error {
	g, work := errgroup.WithContext(ctx)
	g.SetLimit(filesAtOnce)
	for _, name := range c.Rows {
		if work.Err() != nil {
			break
		}
		g.Go(func() error { return r.file(work, c.Bucket, name) })
	}
	return cmp.Or(g.Wait(), ctx.Err())
}

// file restores the rows of a file that are wanted and not there.
func (r *restoring) file(ctx context.Context, bucket object.BucketID, name string) error {
	all, err := readLines[adminapi.Row](ctx, r.from, rowsFile(name))
	if err != nil {
		return r.spoil(rowsFile(name), err)
	}
	var rows []adminapi.Row
	for _, row := range all {
		if row.Bucket == bucket && r.wanted(&row) {
			rows = append(rows, row)
		}
	}
	names := make([]adminapi.RowName, len(rows))
	for i := range rows {
		names[i] = rows[i].RowName
	}
	have, err := r.to.rows(ctx, names, true)
	if err != nil {
		return err
	}
	var ready []adminapi.Row // whose content is there
	for i := range rows {
		if err := r.count(&rows[i]); err != nil {
			return err
		}
		now := have[i]
		if now != nil && string(now.Head) != string(rows[i].Head) && !r.choice.Overwrite {
			if err := r.keep(ctx, &rows[i]); err != nil {
				return err
			}
			continue
		}
		size, lists, err := listsOf(&rows[i])
		if err != nil {
			return err
		}
		same := now != nil && string(now.Head) == string(rows[i].Head)
		switch {
		case len(lists) == 0 && same:
		case len(lists) == 0:
			ready = append(ready, rows[i])
		case same:
			err = r.mend(ctx, lists)
		default:
			err = r.object(ctx, rows[i], size, lists)
		}
		if err != nil {
			if err := r.spoil(string(rows[i].Key), err); err != nil {
				return fmt.Errorf("%q: %w", rows[i].Key, err)
			}
		}
	}
	return r.write(ctx, ready...)
}

// wanted reports whether a row is chosen. K2V items return only with everything:
// what clients hold of single ones rests on them never going back.
func (r *restoring) wanted(row *adminapi.Row) bool {
	if r.choice.Bucket == "" {
		return true
	}
	return metaapi.Table(row.Table) == metaapi.Objects && strings.HasPrefix(string(row.Key), r.choice.Prefix)
}

func (r *restoring) count(row *adminapi.Row) error {
	size, ok, err := objectSize(row)
	if ok {
		r.objects.Add(1)
		r.bytes.Add(size)
	}
	return err
}

// keep leaves a row as it is that has changed since the backup, and notes whether the object
// can be read.
func (r *restoring) keep(ctx context.Context, row *adminapi.Row) error {
	if metaapi.Table(row.Table) != metaapi.Objects {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.keptCount++
		return nil
	}
	readable, err := r.readable(ctx, row.RowName)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.keptCount++; len(r.kept) < mostNamed {
		r.kept = append(r.kept, string(row.Key))
	}
	if err == nil && !readable && len(r.unreadable) < mostNamed {
		r.unreadable = append(r.unreadable, string(row.Key))
	}
	return err
}

// readable reads an object of the store as it is now.
func (r *restoring) readable(ctx context.Context, name adminapi.RowName) (bool, error) {
	now, err := r.to.rows(ctx, []adminapi.RowName{name}, false)
	if err != nil || now[0] == nil {
		return err == nil, err
	}
	_, lists, err := listsOf(now[0])
	if err != nil {
		return false, err
	}
	pages := func(ctx context.Context, l *list, page int) (*adminapi.Row, error) {
		return r.to.listPage(ctx, l, page)
	}
	for i := range lists {
		for p, err := range lists[i].each(ctx, pages) {
			if errors.Is(err, errGone) {
				return false, nil
			}
			if err != nil {
				return false, err
			}
			for some := range slices.Chunk(p.all(), referenceAtOnce) {
				if missing, err := r.to.reference(ctx, lists[i].owner, some); err != nil || len(missing) > 0 {
					return false, err
				}
			}
		}
	}
	return true, nil
}

// spoil notes what cannot be restored if err says that the backup is damaged; it
// returns any other error.
func (r *restoring) spoil(what string, err error) error {
	if !errors.Is(err, errDamaged) && !errors.Is(err, errLacking) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.spoiled) < mostNamed {
		r.spoiled = append(r.spoiled, what)
	}
	return nil
}

func (r *restoring) write(ctx context.Context, rows ...adminapi.Row) error {
	n, err := r.to.write(ctx, r.choice.Overwrite, rows...)
	r.written.Add(int64(n))
	return err
}

// object restores an object with blocks, in the order in which it was written:
// blocks, the rows that list them, its own row.
func (r *restoring) object(ctx context.Context, row adminapi.Row, size int64, lists []list) error {
	var claims []adminapi.Row
	if size >= claimFrom {
		claim := record.Claim{Until: time.Now().Add(claimLife)}.Append(nil)
		for i := range lists {
			o := &lists[i].owner
			key := record.ClaimKey(o.Bucket, o.Key, o.Manifest)
			claims = append(claims, adminapi.Row{
				RowName: adminapi.RowName{Table: uint8(key.Table), Bucket: key.Bucket, Key: []byte(key.Key), Sub: []byte(key.Sub)},
				Head:    claim,
			})
		}
		if _, err := r.to.write(ctx, true, claims...); err != nil {
			return err
		}
	}
	if _, err := r.content(ctx, lists); err != nil {
		return err
	}
	if err := r.write(ctx, row); err != nil || claims == nil {
		return err
	}
	// The row keeps the blocks from now on: the claims end at once.
	over := record.Claim{Until: time.UnixMilli(1)}.Append(nil)
	for i := range claims {
		claims[i].Head = over
	}
	_, err := r.to.write(ctx, true, claims...)
	return err
}

// mend makes sure that an object that is there can be read.
func (r *restoring) mend(ctx context.Context, lists []list) error {
	sent, err := r.content(ctx, lists)
	if sent {
		r.mended.Add(1)
	}
	return err
}

// content brings back blocks, then the rows that list them, as far as they cannot be read.
// sent says that something was missing.
func (r *restoring) content(ctx context.Context, lists []list) (sent bool, err error) {
	for i := range lists {
		l := &lists[i]
		for p, err := range l.each(ctx, pagesIn(r.from)) {
			if err != nil {
				return sent, err
			}
			some, err := r.blocks(ctx, l.owner, p.all())
			if sent = sent || some; err != nil {
				return sent, err
			}
			if p.row == nil {
				continue
			}
			n, err := r.to.write(ctx, true, *p.row)
			if sent = sent || n > 0; err != nil {
				return sent, err
			}
		}
	}
	return sent, nil
}

// pagesIn reads the pages of lists from a place.
func pagesIn(p Place) readPage {
	return func(ctx context.Context, l *list, page int) (*adminapi.Row, error) {
		rows, err := readLines[adminapi.Row](ctx, p, listFile(l.owner.Manifest, page))
		if err == nil && len(rows) != 1 {
			err = errDamaged
		}
		if err != nil {
			return nil, err
		}
		return &rows[0], nil
	}
}

// blocks makes sure that the store has blocks for an owner, and that they can be read. Only
// those are sent that cannot.
func (r *restoring) blocks(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) (sent bool, err error) {
	for some := range slices.Chunk(hashes, referenceAtOnce) {
		missing, err := r.to.reference(ctx, owner, some)
		if err != nil {
			return sent, err
		}
		if len(missing) == 0 {
			continue
		}
		sent = true
		if err := each(ctx, r.slots, missing, func(ctx context.Context, h object.Hash) error { return r.block(ctx, owner, h) }); err != nil {
			return sent, err
		}
		if len(missing) < len(some) { // the others are this owner's too
			if missing, err = r.to.reference(ctx, owner, some); err == nil && len(missing) > 0 {
				err = fmt.Errorf("%d blocks cannot be read although they were written", len(missing))
			}
			if err != nil {
				return sent, err
			}
		}
	}
	return sent, nil
}

func (r *restoring) block(ctx context.Context, owner blockapi.Owner, h object.Hash) error {
	plain, err := readBlock(ctx, r.from, h)
	if err != nil {
		return err
	}
	r.copied.Add(int64(len(plain)))
	return r.to.putBlock(ctx, owner, plain)
}

// errLacking says that a backup misses a file.
var errLacking = errors.New("the backup lacks a file that belongs to it")

// readFile reads a file that has to be there.
func readFile(ctx context.Context, p Place, name string) ([]byte, error) {
	b, err := p.Read(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", name, errLacking)
	}
	return b, err
}

func readLines[T any](ctx context.Context, p Place, name string) ([]T, error) {
	b, err := readFile(ctx, p, name)
	if err != nil {
		return nil, err
	}
	values, err := unpackLines[T](b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return values, nil
}
