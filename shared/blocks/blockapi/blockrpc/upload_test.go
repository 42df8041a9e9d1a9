package blockrpc_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// stagingNode keeps staged blocks apart from the durable ones in Node, so that a test can lose them.
type stagingNode struct {
	*blocktest.Node
	delay time.Duration

	mu      sync.Mutex
	staged  []blockapi.Block
	commits int
}

func (n *stagingNode) Stage(_ context.Context, _ uint64, _ blockapi.Owner, b blockapi.Block) error {
	time.Sleep(n.delay)
	n.mu.Lock()
	defer n.mu.Unlock()
	b.Data = slices.Clone(b.Data)
	n.staged = append(n.staged, b)
	return nil
}

// takeStaged also returns the number of earlier calls.
func (n *stagingNode) takeStaged() (staged []blockapi.Block, commits int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	staged, n.staged = n.staged, nil
	n.commits++
	return staged, n.commits - 1
}

func (n *stagingNode) Commit(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash) ([]object.Hash, error) {
	staged, _ := n.takeStaged()
	for _, b := range staged {
		if err := n.Put(ctx, epoch, owner, b); err != nil {
			return nil, err
		}
	}
	return n.Reference(ctx, epoch, owner, hashes)
}

func TestUploadCommitsAtAQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		// One letter per replica: healthy (.), slow (s), or a witness (w). The others
		// crash (c), hang (h) or fail to sync (e) between the last block and the commit.
		replicas string
		blocks   int
		// The copies of each block in the end, 0 if the upload must fail, and the first node's commits.
		copies, commits int
	}{
		"healthy":                        {"...", 20, 3, 1},
		"long":                           {"..w", 600, 2, 3},
		"a replica lags behind":          {"..s", 5, 3, 1},
		"one of three crashes":           {"..c", 5, 2, 1},
		"two of three crash":             {".cc", 5, 3, 1},
		"a keeper hangs":                 {".hw", 5, 2, 1},
		"a keeper's disk fails":          {".ew", 5, 2, 1},
		"a sole remote replica restarts": {"c", 5, 1, 1},
		"both keepers crash":             {"ccw", 5, 0, 0},
		"two disks fail":                 {".ee", 5, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			rpctest.OnFakeClock(t, func(t *testing.T) {
				cl := newCluster(t, len(c.replicas), len(c.replicas), nil, blockrpc.Options{})
				var nodes []*stagingNode
				for i, id := range cl.ids {
					nodes = append(nodes, &stagingNode{Node: cl.nodes[id]})
					switch c.replicas[i] {
					case 's':
						nodes[i].delay = 500 * time.Millisecond
					case 'w':
						cl.ring.Load().Witness = id
					}

					cl.serves[id].Close()
					if _, err := blockrpc.Serve(cl.conns[id], id, nodes[i]); err != nil {
						t.Fatal(err)
					}
				}

				time.Sleep(time.Millisecond) // the fake clock advances once all messages are delivered
				upload := cl.NewUpload(blocktest.Owner())
				var hashes []object.Hash
				for range c.blocks {
					if err := upload.Write(t.Context(), append(cl.Buffer(100)[:0], blocktest.Random(100)...), func(h object.Hash) { hashes = append(hashes, h) }); err != nil {
						t.Fatal(err)
					}
				}

				time.Sleep(time.Millisecond)
				for i, n := range nodes {
					switch c.replicas[i] {
					case 'c':
						n.takeStaged()
					case 'h':
						n.Before(down)
					case 'e':
						n.Before(failing(fault.StorageFull))
					}
				}

				began := time.Now()
				if err := upload.Commit(t.Context()); (err == nil) != (c.copies > 0) || time.Since(began) > 10*time.Second {
					t.Fatalf("Commit after %v: %v", time.Since(began), err)
				} else if err != nil {
					return
				}

				fewestCopies := func() int {
					copies := make([]int, len(hashes))
					for i, h := range hashes {
						for j, n := range nodes {
							if c.replicas[j] == 'h' {
								continue
							}
							if _, err := n.Get(t.Context(), h); err == nil {
								copies[i]++
							}
						}
					}
					return slices.Min(copies)
				}

				if got := fewestCopies(); got <= len(nodes)/2 {
					t.Errorf("acknowledged with %d durable copies", got)
				}
				time.Sleep(time.Second)
				if _, commits := nodes[0].takeStaged(); fewestCopies() != c.copies || commits != c.commits {
					t.Errorf("%d copies after %d commits, want %d after %d", fewestCopies(), commits, c.copies, c.commits)
				}
			})
		})
	}
}

// TestCommitTimesOutOnAHungDisk uses a node in the same process. A request to it is a function call,
// and cancelling its context does not interrupt a sync.
func TestCommitTimesOutOnAHungDisk(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		const writeTimeout = time.Second
		cl := newCluster(t, 1, 1, rpc.NewLane(), blockrpc.Options{WriteTimeout: writeTimeout})
		id := cl.ids[0]
		cl.serves[id].Close()
		node := hungNode{&stagingNode{Node: cl.nodes[id]}, t.Context().Done()}
		if _, err := blockrpc.Serve(cl.conns[id], id, node); err != nil {
			t.Fatal(err)
		}

		upload := cl.NewUpload(blocktest.Owner())
		if err := upload.Write(t.Context(), append(cl.Buffer(100)[:0], blocktest.Random(100)...), func(object.Hash) {}); err != nil {
			t.Fatal(err)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		err := upload.Commit(ctx)
		if took := time.Since(began); !fault.Is(err, fault.Unavailable) || took != 3*writeTimeout {
			t.Errorf("Commit: got %v after %v, want Unavailable after %v", err, took, 3*writeTimeout)
		}
	})
}

// hungNode blocks in Commit until released is closed, whatever the request's deadline.
type hungNode struct {
	*stagingNode
	released <-chan struct{}
}

func (n hungNode) Commit(context.Context, uint64, blockapi.Owner, []object.Hash) ([]object.Hash, error) {
	<-n.released
	return nil, fault.New(fault.Internal, "the sync failed")
}
