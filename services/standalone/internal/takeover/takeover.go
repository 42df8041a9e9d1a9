// Package takeover copies the buckets and users from MinIO's drives into the Hangar server that
// replaces MinIO. The copy only reads MinIO's files; Cleanup deletes the files when the operator
// asks.
//
// The server serves no S3 client before the state file says that the copy is complete. An
// unfinished store therefore holds only copies of MinIO's data, and may be resumed or discarded.
package takeover

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/privatedir"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/disks"
	"hangar.example/hangar.git/services/standalone/internal/importer/diskstore"
	"hangar.example/hangar.git/services/standalone/internal/minio"
)

// Variable is the environment variable that controls a takeover.
const Variable = "HANGAR_MINIO_TAKEOVER"

// The options that Variable accepts.
const (
	optionPartial      = "partial"
	optionNoSpaceCheck = "no-space-check"
	optionAgain        = "again"
	optionKeep         = "keep"
)

// Settings holds the operator's options. Package config reads the options from the environment.
type Settings struct {
	Takeover []string `env:"HANGAR_MINIO_TAKEOVER" desc:"Overrides for the checks that stop the takeover of a MinIO volume, comma separated. partial: serve although objects or users cannot be read. no-space-check: copy although the space seems too small. If MinIO has changed the volume since the takeover, again: set Hangar's store aside and take the volume over from scratch; keep: serve Hangar's store without these changes"`
	Ignore   []string `env:"HANGAR_MINIO_IGNORE" desc:"Variables and flags of MinIO that Hangar does not support and that you can do without, comma separated. They then neither stop a takeover nor count as a problem"`
}

// Validate implements config.Validator.
func (s *Settings) Validate() error {
	for _, word := range s.Takeover {
		if !slices.Contains([]string{optionPartial, optionNoSpaceCheck, optionAgain, optionKeep}, word) {
			return fmt.Errorf("%s: %q is not one of %s, %s, %s and %s", Variable, word, optionPartial, optionNoSpaceCheck, optionAgain, optionKeep)
		}
	}
	if s.allows(optionAgain) && s.allows(optionKeep) {
		return fmt.Errorf("%s: %s and %s are mutually exclusive", Variable, optionAgain, optionKeep)
	}
	return nil
}

func (s *Settings) allows(word string) bool { return slices.Contains(s.Takeover, word) }

// Volume describes MinIO's drives, and Hangar's directories on them.
type Volume struct {
	Settings
	// Drives are all named drives. Absent lists those among them that hold no data of Hangar.
	Drives, Absent []string
	// Store is Hangar's data directory, and BlockFolders are Hangar's folders on the other drives.
	Store        string
	BlockFolders []string
	// DataDirs is HANGAR_BLOCKS_DATA_DIRS, and Reserve is the number of bytes that Hangar leaves free
	// on each disk.
	DataDirs string
	Reserve  int64
	// Copies is the number of drives that hold each object, or 0 if Store has the only metadata.
	Copies int
	// MasterKey is MINIO_KMS_SECRET_KEY.
	MasterKey string
	// RootUser and RootPassword are MinIO's root credentials.
	RootUser, RootPassword string
}

const (
	stateFile = "takeover.json"
	system    = ".minio.sys"
)

// The phases of a takeover. Clients are served from phaseServing on.
const (
	phaseCopying  = "copying"
	phaseServing  = "serving"
	phaseOutdated = "outdated" // the old store is being renamed to make way for a new takeover
	phaseRemoving = "removing"
	phaseRemoved  = "removed"
)

