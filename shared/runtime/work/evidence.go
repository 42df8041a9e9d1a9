package work

// effect says what a job does to the evidence of an open loss: the tombstones, outdated rows, blocks and
// backups from which a recovery tells missed writes from deleted ones, and restores them.
type effect int

const (
	// harmless jobs destroy no evidence. They must continue, because a rebuild needs many of them.
	harmless effect = iota + 1
	// destructive jobs delete or rewrite data by rows that may be outdated. The Hold stops them.
	destructive
	// selective jobs continue, but ask the record of the loss before each deletion. Stopping them
	// would fill the disks, or leave the store without new backups.
	selective
)

// effects declares the effect of every job, by its name. A test fails if a job is missing.
var effects = map[string]effect{
	"block-lists":       destructive,
	"expiry":            destructive,
	"lifecycle":         destructive,
	"marker-collection": destructive,
	"reencryption":      destructive,
	"repair-uploads":    destructive,
	"repair-versions":   destructive,

	// These delete only the blocks that the verifier of services/blocks/internal/loss calls dead.
	"collect":           selective,
	"repair-references": selective,
	"resync":            selective,
	"sweep":             selective,
	// These expire nothing from before the loss.
	"backup":    selective,
	"snapshots": selective,

	// The harmless jobs of block nodes.
	"clear-resync-queue": harmless,
	"compact":            harmless,
	"compare":            harmless,
	"drain":              harmless,
	"idle-uploads":       harmless,
	"lost-data":          harmless,
	"move":               harmless,
	"rebalance":          harmless,
	"repair-blocks":      harmless,
	"repair-counts":      harmless,
	"scrub":              harmless,
	"uptime":             harmless,

	// The harmless jobs of metadata nodes.
	"anti-entropy":    harmless,
	"checkpoints":     harmless,
	"compaction":      harmless,
	"copy":            harmless,
	"count":           harmless,
	"listings":        harmless,
	"mend":            harmless, // it gives rows up only if the record of the loss names them
	"repair-counters": harmless,
	"repair-tables":   harmless,
	"rollback-check":  harmless,

	// The harmless jobs of gateways.
	"long-reads":          harmless,
	"proxy-certificate":   harmless,
	"replication":         harmless,
	"replication-targets": harmless,

	// The harmless jobs of admin processes.
	"admin-token":        harmless,
	"alerts":             harmless,
	"audit-retention":    harmless, // a merge omits logs
	"control-recovery":   harmless,
	"deletions":          harmless, // it completes the deletions of buckets that clients have requested
	"ended-credentials":  harmless,
	"feature-level":      harmless,
	"former-data":        harmless,
	"heartbeat":          harmless,
	"keyring":            harmless,
	"layout":             harmless,
	"loss-check":         harmless,
	"node-ages":          harmless,
	"node-list":          harmless,
	"problems":           harmless,
	"quotas":             harmless,
	"replication-status": harmless,
	"statistics":         harmless,

	// The jobs of hangar import, which is a client of the store.
	"import":        harmless,
	"renew the key": harmless,

	// The harmless jobs of servers and of every process.
	"acme-certificate":  harmless,
	"bucket-folders":    harmless,
	"clock-guard":       harmless,
	"collector-probe":   harmless,
	"control-hosts":     harmless,
	"control-replicas":  harmless,
	"disk-changes":      harmless,
	"disk-check":        harmless,
	"local-certificate": harmless,
	"warnings":          harmless,
}
