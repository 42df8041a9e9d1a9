package copycheck

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/osfile"
)

// placeFile in the data directory records where the directory was when it last acted as the store.
const placeFile = "place.json"

// place holds the facts about a data directory that a copy does not share. An empty field is unknown, and
// is no evidence.
type place struct {
	Path string `json:"path"`
	// Directory is the directory's osfile.Identity.
	Directory string `json:"directory,omitempty"`
	// MachineID and Adapters identify the machine: by /etc/machine-id, and by the permanent addresses of its
	// network adapters.
	MachineID string   `json:"machineId,omitempty"`
	Adapters  []string `json:"adapters,omitempty"`
}

// observe returns the current place of a directory, on the machine with the given root file system.
func observe(dir string, root fs.FS) (p place, err error) {
	if p.Path, err = filepath.Abs(dir); err != nil {
		return p, err
	}
	if p.Directory, err = osfile.Identity(dir); err != nil {
		return p, err
	}

	text := func(name string) string {
		content, _ := fs.ReadFile(root, name) // a missing or unreadable file is no evidence
		return strings.TrimSpace(string(content))
	}
	if isContainer(root) || strings.Contains(strings.ToLower(text("proc/sys/kernel/osrelease")), "microsoft") {
		return p, nil // containers change machines, and WSL its adapter, at an ordinary restart
	}
	p.MachineID = text("etc/machine-id")
	if p.MachineID == "" {
		return p, nil // only a container's image has none
	}

	adapters, _ := fs.ReadDir(root, "sys/class/net") // other systems have no such directory
	for _, adapter := range adapters {
		at := path.Join("sys/class/net", adapter.Name())
		if _, virtual := fs.Stat(root, at+"/device"); virtual == nil && text(at+"/addr_assign_type") == "0" {
			p.Adapters = append(p.Adapters, text(at+"/address"))
		}
	}
	return p, nil
}

func isContainer(root fs.FS) bool {
	return slices.ContainsFunc([]string{".dockerenv", "run/.containerenv", "run/secrets/kubernetes.io"}, func(name string) bool {
		_, err := fs.Stat(root, name)
		return err == nil
	}) || os.Getenv("KUBERNETES_SERVICE_HOST") != ""
}

// readPlace returns the place that a directory has recorded, or nil if there is none.
func readPlace(dir string) (*place, error) {
	file := filepath.Join(dir, placeFile)
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	p := new(place)
	if err := json.Unmarshal(text, p); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return p, nil
}

// evidence says why a directory that has recorded the place `was` is a copy, or returns "".
func evidence(was, now place) string {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	shared := slices.ContainsFunc(was.Adapters, func(a string) bool { return slices.Contains(now.Adapters, a) })
	switch {
	case differ(was.Directory, now.Directory), originalRemains(was, now):
		return fmt.Sprintf("the data directory %s is a copy", now.Path)
	case shared: // the same hardware, although a new or read-only system has another machine id
	case differ(was.MachineID, now.MachineID):
		return fmt.Sprintf("the data directory %s was last used under another machine id", now.Path)
	case len(was.Adapters) > 0 && len(now.Adapters) > 0:
		return fmt.Sprintf("the data directory %s was last used on a machine with other network adapters", now.Path)
	}
	return ""
}

// originalRemains tells a clone of a file system from a renamed directory: the recorded path then still
// leads to another directory with the same record.
func originalRemains(was, now place) bool {
	there, errThere := os.Stat(was.Path)
	here, errHere := os.Stat(now.Path)
	if errThere != nil || errHere != nil || os.SameFile(there, here) {
		return false
	}
	other, err := readPlace(was.Path)
	return err == nil && other != nil && other.Path == was.Path && other.Directory == was.Directory
}