// state is the content of stateFile: see docs/format/minio-takeover.md.
type state struct {
	Format int      `json:"format"`
	Phase  string   `json:"phase"`
	Drives []string `json:"drives"`
	// Buckets lists all of MinIO's buckets, and Copied lists the completely copied buckets.
	Buckets []string `json:"buckets"`
	Copied  []string `json:"copied,omitempty"`
	// LastRun changes whenever MinIO runs. Fingerprint changes only when MinIO modifies objects,
	// settings or users.
	LastRun      string `json:"lastRun"`
	Fingerprint  string `json:"fingerprint,omitempty"`
	SpaceChecked bool   `json:"spaceChecked,omitempty"`
	// Incomplete says that the operator has accepted the takeover without some objects or users.
	Incomplete bool      `json:"incomplete,omitempty"`
	Finished   time.Time `json:"finished,omitzero"`
	// Warnings name the settings and users that were not taken over, or differ.
	Warnings []string `json:"warnings,omitempty"`
	// Audited is false if release 1.0 made the takeover, which could skip versions and widen access.
	Audited bool `json:"audited,omitempty"`
	// NotCopied lists, by bucket, the versions that a partial takeover lacks: see versionName.
	NotCopied map[string][]string `json:"notCopied,omitempty"`
	// Absent lists the drives that were not mounted, and so hold no data of Hangar.
	Absent []string `json:"absent,omitempty"`
	// AgainUsed says that optionAgain has been set at every start since the takeover began.
	AgainUsed bool `json:"againUsed,omitempty"`
	// Config has MinIO's stored settings. It is nil until a release after 1.1 has read them.
	Config *minio.Stored `json:"config,omitempty"`
	// Mirrors are the folders that each hold a copy of this file, and Sequence counts its versions.
	Mirrors  []string `json:"mirrors,omitempty"`
	Sequence uint64   `json:"sequence,omitempty"`
}

const stateFormat = 1

// readState reads the takeover's state file. The returned phase is empty if the store has never
// begun a takeover.
func readState(store string) (s state, err error) {
	path := filepath.Join(store, stateFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return s, err
	}

	err = json.Unmarshal(text, &s)
	if err != nil || s.Format != stateFormat || s.Phase == "" {
		return s, errors.Join(fmt.Errorf("%s is corrupt, or from a newer release", path), err)
	}
	return s, nil
}

// write saves the state in the store, and in those of its mirrors that are mounted.
func (s *state) write(store string) error {
	s.Sequence++
	err := datadir.Write(store, stateFile, s)
	for _, dir := range s.Mirrors {
		if dir != store && disks.IsMember(dir) {
			err = errors.Join(err, datadir.Write(dir, stateFile, s))
		}
	}
	return err
}

