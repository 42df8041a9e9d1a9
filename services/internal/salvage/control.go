package salvage

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	opListControl = "list-control"
	opReadControl = "read-control"

	// controlPartBytes is the size of the part of a copy in one response.
	controlPartBytes = 512 << 10
)

// ControlFile is a former copy of the control state.
type ControlFile struct {
	control.ForkCopy
	// Error says why the file cannot be read. Its branch is then unknown.
	Error string `json:"error,omitempty"`
}

// ListControl returns the former copies of the control state that a running node offers.
func ListControl(ctx context.Context, caller rpc.Caller, host nodeapi.Node) ([]ControlFile, error) {
	all, err := ask[[]ControlFile](ctx, Source{Info: Info{Path: host.Dir}, Host: host, caller: caller}, request{Op: opListControl})
	if fault.Is(err, fault.NotFound) { // from release 1.3, which keeps none
		return nil, nil
	}
	return all, err
}

// ReadControl fetches a file that ListControl has returned.
func ReadControl(ctx context.Context, caller rpc.Caller, host nodeapi.Node, path string) (whole []byte, err error) {
	s := Source{Info: Info{Path: path}, Host: host, caller: caller}
	for {
		m, err := s.call(ctx, request{Op: opReadControl, Offset: int64(len(whole))})
		if err != nil || len(m.Payload) == 0 {
			return whole, err
		}
		whole = append(whole, m.Payload...)
	}
}

// listControl searches the roots and the directories of former nodes.
func (s *server) listControl() (all []ControlFile, err error) {
	dirs := slices.Clone(s.Roots)
	for _, source := range s.list() {
		if source.State != InUse {
			dirs = append(dirs, source.Path, filepath.Dir(source.Path))
		}
	}
	slices.Sort(dirs)

	for _, dir := range slices.Compact(dirs) {
		forks, err := control.ForkCopies(dir)
		if err != nil {
			return nil, err
		}
		for _, fork := range forks {
			all = append(all, ControlFile{ForkCopy: fork})
		}
		if !slices.Contains(s.Roots, dir) { // the export in a root is the current state
			all = append(all, describeExport(dir, s.View().Cluster.ID)...)
		}
	}
	s.controlFiles = all
	return all, nil
}

// describeExport returns the export in a former directory, if it has one of this cluster.
func describeExport(dir, cluster string) []ControlFile {
	file := ControlFile{ForkCopy: control.ForkCopy{Path: filepath.Join(dir, process.ControlCopy)}}
	c, err := control.ReadCopy(file.Path)
	switch {
	case fault.Is(err, fault.NotFound), err == nil && c.Cluster != cluster:
		return nil
	case err != nil:
		file.Error = control.Reason(err)
		return []ControlFile{file}
	}

	l := c.Lineage()
	file.Branch, file.Revision = l.Branch, l.Revision()
	// A restore by release 1.3 gave its branch no id, so the sides of a split may share a branch name.
	if len(l.Revisions) == 1 && l.Branch != "0" && strings.HasPrefix(filepath.Base(dir), "split-") {
		file.Branch += "-" + filepath.Base(dir)
	}
	return []ControlFile{file}
}

func (s *server) readControlPart(q request) ([]byte, error) {
	if !slices.ContainsFunc(s.controlFiles, func(f ControlFile) bool { return f.Path == q.Path }) {
		return nil, fault.New(fault.NotFound, "the copy of the control state is gone")
	}
	f, err := os.Open(q.Path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	part := make([]byte, controlPartBytes)
	n, err := f.ReadAt(part, q.Offset)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return part[:n], nil
}

// controlWarnings names the fork copies with changes that the store has not merged.
func (s *server) controlWarnings() (all []string) {
	v := s.View()
	if !v.WasRestored() {
		return nil
	}

	lineage := v.Lineage()
	for _, root := range s.Roots {
		forks, err := control.ForkCopies(root)
		if err != nil {
			all = append(all, "cannot search for former copies of the control state: "+err.Error())
		}
		for _, fork := range forks {
			if !lineage.Reaches(fork.Branch, fork.Revision) {
				all = append(all, fork.Path+" has changes of keys or buckets that the store may lack, such as revocations")
			}
		}
	}
	return all
}
