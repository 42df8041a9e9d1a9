package autobackup

import (
	"encoding/json"
	"slices"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/backup"
)

// maxOutputBytes leaves room for an error within the limit of PollBackups.
const maxOutputBytes = 24 << 10

// output carries the progress or the result of a run to the command that has requested it.
type output struct {
	Taken backup.Taken
	// The JSON form of Taken omits these counts.
	FilesVerified, FilesDeleted int64
	Waiting                     string `json:",omitempty"`
}

// encodeOutput names as many items as fit. The counts stay exact. It returns "" if nothing fits, which
// DecodeOutput refuses.
func encodeOutput(t backup.Taken, waiting string) string {
	t.Ledger = slices.Clone(t.Ledger)
	for _, limit := range []int{ledger.MaxNamed, 20, 3, 0} {
		for i, g := range t.Ledger {
			t.Ledger[i].Items = g.Items[:min(limit, len(g.Items))]
		}
		if t.Backup != nil {
			b := t.Backup.Summary()
			b.Unreadable = b.Unreadable[:min(limit, len(b.Unreadable))]
			b.Restoring = b.Restoring[:min(limit, len(b.Restoring))]
			t.Backup = b
		}

		text, err := json.Marshal(output{t, t.FilesVerified, t.FilesDeleted, waiting})
		if err == nil && len(text) <= maxOutputBytes {
			return string(text)
		}
	}
	return ""
}

// DecodeOutput decodes the output of a requested backup. Until a backup is written, it has only progress,
// and the latest reason for which the run had to wait.
func DecodeOutput(text string) (t backup.Taken, waiting string, err error) {
	var o output
	err = json.Unmarshal([]byte(text), &o)
	o.Taken.FilesVerified = o.FilesVerified
	o.Taken.FilesDeleted = o.FilesDeleted
	return o.Taken, o.Waiting, err
}