// Newest returns the folder with the latest state of the takeover, or else the first.
func Newest(folders []string) string {
	rank := func(dir string) uint64 {
		if s, err := readState(dir); err == nil && s.Phase != "" {
			return s.Sequence + 2
		} else if holdsStore(dir) {
			return 1
		}
		return 0
	}
	return slices.MaxFunc(folders, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
}

// Buckets lists the buckets that the store has taken over, or is taking over.
func Buckets(store string) ([]string, error) {
	s, err := readState(store)
	return s.Buckets, err
}

func hasMinIO(drives []string) bool {
	return slices.ContainsFunc(drives, func(dir string) bool { return osfile.MayExist(filepath.Join(dir, system, "format.json")) })
}

// lastRun returns the latest modification time of MinIO's temporary directories. MinIO recreates
// these directories at each start and uses them for each write.
func lastRun(drives []string) string { return lastRunTime(drives).UTC().Format(time.RFC3339Nano) }

func lastRunTime(drives []string) (last time.Time) {
	for _, dir := range drives {
		if info, err := os.Stat(filepath.Join(dir, system, "tmp")); err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	return last
}

// Prepare decides, before the server starts, whether a MinIO volume must be taken over or checked.
// If neither is needed, the job is nil and there may be a notice for the operator.
func Prepare(v Volume) (job *Job, notice string, err error) {
	if v.Drives, err = absolute(v.Drives); err != nil {
		return nil, "", err
	}

	s, err := readState(v.Store)
	if err == nil && s.AgainUsed && !v.allows(optionAgain) {
		s.AgainUsed = false
		err = s.write(v.Store)
	}
	if err != nil {
		return nil, "", err
	}
	if s.Phase != "" && v.Copies > 0 { // the drives may have been moved, replaced or offline
		s.Mirrors = v.folders()
		if err := s.write(v.Store); err != nil {
			slog.Warn("cannot save the state of the takeover on every drive", "error", err)
		}
	}

	present := hasMinIO(v.Drives)
	ran := lastRun(v.Drives) != s.LastRun
	switch {
	case s.Phase == phaseRemoving:
		return nil, "MinIO's files are only partly deleted: repeat hangar minio cleanup.", nil
	case !present && (s.Phase == phaseCopying || s.Phase == phaseOutdated):
		return nil, "", fmt.Errorf("the takeover into %s is unfinished, and MinIO's files are gone: mount its drives again", v.Store)
	case !present:
		return nil, "", nil
	case s.Phase == "" && osfile.MayExist(filepath.Join(v.Store, datadir.AccessFile)), s.Phase == phaseRemoved:
		return nil, ForeignFiles(v.Drives), nil
	case s.Phase == phaseServing && (!ran || s.lostLatestDrive(v.Drives)):
		return nil, s.notice(), nil
	case s.Phase == phaseOutdated, s.Phase == phaseCopying && (ran || !s.Audited):
		if notice, err = v.clear(&s); err != nil {
			return nil, "", err
		}
		s = state{}
	}

	job = &Job{Volume: v, state: s}
	if s.Phase == "" {
		err = job.begin()
	}
	return job, notice, err
}

// lostLatestDrive reports whether lastRun has only gone back, because the drive that MinIO wrote last
// is missing or was replaced.
func (s *state) lostLatestDrive(drives []string) bool {
	left := slices.DeleteFunc(slices.Clone(drives), func(dir string) bool { return !hasMinIO([]string{dir}) })
	recorded, err := time.Parse(time.RFC3339Nano, s.LastRun)
	return err == nil && len(left) < len(s.Drives)-len(s.Absent) && lastRunTime(drives).Before(recorded)
}

// notice is shown at each start while MinIO's files exist.
func (s *state) notice() string {
	text := "MinIO's files are still on the volume, so you can roll back to MinIO. To verify the copy and delete them: hangar minio cleanup"
	if len(s.Warnings) > 0 || s.Incomplete {
		text += "\nSome of MinIO's data was not taken over. For the list: hangar minio cleanup --dry-run"
	}
	return text
}

// clear prepares for a new takeover, by renaming a store that has served clients, or deleting an
// unfinished store. The data directory, which holds the state file, is handled last, so that the
// next start can continue after a crash.
func (v *Volume) clear(s *state) (notice string, err error) {
	lock, err := datadir.Lock(v.Store, datadir.Server)
	if err != nil {
		return "", err
	}
	defer lock.Close()

	suffix := "-unfinished"
	if s.Phase == phaseOutdated {
		suffix = "-" + s.Finished.Format("20060102-150405")
		notice = fmt.Sprintf("The earlier store, with all that clients wrote to it, is now in %s.", v.Store+suffix)
	}

	for _, dir := range v.folders() {
		if !osfile.MayExist(dir) {
			continue
		}
		if s.Phase == phaseCopying { // remove the leftovers of a crash in this function
			err = os.RemoveAll(dir + suffix)
		}
		if err = errors.Join(err, os.Rename(dir, dir+suffix)); err == nil && s.Phase == phaseCopying {
			err = os.RemoveAll(dir + suffix)
		}
		if err = errors.Join(err, atomicfile.Sync(filepath.Dir(dir))); err != nil {
			return "", err
		}
	}
	return notice, nil
}

func (v *Volume) folders() []string { return append(slices.Clone(v.BlockFolders), v.Store) }

// open opens the drives, and fails if so many drives are missing that objects cannot even be
// listed.
func (v *Volume) open() (*diskstore.Store, error) {
	drives, err := diskstore.Open(v.Drives, v.MasterKey)
	if err != nil {
		return nil, fmt.Errorf("MinIO's volume cannot be taken over: %w", err)
	}
	if len(drives.Lost) > 0 && !v.allows(optionPartial) {
		return nil, errors.Join(fmt.Errorf("drives of MinIO are missing (%s): mount and name all of them, or set %s=%s to serve the rest",
			strings.Join(drives.Lost, "; "), Variable, optionPartial), drives.Close())
	}
	drives.Partial = v.allows(optionPartial)
	return drives, nil
}

// begin starts a takeover. The state file is the first file that is written to the new store.
func (j *Job) begin() error {
	j.state = state{Format: stateFormat, Phase: phaseCopying, Drives: j.Drives, LastRun: lastRun(j.Drives),
		Audited: true, Absent: j.Absent, AgainUsed: j.allows(optionAgain)}
	drives, err := j.open()
	if err != nil {
		return err
	}

	j.state.Buckets, err = drives.Buckets()
	if err = errors.Join(err, drives.Close()); err != nil {
		return err
	}
	if err := j.checkSpace(inventory{}, 1); err != nil {
		return err
	}
	if err := privatedir.Make(j.Store); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if j.Copies > 0 {
		j.state.Mirrors = j.folders()
	}

	if err := j.state.write(j.Store); err != nil {
		return err
	}
	return atomicfile.Sync(filepath.Dir(j.Store))
}
