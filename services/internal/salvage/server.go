package salvage

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// idleTimeout is how long sources stay open after the last request.
const idleTimeout = 5 * time.Minute

// Options describe the sources of one running node.
type Options struct {
	Service string
	Node    object.NodeID
	View    func() *control.View
	// Roots are the directories to search.
	Roots []string
	// InUse, unless nil, returns the node's own block directories while they are to be offered.
	InUse func() []string
	// OpenRows is nil if the process cannot read metadata.
	OpenRows func(dir string) (Rows, error)
}

type server struct {
	Options
	log    *slog.Logger
	listed atomic.Pointer[[]Info] // the result of the last search

	mu      iolock.Mutex         // serializes requests, and guards the fields below
	open    map[string]io.Closer // Rows or *blockFiles, by path
	idle    *time.Timer
	stopped bool
	// controlFiles is the result of the last search for copies of the control state.
	controlFiles []ControlFile
}

// Serve offers a node's sources to the admin service until the group stops, and warns of unmerged ones.
func Serve(g *lifecycle.Group, srv rpc.Server, t *telemetry.Instance, o Options) error {
	s := &server{Options: o, log: t.Logger, open: map[string]io.Closer{}}
	s.list()
	stop, err := rpc.HandleEach(srv.Handle, map[string]rpc.Handler{subject(o.Service, o.Node): s.handle})
	if err != nil {
		return err
	}

	t.Health.Warn("former "+o.Service, s.warnings)
	g.Defer("former nodes", func(context.Context) error {
		stop()
		s.closeAll(true)
		return nil
	})
	return nil
}

// warnings omits the directories of earlier releases, which did not record whether they are outdated.
func (s *server) warnings() (all []string) {
	for _, info := range *s.listed.Load() {
		if info.State == Unmerged && hasState(info.Path) {
			all = append(all, info.Path+" has data of a former node, which the store may lack")
		}
	}
	return append(all, s.controlWarnings()...)
}

// list searches for sources, and closes the open sources that no longer exist.
func (s *server) list() (all []Info) {
	for _, root := range s.Roots {
		all = append(all, find(root, s.View().Cluster.ID)...)
	}
	if s.InUse != nil {
		for _, dir := range s.InUse() {
			all = append(all, Info{Path: dir, State: InUse})
		}
	}
	s.listed.Store(&all)

	for path := range s.open {
		if _, found := s.lookUp(path); !found {
			s.close(path)
		}
	}
	return all
}

func (s *server) lookUp(path string) (Info, bool) {
	for _, info := range *s.listed.Load() {
		if info.Path == path {
			return info, true
		}
	}
	return Info{}, false
}

func (s *server) close(path string) {
	if source := s.open[path]; source != nil {
		if err := source.Close(); err != nil {
			s.log.Warn("cannot close the files of a former node", "dir", path, "error", err)
		}
		delete(s.open, path)
	}
}

func (s *server) closeAll(stop bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.stopped = s.stopped || stop
	for path := range s.open {
		s.close(path)
	}
}

func (s *server) handle(ctx context.Context, m rpc.Message) (rpc.Message, error) {
	var q request
	if err := json.Unmarshal(m.Payload, &q); err != nil {
		return rpc.Message{}, fault.Wrap(fault.Invalid, err, "request for former data")
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped || ctx.Err() != nil {
		return rpc.Message{}, fault.New(fault.Unavailable, "the node is busy or stopping")
	}
	if s.idle == nil {
		s.idle = time.AfterFunc(idleTimeout, func() { s.closeAll(false) })
	}
	defer s.idle.Reset(idleTimeout)

	result, err := s.execute(q)
	if errors.Is(err, errScanning) {
		return rpc.Message{Head: []byte(repeatRequest)}, nil
	}
	if block, raw := result.([]byte); raw || err != nil {
		return rpc.Message{Payload: block}, err
	}
	payload, err := json.Marshal(result)
	return rpc.Message{Payload: payload}, err
}

func (s *server) execute(q request) (any, error) {
	switch q.Op {
	case opList:
		return s.list(), nil
	case opListControl:
		return s.listControl()
	case opReadControl:
		return s.readControlPart(q)
	}

	info, found := s.lookUp(q.Path)
	if !found || !osfile.MayExist(q.Path) {
		return nil, fault.New(fault.NotFound, "the directory is gone")
	}

	switch {
	case q.Op == opMarkMerged && info.State != InUse:
		defer s.list()
		s.close(q.Path)
		return nil, WriteState(q.Path, Merged)
	case q.Op == opDiscard && info.State == Outdated:
		defer s.list()
		s.close(q.Path)
		return nil, discard(q.Path)
	case q.Op == opControl:
		return readControl(q)
	}

	if err := s.ensureOpen(info); err != nil {
		return nil, err
	}
	rows, hasRows := s.open[q.Path].(Rows)
	blocks, hasBlocks := s.open[q.Path].(*blockFiles)
	switch {
	case q.Op == opScan && hasRows:
		return rows.Scan(q.Key.Row())
	case q.Op == opGet && hasRows:
		return rows.Get(q.Key.Row())
	case q.Op == opBlock && hasBlocks:
		return blocks.get(q.Hash, s.log)
	}
	return nil, fault.New(fault.Invalid, "the operation %.20q does not apply to this directory", q.Op)
}

func (s *server) ensureOpen(info Info) (err error) {
	source := s.open[info.Path]
	switch {
	case source != nil:
	case !info.HasRows:
		source, err = openBlocks(info.Path)
	case s.OpenRows == nil:
		err = fault.New(fault.Invalid, "a block node cannot read metadata: move the directory to a metadata node")
	default:
		source, err = s.OpenRows(info.Path)
	}

	if err == nil {
		s.open[info.Path] = source
	}
	return err
}

// discard deletes the data of a source. Other sources inside its directory stay.
func discard(dir string) error {
	for _, name := range []string{"rows", "bodies", "index", segmentsDir} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return atomicfile.Sync(dir)
}

// readControl answers from the copy of the control state in or beside a source, if there is one.
func readControl(q request) (out Control, err error) {
	state, err := control.ReadCopy(filepath.Join(q.Path, process.ControlCopy))
	if fault.Is(err, fault.NotFound) {
		state, err = control.ReadCopy(filepath.Join(filepath.Dir(q.Path), process.ControlCopy))
	}
	if fault.Is(err, fault.NotFound) {
		return out, nil
	}
	if err != nil {
		return out, err
	}

	out.Bucket, err = state.Bucket(q.Key.Bucket)
	return out, err
}
