package adminv2

// The values of RecoveryPlan.Step. It is empty if no step is left.
const (
	// StepControl means that the control state has to be restored first, on a stopped machine.
	StepControl = "control"
	// StepWait means that nodes are starting or data is being copied.
	StepWait = "wait"
	// StepRebuild is carried out by ApplyRecovery.
	StepRebuild = "rebuild"
	// StepFreeSpace is carried out by ApplyRecovery too.
	StepFreeSpace = "free-space"
	// StepMerge is carried out by MergeRecoverySources. It is the last step.
	StepMerge = "merge"
)

// RecoveryRequest asks for the next step of a recovery, or carries it out.
type RecoveryRequest struct {
	// Disks are absolute paths of new or returned disks that the answering server does not know.
	Disks []string `json:"disks,omitempty"`
	// ID is that of the plan to carry out.
	ID string `json:"id,omitempty"`
	// AcceptLoss also plans to give up corrupt rows that have no replica, and to stop waiting for former nodes.
	AcceptLoss bool `json:"acceptLoss,omitempty"`
	// FreeSpace first plans to free the blocks of deleted versions, which are kept while writes may be missing.
	FreeSpace bool `json:"freeSpace,omitempty"`
}

// RecoveryPlan is the result of a survey, and the next step.
type RecoveryPlan struct {
	Step string `json:"step"`
	// ID is the digest of the plan. It changes whenever the step would do something else.
	ID       string   `json:"id,omitempty"`
	Findings []string `json:"findings,omitempty"`
	Actions  []string `json:"actions,omitempty"`
	// Unresolved lists the reasons why the store is not known to be whole, each with advice.
	Unresolved []string `json:"unresolved,omitempty"`
	// GivesUpRows is set if the step replaces corrupt metadata, instead of changing the layout.
	GivesUpRows bool `json:"givesUpRows,omitempty"`
	// MayLackWrites is set if nodes that are down or were given up may have the only copy of a write.
	MayLackWrites bool `json:"mayLackWrites,omitempty"`
	// LosesNames is set if the step gives up all metadata replicas of some objects.
	LosesNames bool `json:"losesNames,omitempty"`
	// LacksQuorum is set while some partition has no quorum, so that its objects cannot be checked.
	LacksQuorum bool `json:"lacksQuorum,omitempty"`
}

// MergeOrder compares a page of the data of former nodes with the store.
type MergeOrder struct {
	// Apply changes the store. Without it, the result is a preview.
	Apply bool `json:"apply,omitempty"`
	// Revive lets Confirmed take effect.
	Revive bool `json:"revive,omitempty"`
	// Confirmed has the MergeItem.ID of each conflict on this page that is to be resolved in favor of the
	// former node. It needs Apply and Revive.
	Confirmed []string `json:"confirmed,omitempty"`
	// AcceptLoss ends the recovery although conflicts are open, versions are unreadable, or nodes are missing.
	AcceptLoss bool `json:"acceptLoss,omitempty"`
	// Cursor is MergePage.Next of the previous page.
	Cursor string `json:"cursor,omitempty"`
}

// MergePage lists the differences in one page. It may be empty although others follow.
type MergePage struct {
	// Compared is the number of rows. While the sources stay the same, so do the pages for which it is not 0.
	Compared int         `json:"compared"`
	Items    []MergeItem `json:"items,omitempty"`
	Next     string      `json:"next,omitempty"`
}

// The values of MergeItem.Action.
const (
	// MergeRestore adds a version that the store has missed, or updates its tags and locks.
	MergeRestore = "restore"
	// MergeRevive is what hangar recover --revive calls a conflict that it is about to restore.
	MergeRevive = "revive"
	// MergeBucket reports a bucket that was created for revived versions. It has no permissions.
	MergeBucket = "bucket"
	// MergeReplace replaces K2V values, or an object without versioning, with a later write.
	MergeReplace = "replace"
	// MergeDelete repeats a deletion that the store has missed.
	MergeDelete = "delete"
	// MergeRevoke deletes the access key in MergeItem.Key, which was deleted elsewhere.
	MergeRevoke = "revoke"
	// MergeConflict leaves a difference to the operator. The former data stays unmerged until then.
	MergeConflict = "conflict"
	// MergeOmitted names data that no merge restores.
	MergeOmitted = "omitted"
	// MergeUnreadable skips a version that has no intact copy.
	MergeUnreadable = "unreadable"
)

// Actions of release 1.3.
//
// Deprecated: a merge reports MergeConflict instead.
const (
	MergeKeep     = "keep"
	MergeDiffers  = "differs"
	MergeDoubtful = "doubtful"
	MergeUnlisted = "unlisted"
)

// MergeItem is an object version, K2V item or access key in which a former node differs from the store.
type MergeItem struct {
	Action    string `json:"action"`
	Bucket    string `json:"bucket,omitempty"`
	Key       string `json:"key"`
	VersionID string `json:"versionId,omitempty"`
	SortKey   string `json:"sortKey,omitempty"`
	// Reason explains a conflict or an omission.
	Reason string `json:"reason,omitempty"`
	// ID identifies a conflict for as long as neither of its sides changes.
	ID string `json:"id,omitempty"`
	// Content is set if ReadFormerContent can return the former node's side of the conflict.
	Content string `json:"content,omitempty"`
	// Revival equals ID if the reason is ConflictMaybeDeleted.
	Revival string `json:"revival,omitempty"`
}
