package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// ageFile holds the write counter of a node's data, called its age (see nodeapi.Age). Peers use the
// counter to detect a rollback. The file is stored with the data, so that counter and data are lost
// or restored together.
const ageFile = "age"

// heardFile holds the last write counter (age) that each other node reported, with a node id and a
// counter on each line. The file is at the top of the data directory, because it does not describe
// this node's data.
const heardFile = "heard"

// restoredAge is the text that replaces the write counter in ageFile after an operator has restored
// old data on purpose, knowing that no newer copy exists.
const restoredAge = "restored"

// AgeFileIn returns the path of the file that holds the write counter (age) of the data in a
// folder.
func AgeFileIn(folder string) string { return filepath.Join(folder, ageFile) }

// ReadAge returns the write counter (age) of the data in a folder, or 0 if the folder has no
// counter file, as in older releases. The second result is true if an operator restored old data on
// purpose. Errors: Denied, Corrupt.
func ReadAge(folder string) (age uint64, restored bool, err error) {
	file := AgeFileIn(folder)
	b, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, fault.Wrap(fault.Denied, err, "cannot read %s", file)
	}

	text := strings.TrimSuffix(string(b), "\n")
	if text == restoredAge {
		return 0, true, nil
	}
	age, err = strconv.ParseUint(text, 10, 64)
	return age, false, fault.Wrap(fault.Corrupt, err, "%s", file)
}

// HasAge reports whether a folder has a file with the write counter (age) of its data. HasAge only
// calls stat, so periodic calls do not wake the disk.
func HasAge(folder string) bool { return osfile.MayExist(AgeFileIn(folder)) }

// HasHeard is like HasAge, for the file that holds the write counters of other nodes.
func HasHeard(path string) bool { return osfile.MayExist(filepath.Join(path, heardFile)) }

// WriteAge durably replaces the write counter (age) of the data in a folder. Errors: Denied.
func WriteAge(folder string, age uint64) error {
	return writeAge(folder, strconv.FormatUint(age, 10))
}

// WriteRestored durably records that the data in a folder was restored on purpose. Errors: Denied.
func WriteRestored(folder string) error { return writeAge(folder, restoredAge) }

func writeAge(folder, text string) error {
	return fault.Wrap(fault.Denied, atomicfile.Write(filepath.Join(folder, ageFile), []byte(text+"\n")), "cannot write in %s", folder)
}

// ReadHeard returns the last known write counters (ages) of other nodes. Malformed lines are
// ignored. Errors: Denied.
func ReadHeard[Age ~uint64](path string) (map[object.NodeID]Age, error) {
	file := filepath.Join(path, heardFile)
	b, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fault.Wrap(fault.Denied, err, "cannot read %s", file)
	}

	heard := map[object.NodeID]Age{}
	for line := range strings.Lines(string(b)) {
		id, text, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		node, err := object.ParseNodeID(id)
		if age, wrong := strconv.ParseUint(text, 10, 64); err == nil && wrong == nil {
			heard[node] = Age(age)
		}
	}
	return heard, nil
}

// WriteHeard durably replaces the last known write counters (ages) of other nodes. Errors: Denied.
func WriteHeard[Age ~uint64](path string, heard map[object.NodeID]Age) error {
	var text strings.Builder
	for _, node := range slices.SortedFunc(maps.Keys(heard), func(a, b object.NodeID) int { return slices.Compare(a[:], b[:]) }) {
		fmt.Fprintf(&text, "%s %d\n", node, heard[node])
	}
	return fault.Wrap(fault.Denied, atomicfile.Write(filepath.Join(path, heardFile), []byte(text.String())), "cannot write in %s", path)
}
