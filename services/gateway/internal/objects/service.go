package objects

import (
	"context"
	"log/slog"
	"slices"

	lru "github.com/hashicorp/golang-lru/v2"

	"hangar.example/hangar.git/internal/turnstile"
	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/services/gateway/internal/quota"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/versions"
)

// Service holds the state that all sessions of a process share, and runs the background work.
// Operations on objects need a Session. Their goroutines end before the operation or its reader does.
type Service struct {
	settings
	internal storage
	fence
	sealer
	describer describer
	checker   checker
	collector

	ledger      *quota.Ledger
	meter       outbox.Meter
	uploadCache uploadCache
}

// New returns a Service; cfg must be valid. It works without Run, except for hints about what is
// no longer needed: those wait in a bounded queue.
func New(rows metaapi.Rows, blocks blockapi.Store, log *slog.Logger, cfg Config) *Service {
	if slices.Contains([]any{cfg.Buckets, cfg.Cluster, cfg.Clock, cfg.Events, cfg.Remotes, cfg.Watchers}, nil) {
		panic("objects: Config lacks a mandatory interface")
	}

	cfg = cfg.withDefaults()
	s := &Service{settings: settings{cfg: cfg, log: log, wallClock: cfg.Clock.Now}}

	s.internal = storage{
		settings: &s.settings,
		uploads:  versions.Uploads{Now: s.wallClock},
		versions: versions.Store{
			Now: s.wallClock, Confirm: cfg.Clock.Confirm, Pages: versions.NewPageCache(),
			Complete:    func() bool { return !cfg.Cluster.LossSuspected() },
			PromoteLost: func() bool { return cfg.Cluster.Level() >= feature.Newest },
		},
		streams: *blockstream.New(rows, blocks, log, blockstream.Config{
			BlockBytes: cfg.BlockBytes, PageBlocks: cfg.PageBlocks, WriteWindow: cfg.WriteWindow, ReadWindow: cfg.ReadWindow,
			WriteMemory: cfg.WriteMemory, ReadMemory: cfg.ReadMemory, Spool: cfg.Spool, ClaimAfter: cfg.ClaimAfter, While: cfg.Cluster.While, Now: s.wallClock,
		}),
		blocks:   blocks,
		internal: &s.internal,
	}
	s.internal.bind(*Internal().Bind(rows))

	s.fence = fence{settings: &s.settings, writes: turnstile.New()}
	s.sealer = sealer{settings: &s.settings}
	s.describer = describer{settings: &s.settings, sealer: &s.sealer}
	s.checker = checker{settings: &s.settings, sealer: &s.sealer}
	s.collector = collector{storage: &s.internal, verifier: versions.NewVerifier(&s.internal.rows, cfg.Clock.Confirmed), hints: make(chan hint, maxHints)}

	s.ledger = quota.NewLedger(s.Used, s.wallClock)
	s.meter = outbox.Meter{Rows: &s.internal.rows}
	s.uploadCache.begun, _ = lru.New[metaapi.RowKey, begun](mostBegun) // which only fails for a size of nothing
	return s
}

// Used returns the objects and bytes that count against a bucket's quota.
func (s *Service) Used(ctx context.Context, b object.BucketID) (quota.Amount, error) {
	return (&quotas{storage: &s.internal}).Used(ctx, b)
}

// For implements Provider.
func (s *Service) For(by Caller) Store { return s.Session(by) }

// Session returns the operations of a caller. It costs one allocation.
func (s *Service) Session(by Caller) *Session {
	n := &Session{storage: s.internal}
	n.storage.bind(*by.Bind(&s.internal.rows))

	n.quotas = quotas{storage: &n.storage, ledger: s.ledger}
	n.streamer = streamer{storage: &n.storage, collector: &s.collector}
	n.reader = reader{
		storage: &n.storage, sealer: &s.sealer, describer: &s.describer, checker: &s.checker,
		streamer: &n.streamer,
	}
	n.committer = committer{
		storage: &n.storage, fence: &s.fence, sealer: &s.sealer, checker: &s.checker, collector: &s.collector,
		quotas: &n.quotas, meter: &s.meter, occasion: by.Occasion, origin: by.Origin,
	}
	n.alterer = alterer{
		settings: &s.settings, fence: &s.fence, sealer: &s.sealer, describer: &s.describer,
		committer: &n.committer,
	}
	n.deleter = deleter{settings: &s.settings, fence: &s.fence, checker: &s.checker, committer: &n.committer}
	n.replicaReceiver = replicaReceiver{
		settings: &s.settings, fence: &s.fence, sealer: &s.sealer, describer: &s.describer,
		committer: &n.committer,
	}
	n.putter = putter{
		storage: &n.storage, sealer: &s.sealer, describer: &s.describer, quotas: &n.quotas,
		streamer: &n.streamer, committer: &n.committer, replicas: &n.replicaReceiver,
	}
	n.copier = copier{
		storage: &n.storage, sealer: &s.sealer, describer: &s.describer, checker: &s.checker,
		collector: &s.collector, quotas: &n.quotas, streamer: &n.streamer, reader: &n.reader,
		committer: &n.committer, putter: &n.putter,
	}
	n.uploader = uploader{
		storage: &n.storage, fence: &s.fence, sealer: &s.sealer, collector: &s.collector,
		quotas: &n.quotas, streamer: &n.streamer, reader: &n.reader, uploadCache: &s.uploadCache,
	}
	n.completer = completer{
		storage: &n.storage, sealer: &s.sealer, describer: &s.describer, collector: &s.collector,
		committer: &n.committer, replicas: &n.replicaReceiver, uploadCache: &s.uploadCache,
	}
	n.lister = lister{storage: &n.storage, describer: &s.describer}
	n.forceDeleter = forceDeleter{settings: &s.settings, deleter: &n.deleter, lister: &n.lister}
	n.reencrypter = reencrypter{
		storage: &n.storage, fence: &s.fence, sealer: &s.sealer, collector: &s.collector,
		streamer: &n.streamer,
	}
	n.rewinder = rewinder{
		storage: &n.storage, fence: &s.fence, sealer: &s.sealer, reader: &n.reader,
		committer: &n.committer, copier: &n.copier,
	}
	return n
}
