package takeover

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/services/standalone/internal/importer/diskstore"
	"hangar.example/hangar.git/services/standalone/internal/importer/miniodisks"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

// inventory summarizes the metadata on the drives.
type inventory struct {
	versions, bytes int64
	bytesOf         map[string]int64 // by bucket
	// fingerprint is a hash of all versions, bucket settings and users. The hash can be computed
	// without an encryption key.
	fingerprint string
}

// scanDrives reads the metadata of all objects, and passes the number of versions so far to the
// progress callback.
func scanDrives(ctx context.Context, drives *diskstore.Store, progress func(versions int64)) (inventory, error) {
	inv := inventory{bytesOf: map[string]int64{}}
	sum := sha256.New()
	buckets, err := drives.Buckets()
	if err != nil {
		return inv, err
	}

	for _, bucket := range buckets {
		settings, unreadable := drives.Bucket(bucket)
		settings.Created = time.Time{} // MinIO may set this field at startup
		if err := json.NewEncoder(sum).Encode([]any{bucket, settings, unreadable != nil}); err != nil {
			return inv, err
		}

		for o, err := range drives.Walk(bucket, "", "") {
			if err := cmp.Or(ctx.Err(), err); err != nil { // a cancellation may be the cause of err
				return inv, fmt.Errorf("bucket %s: %w", bucket, err)
			}
			for _, v := range o.Versions {
				fmt.Fprintf(sum, "%q %s %d %q\n", o.Key, v.ID, v.Modified.UnixNano(), v.Meta)
				inv.versions, inv.bytes = inv.versions+1, inv.bytes+v.Size
				inv.bytesOf[bucket] += v.Size
			}
			progress(inv.versions)
		}
	}

	for o, err := range drives.Walk(system, miniodisks.IAMPrefix, "") {
		if err != nil {
			return inv, err
		}
		if name := strings.TrimPrefix(o.Key, miniodisks.IAMPrefix); name != "format.json" && !strings.Contains("/"+name, "/sts") {
			fmt.Fprintf(sum, "%q %d\n", name, o.Versions[0].Modified.UnixNano())
		}
	}
	inv.fingerprint = hex.EncodeToString(sum.Sum(nil))
	return inv, nil
}

func scanProgress(versions int64) string {
	return "read the metadata of " + terminal.Count(versions) + " versions"
}

// bytesPerVersion is an upper estimate of Hangar's metadata for a version, with journal and index.
const bytesPerVersion = 2 << 10

// checkSpace returns an error if the copied objects would not fit on the drives beside MinIO's
// files.
func (v *Volume) checkSpace(inv inventory, copies int64) error {
	if v.allows(optionNoSpaceCheck) {
		return nil
	}

	need := inv.bytes + inv.versions*bytesPerVersion
	free, usable, least := int64(0), int64(0), int64(math.MaxInt64)
	var dirs []string
	seen := map[uint64]bool{}
	for _, dir := range v.blockDirs() {
		for !osfile.MayExist(dir) && dir != filepath.Dir(dir) {
			dir = filepath.Dir(dir)
		}

		info, err := osfile.Stat(dir)
		if err != nil {
			return err
		}
		if seen[info.Device] {
			continue
		}

		bytes, err := freespace.Ask(dir)
		if err != nil {
			return err
		}

		seen[info.Device] = true
		dirs = append(dirs, dir)
		free, usable, least = free+bytes, usable+max(bytes-v.Reserve, 0), min(least, bytes)
	}

	need *= copies
	if need < usable && (copies == 1 || need/int64(len(dirs)) < least-v.Reserve) { // each drive gets its share
		return nil
	}

	dirCount := int64(len(dirs))
	lack := need - usable
	if copies > 1 {
		lack = max(lack, need-(least-v.Reserve)*dirCount)
	}
	advice := "Enlarge the volume, name another disk in HANGAR_BLOCKS_DATA_DIRS, or roll back to MinIO"
	if v.Copies > 0 {
		advice = "Enlarge the drives, or roll back to MinIO"
	}
	return fmt.Errorf("not enough free space to take MinIO's volume over: the copy needs at least %s more in %s, where %s are free. MinIO's "+
		"files are unchanged. %s", terminal.Bytes(max(lack, 1)), strings.Join(dirs, ", "), terminal.Bytes(free), advice)
}

// fitCopies checks that all copies of the objects fit beside MinIO's files.
func (j *Job) fitCopies(ctx context.Context, inv inventory) error {
	if err := j.checkSpace(inv, 1); err != nil || j.Copies == 0 {
		return err
	}
	if err := j.checkSpace(inv, int64(j.Copies)); err != nil {
		return fmt.Errorf("%w. One copy of each object would fit instead of %d, but a failed drive would then lose objects. "+
			"To accept that, start with HANGAR_DISK_COPIES=1, and after hangar minio cleanup run: hangar disk copies %[2]d", err, j.Copies)
	}
	if j.Copies == 1 { // after a refused start, the store still has more
		return j.target.SetCopies(ctx, 1)
	}
	return nil
}

// blockDirs returns the directories in which new blocks are stored.
func (v *Volume) blockDirs() (dirs []string) {
	if v.Copies > 0 {
		return v.folders()
	}
	for entry := range strings.SplitSeq(v.DataDirs, ",") {
		switch dir, limit, _ := strings.Cut(strings.TrimSpace(entry), "="); {
		case limit == "ro" || limit == "lost":
		case dir == "" || dir == "main":
			dirs = append(dirs, v.Store)
		default:
			dirs = append(dirs, dir)
		}
	}
	return dirs
}
