package admin_test

import (
	"strings"
	"testing"
)

// walkBackupStatus checks that a failed backup does not hide the last complete backup.
func walkBackupStatus(t *testing.T, do doing) {
	if a := do(200, "GetBackupStatus", "", nil); a.json["last"] != nil || a.json["lastComplete"] != nil {
		t.Errorf("before any backup: %s", a.body)
	}
	do(400, "RecordBackup", "", m{"result": "fine", "destination": "/mnt/usb"})
	do(400, "RecordBackup", "", m{"result": "complete", "destination": ""})
	do(200, "RecordBackup", "", m{"result": "complete", "destination": "/mnt/usb", "objects": 3})
	do(200, "RecordBackup", "", m{"result": "failed", "destination": "/mnt/usb", "error": strings.Repeat("€", 5000)})
	a := do(200, "GetBackupStatus", "", nil)
	last, complete := a.json["last"].(m), a.json["lastComplete"].(m)
	if last["result"] != "failed" || last["error"] != strings.Repeat("€", 333)+"…" || complete["objects"] != 3.0 || complete["ended"] == nil {
		t.Errorf("after a complete and a failed backup: %s", a.body)
	}
}

func walkBackupSchedule(do doing) {
	change := m{"revision": do(200, "GetBackupSchedule", "", nil).json["revision"], "holder": "barn"}
	do(200, "UpdateBackupSchedule", "", change)
	do(409, "UpdateBackupSchedule", "", change)
}
