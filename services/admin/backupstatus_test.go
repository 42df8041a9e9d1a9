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
	if a := do(200, "PromoteStore", "", nil); len(a.json["clusters"].([]any))+len(a.json["buckets"].([]any)) != 0 {
		t.Errorf("promotion of a store that was never restored: got %s, want empty lists", a.body)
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

	declaration := m{"location": "/mnt/usb", "everySeconds": 86400}
	do(200, "DeclareBackupDestination", "", declaration)
	do(400, "DeclareBackupDestination", "", m{"location": "/mnt/usb", "everySeconds": 1})
	do(404, "DeclareBackupDestination", "", m{"location": "/mnt/other", "everySeconds": 86400})

	request := m{"id": do(200, "GetBackupStatus", "", nil).json["destinations"].([]any)[0].(m)["id"]}
	do(404, "StartBackup", "", request)
	settings := m{"location": "/mnt/usb", "everySeconds": 86400, "at": "03:00", "keepSeconds": 86400}
	do(200, "PollBackups", "", m{"process": "a", "host": "barn", "destinations": []m{settings}})
	do(200, "StartBackup", "", request)
	do(409, "DeclareBackupDestination", "", declaration)
	do(200, "GetBackupStatus", "", nil)
}
