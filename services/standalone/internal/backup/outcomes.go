package backup

import (
	"hangar.example/hangar.git/internal/ledger"
)

func done(reason string) ledger.Outcome { return ledger.Outcome{Status: ledger.Done, Reason: reason} }

func skipped(reason string) ledger.Outcome {
	return ledger.Outcome{Status: ledger.Skipped, Reason: reason}
}

func failed(reason string) ledger.Outcome {
	return ledger.Outcome{Status: ledger.Failed, Reason: reason}
}

// The outcomes of a backup.
var (
	rowSaved         = done("backed up")
	rowLost          = failed("not copied, since the store has lost parts of them")
	tooNew           = failed("left out, since the older release cannot read them")
	midRestore       = failed("unfinished restore, so the backup may lack data, and nothing was pruned")
	inherited        = skipped("of another cluster's backups continued, since this store has its buckets; pruning keeps it")
	insideStore      = skipped("location is in this store itself, and would be lost with it")
	notPermitted     = skipped("optional step left out, since the location does not permit it")
	verifyPaused     = skipped("verification paused, since the provider's download cap is reached")
	notRecorded      = skipped("result not recorded")
	clockInDoubt     = skipped("pruning skipped, since the store cannot confirm the time or is being recovered")
	dateInDoubt      = skipped("date in doubt, so restore --as-of passes over this backup")
	fileVerified     = done("of the files verified")
	fileDamaged      = skipped("of the files damaged; a backup replaces them if the store still has their data")
	fileRedundant    = failed("of the files damaged without loss of data; the next backup replaces them")
	backupBroken     = failed("of the backups cannot be restored whole")
	backupUnread     = skipped("of the backups cannot be read")
	backupPruned     = done("of the backups deleted")
	fileFreed        = done("of the files deleted")
	pruningPostponed = skipped("pruning postponed, since a restore is reading the backups")
	upkeepFailed     = failed("error after the backup was written")
	notPruned        = failed("not pruned")
)

const itemsNeedFullRestore = "of the K2V items not restored, since --bucket restores only objects; restore the whole backup into an empty store"

// The outcomes of a restore.
var (
	recordRestored  = done("buckets, names and keys restored")
	rowRestored     = done("restored")
	rowPresent      = done("already there")
	rowRepaired     = done("repaired")
	rowChanged      = skipped("changed since the backup, and kept; --bucket and --overwrite replace them")
	recordDeleted   = skipped("deleted since the backup, and not restored without --revive")
	secretRevoked   = skipped("of this store's keys deleted, rotated or disabled, as the original had revoked their secrets; correct the apply file or the variables")
	recordDiffers   = skipped("not as in the backup")
	bucketReplaced  = skipped("empty, and replaced by the backup's bucket; HANGAR_APPLY_FILE applies to it at the next start")
	newerPartial    = skipped("of the newer backups ignored, since this store made them during a restore")
	newerMisdated   = skipped("of the backups ignored, since a wrong clock may have dated them; --backup NUMBER restores one")
	itemChanged     = skipped("of the K2V items changed since the backup, and kept; only a restore into an empty store brings them back")
	itemLeftOut     = skipped(itemsNeedFullRestore)
	itemNotReplaced = failed(itemsNeedFullRestore)
	sourceUnlocked  = skipped("source not locked against pruning, since it accepts no writes")
	restoreOpen     = skipped("restore stays unfinished, so backups of this store exit with 6 and prune nothing")
	newerUnread     = failed("of the newer backups cannot be read, so an older one was used")
	backupPartial   = failed("restore was unfinished when this backup was made")
	rowOmitted      = failed("not in this backup, which is incomplete; try an older one with --backup")
	rowDamaged      = failed("not restored, since the backup is damaged")
	itemRefused     = failed("not restored, since the store refuses them")
	rowNotReplaced  = failed("changed since the backup, and could not be overwritten")
	rowUnreadable   = failed("unreadable, and changed since the backup; --bucket and --overwrite restore the backup's version")
	rowUnversioned  = failed("not restored, since their bucket has no versioning; enable it or pass --settings, and restore again")
	rowExpiring     = skipped("restored, but about to expire; change the bucket's lifecycle rules, and restore this backup again")
	keyMissing      = failed("cannot be decrypted; add the root key, restart the servers and restore again")
	settingRefused  = failed("not given the backup's settings")
	bucketUnnamed   = failed("of the restored buckets left without a name")
	nothingMatched  = failed("selection matches nothing in this backup; see --list and --as-of for others")
)

// failure describes an item that has failed with err.
func failure(name string, err error) ledger.Item {
	return ledger.Item{Name: name, Detail: err.Error()}
}
