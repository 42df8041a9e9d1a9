package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/privatedir"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/certificate"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// ProcessConfig is everything that an admin service of its own reads from the
// environment.
type ProcessConfig struct {
	Admin   Config
	Process process.Config
	Birth   Birth
	Control ControlUser
	DataDir string `env:"HANGAR_DATA_DIR" desc:"Directory for a copy of buckets, keys and layout, from which they can be restored; empty: no copy"`
}

// ControlUser is the user of NATS that may change the control state, where that
// is another than HANGAR_NATS_USER.
type ControlUser struct {
	Name     string `env:"HANGAR_NATS_CONTROL_USER" desc:"NATS user that may change buckets, keys and layout; empty: HANGAR_NATS_USER may do so"`
	Password string `env:"HANGAR_NATS_CONTROL_PASSWORD" file:"true" desc:"Password of that user"`
	Inbox    string `env:"HANGAR_NATS_CONTROL_INBOX" desc:"Inbox prefix for replies to that user"`
}

// connect connects to the same servers as nats, as this user.
func (c ControlUser) connect(g *lifecycle.Group, p *process.Process, nats process.NATS) (*rpc.Conn, error) {
	if c.Name == "" {
		return p.Conn, nil
	}
	nats.User, nats.Password, nats.Inbox, nats.Setting = c.Name, c.Password, c.Inbox, "HANGAR_NATS_CONTROL_PASSWORD"
	conn, err := p.Connect(g, nats)
	if err != nil {
		return nil, fmt.Errorf("HANGAR_NATS_CONTROL_USER: %w; if the NATS servers do not know it, run hangar init secrets again and restart them", err)
	}
	return conn, nil
}

// Birth is what a cluster gets when it is created. The control state holds it from then
// on, where the consistency mode, the copies and the partitions may change.
type Birth struct {
	Region            string              `env:"HANGAR_REGION" envDefault:"hangar" desc:"S3 region of a new cluster"`
	ReplicationFactor int                 `env:"HANGAR_REPLICATION_FACTOR" envDefault:"3" desc:"Replication factor of a new cluster. For an existing cluster, use hangar layout config --copies"`
	Consistency       catalog.Consistency `env:"HANGAR_CONSISTENCY_MODE" envDefault:"consistent" desc:"Consistency mode of a new cluster: consistent; degraded (reads need only one replica); dangerous (reads and writes need only one replica)"`
	PartitionBits     uint8               `env:"HANGAR_PARTITION_BITS" envDefault:"8" desc:"Number of partitions of a new cluster, as an exponent of two"`
}

// Validate implements config.Validator.
func (c *ProcessConfig) Validate() error {
	switch {
	case c.Birth.Region == "":
		return errors.New("HANGAR_REGION must not be empty")
	case c.Birth.ReplicationFactor < 1 || c.Birth.ReplicationFactor > layout.MaxReplicationFactor:
		return fmt.Errorf("HANGAR_REPLICATION_FACTOR must be between 1 and %d", layout.MaxReplicationFactor)
	case c.Birth.PartitionBits < 1 || c.Birth.PartitionBits > layout.MaxBits:
		return fmt.Errorf("HANGAR_PARTITION_BITS must be between 1 and %d", layout.MaxBits)
	}
	if err := c.Birth.Consistency.Validate(); err != nil {
		return fmt.Errorf("HANGAR_CONSISTENCY_MODE: %w", err)
	}
	return c.Admin.Validate()
}

// openTimeout bounds how long a starting process waits for JetStream.
const openTimeout = time.Minute

// RunProcess runs an admin service as a process of its own, connected to the
// cluster's NATS servers, until ctx ends. It creates the cluster when there is
// none. It starts over when the file of its admin token changes.
func RunProcess(ctx context.Context, c ProcessConfig, version string) error {
	for {
		err := c.run(ctx, version)
		replaced, ok := errors.AsType[*tokenReplacedError](err)
		if !ok {
			return err
		}
		c.Admin.Token = replaced.token
	}
}

func (c *ProcessConfig) run(ctx context.Context, version string) (ended error) {
	defer func() { ended = datadir.Explain(c.DataDir, ended) }()
	if c.DataDir != "" {
		if err := privatedir.Make(c.DataDir); err != nil {
			return fmt.Errorf("HANGAR_DATA_DIR: %w", err)
		}
	}
	id := process.Identity{Node: c.Process.Describe("admin", version, object.NewNodeID()), DataDir: c.DataDir}
	id.Node.MaxLevel = c.Admin.MaxLevel
	return lifecycle.Run(ctx, func(g *lifecycle.Group) error {
		p, err := process.Start(g, c.Process, id)
		if err != nil {
			return err
		}
		watchTokenFile(g, p.Telemetry, c.Admin)
		if c.Process.NATS.CA != "" {
			p.Telemetry.Registry.MustRegister(certificate.PeerExpiry("HANGAR_NATS_URL", p.Conn.NATS().TLSConnectionState))
		}
		if id.Node.Seals, err = process.Unlock(ctx, g, p.Mirror, c.Admin.Seal, p.Telemetry.Logger); err != nil {
			return err
		}
		writer, err := c.Control.connect(g, p, c.Process.NATS)
		if err != nil {
			return err
		}
		r := p.Runtime()
		clients, err := r.NewClients(g, process.ClientOptions{})
		if err != nil {
			return err
		}
		deps := Wire(r, clients, c.DataDir)
		deps.Control = writer
		s, err := c.open(ctx, p, deps)
		if err != nil {
			return err
		}
		if err := process.Serve(g, "admin", s.Run, s.Ready()); err != nil {
			return err
		}
		id.Node.AdminAddr = s.Addr().String()
		s.Describe(&id)
		return p.Announce(g, id)
	})
}

// open creates the service, and recovers or creates the control state. It starts over if NATS is
// lost meanwhile.
func (c *ProcessConfig) open(ctx context.Context, p *process.Process, deps Deps) (s *Service, err error) {
	err = p.WhileConnected(ctx, openTimeout, func(ctx context.Context) (err error) {
		if s == nil {
			if s, err = New(ctx, c.Admin, deps); err != nil {
				return err
			}
		}

		if err := s.restorer.Recall(ctx, c.Birth.ReplicationFactor); err != nil {
			return err
		}
		_, err = s.Bootstrap(ctx, BootstrapInput{
			Region: c.Birth.Region, ReplicationFactor: c.Birth.ReplicationFactor, PartitionBits: c.Birth.PartitionBits,
			Consistency: c.Birth.Consistency, LeaveKeys: true,
		})
		return err
	})
	return s, err
}
