package problems

import (
	"slices"

	"hangar.example/hangar.git/services/internal/diskerrors"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

const (
	critical = adminv2.SeverityCritical
	degraded = adminv2.SeverityError
	warning  = adminv2.SeverityWarning
)

// Name identifies a kind of problem. Code tells problems apart by name and subject, never by message.
type Name string

// The problems that the admin service refers to. The others reach it as warnings of processes.
const (
	AlertDelivery       Name = "alert-delivery"
	BackupDamaged       Name = "backup-damaged"
	BackupFailed        Name = "backup-failed"
	BackupOverdue       Name = "backup-overdue"
	BackupStalled       Name = "backup-stalled"
	BackupUnsafe        Name = "backup-unsafe"
	ControlUnavailable  Name = "control-unavailable"
	DiskFailing         Name = "disk-failing"
	DiskOffline         Name = "disk-offline"
	DiskSpace           Name = "disk-space"
	DiskUnmounted       Name = "disk-unmounted"
	MachinesOffline     Name = "machines-offline"
	NATSUnreachable     Name = "nats-unreachable"
	NoGateway           Name = "no-gateway"
	NoLayout            Name = "no-layout"
	NoQuorum            Name = "no-quorum"
	NoRootKey           Name = "no-root-key"
	NodeDown            Name = "node-down"
	NodeDuplicate       Name = "node-duplicate"
	NodeRefusingToStart Name = "node-not-starting"
	NodeOutdated        Name = "node-outdated"
	NodeUnwritable      Name = "node-unwritable"
	Other               Name = "other"
	ReadOnly            Name = "read-only"
	UngrantedPolicy     Name = "ungranted-policy"
	UnreadableMetadata  Name = "unreadable-metadata"
	ZoneUnreachable     Name = "zone-unreachable"
)

// Matches reports whether p is a problem of this kind.
func (n Name) Matches(p adminv2.Problem) bool { return Name(p.Name) == n }

// kind holds the properties that all problems of one name share.
type kind struct {
	severity, nextStep string
	// sources are the names under which processes report the problem with telemetry.Health.Warn.
	sources []string
	// clusterWide merges the reports of all processes into one problem.
	clusterWide bool
	// private hides the message from clients of /health that have no token.
	private bool
}

// kinds lists all problems. Their names are a public interface, documented in
// docs/reference/alerts.md.
var kinds = map[Name]kind{
	NoLayout:              {severity: critical, nextStep: "Assign roles to the nodes, and run: hangar layout apply"},
	NoQuorum:              {severity: critical, nextStep: "Bring back the nodes that are down. They may hold the only copies, so keep their disks. If they do not come back, run: hangar recover"},
	ReadOnly:              {severity: critical, nextStep: "Free space on the nodes that refuse writes, or repair their disks. See docs/reference/disks.md."},
	UnreadableMetadata:    {severity: critical, nextStep: "The node restores its rows automatically while all other replicas are up, so bring back any that is down. If this problem remains, keep all disks and run: hangar recover"},
	MachinesOffline:       {severity: critical, nextStep: "Check the power and network of those machines, then run: hangar status"},
	NATSUnreachable:       {severity: critical, nextStep: "Check the NATS servers and the network."},
	NoGateway:             {severity: critical, nextStep: "Read the gateway's log, and start it again."},
	NoRootKey:             {severity: critical, nextStep: "Restart the gateways with the root key. See docs/reference/encryption.md."},
	"lost-data":           {severity: critical, sources: []string{"lost-data", "lost-objects"}, nextStep: "Keep all disks, including failed ones. Attach any that still work, and run: hangar recover"},
	"certificate-expired": {severity: critical, sources: []string{"certificate-expired"}, nextStep: "Renew the certificate. See docs/reference/certificates.md."},
	"takeover":            {severity: critical, sources: []string{"takeover"}, nextStep: "Wait for the copy to finish. The server's log shows its progress."},

	NodeDown:           {severity: degraded, nextStep: "Start the node, or check its machine and network. It catches up automatically. If it is lost, run: hangar recover"},
	NodeUnwritable:     {severity: degraded, nextStep: "Free space if the disk is full, and otherwise read the node's log. See docs/reference/disks.md."},
	NodeDuplicate:      {severity: degraded, nextStep: "Stop the process that runs on the copied directory."},
	NodeOutdated:       {severity: degraded, nextStep: "Upgrade the process. See docs/guide/upgrade.md."},
	DiskFailing:        {severity: degraded, nextStep: "Check the disk's mount, cable and SMART data. See docs/reference/disks.md."},
	DiskOffline:        {severity: degraded, sources: []string{"disks"}, clusterWide: true, nextStep: "Check the disk's mount, cable and SMART data. A disk that returns catches up automatically."},
	DiskUnmounted:      {severity: degraded, nextStep: "Check the mounts of that machine before you change the layout."},
	ZoneUnreachable:    {severity: degraded, nextStep: "Check the link between the zones."},
	ControlUnavailable: {severity: degraded, nextStep: "Check the hosts of the control state. If most are lost, run: hangar recover"},
	"clock-refusal":    {severity: degraded, sources: []string{"uploads refused"}, nextStep: "Check the date on every machine. See docs/reference/clocks.md."},

	BackupFailed:        {severity: warning, private: true, nextStep: "Fix the cause. The server retries a scheduled backup; to back up now, run: hangar backup DEST. For a destination that is no longer used, add --retire. See docs/reference/backup.md."},
	BackupOverdue:       {severity: warning, private: true, nextStep: "Run a backup, and check its schedule. For a destination that is no longer used, add --retire. See docs/reference/backup.md."},
	BackupStalled:       {severity: warning, private: true, nextStep: "Check the destination's disk or mount, then restart the backup or its server."},
	BackupDamaged:       {severity: warning, private: true, nextStep: "Check the destination's disk, and run hangar backup DEST --verify until it finds no damage. If it keeps finding some, back up to a new disk."},
	BackupUnsafe:        {severity: warning, private: true, nextStep: "Correct the backup's settings. After a move, run: hangar backup OLD-DEST --retire"},
	Standby:             {severity: warning, private: true, nextStep: "In a restore drill, do nothing. If this store replaces the original, stop that one, and run: hangar promote"},
	"disk-errors":       {severity: warning, sources: []string{diskerrors.Source}, nextStep: "Check the disk's cable and SMART data, and replace the disk unless you find another cause. To clear the counts, use: hangar worker set disk-errors 0"},
	DiskSpace:           {severity: warning, nextStep: "Add capacity or delete objects. See docs/reference/disks.md."},
	NodeRefusingToStart: {severity: warning, nextStep: "Follow the steps in the node's log."},
	"split-mirror":      {severity: warning, sources: []string{"split"}, nextStep: "Keep that disk. To merge its objects, run: hangar recover"},
	"recovery":          {severity: warning, sources: []string{"recovery", "returned disks", "former meta", "former blocks"}, clusterWide: true, nextStep: "Keep all disks and former directories, and run: hangar recover"},
	"system-disk":       {severity: warning, sources: []string{"system disk"}, nextStep: "Free space on that disk. Deleting objects does not help, because they are on the other disks."},
	"block-storage":     {severity: warning, sources: []string{"blocks"}, nextStep: "Check the data directories with: hangar node statistics"},
	"corruption":        {severity: warning, sources: []string{"meta", "blocks index"}, nextStep: "Check the disk's SMART data. See docs/reference/recovery.md."},
	"database-size":     {severity: warning, sources: []string{"index size", "metadata size"}, nextStep: "Move the data directory to a 64-bit system, or add nodes. See docs/reference/platforms.md."},
	"expiry":            {severity: warning, sources: []string{"expiry"}, nextStep: "The notes of the expiry worker give the cause (hangar worker list --json). Fix it, then run: hangar repair lifecycle"},
	"loss-check":        {severity: warning, sources: []string{"loss-check"}, nextStep: "Keep all disks, and bring back the nodes that are down. See docs/guide/recovery.md#objects-are-lost."},
	"tombstones":        {severity: warning, sources: []string{"absence"}, nextStep: "Bring back the metadata node that is down."},
	"certificate":       {severity: warning, sources: []string{"certificates", "https"}, nextStep: "Check the certificate's renewal. See docs/reference/certificates.md."},
	"clock-jump":        {severity: warning, sources: []string{"clock", "dates"}, nextStep: "Check the machine's date. See docs/reference/clocks.md."},
	"clock-skew":        {severity: warning, sources: []string{"clocks"}, clusterWide: true, nextStep: "Enable NTP on every machine."},
	"control-state":     {severity: warning, sources: []string{"control", "control state", "nats"}, clusterWide: true, nextStep: "Read the log on that host. See docs/reference/recovery.md."},
	"no-workers":        {severity: warning, sources: []string{"workers"}, clusterWide: true, nextStep: "See docs/reference/background.md."},
	"job-overdue":       {severity: warning, sources: []string{"admin jobs", "blocks jobs", "gateway jobs", "meta jobs", "process jobs"}, clusterWide: true, nextStep: "Resolve other problems first. Then look for the job's error in hangar worker list and in the log. See docs/reference/background.md."},
	"replication":       {severity: warning, sources: []string{"replication"}, clusterWide: true, nextStep: "Run: hangar replicate status"},
	"events":            {severity: warning, sources: []string{"events"}, clusterWide: true, nextStep: "Run: hangar events status"},
	"audit-log":         {severity: warning, sources: []string{"audit", "logs"}, nextStep: "Check that the store accepts writes. See docs/reference/audit.md."},
	"encryption-key":    {severity: warning, sources: []string{"seal"}, nextStep: "Restart the process with the missing key. See docs/reference/encryption.md."},
	"openid":            {severity: warning, sources: []string{"openid", "single sign-on"}, nextStep: "Check the HANGAR_OIDC_ settings, and that gateways and admin processes can reach the identity provider."},
	UngrantedPolicy:     {severity: warning, private: true, nextStep: "To confirm the withdrawal, set HANGAR_OIDC_BUILTIN_POLICIES=none. To grant the policy to everybody with such a group or role from their next sign-in, list it in that setting instead. Restart all servers or admin processes with the same value. See docs/reference/sso.md."},
	"minio-settings":    {severity: warning, sources: []string{"minio-settings"}, private: true, nextStep: "Change the setting, or accept its loss with HANGAR_MINIO_IGNORE, and restart. See docs/reference/minio-settings.md."},
	"old-uploads":       {severity: warning, sources: []string{"uploads"}, clusterWide: true, private: true, nextStep: "If no client will resume them, run: hangar bucket cleanup-incomplete-uploads BUCKET --older-than 7d"},
	"quota":             {severity: warning, sources: []string{"quotas"}, clusterWide: true, private: true, nextStep: "Delete objects or old versions, or raise the quota with: hangar bucket set-quotas BUCKET"},
	"apply-file":        {severity: warning, sources: []string{"apply"}, nextStep: "Read the server's log, and correct the file."},
	AlertDelivery:       {severity: warning, sources: []string{"alerts"}, nextStep: "Check the destination, then run: hangar alert test"},
	Other:               {severity: warning, nextStep: "Read the log of that process."},
}

// nameOfSource returns the problem that a warning of a process belongs to.
func nameOfSource(source string) Name {
	for name, k := range kinds {
		if slices.Contains(k.sources, source) {
			return name
		}
	}
	return Other
}
