package backupcmd

import (
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestArgumentsThatNameAConfiguredDestination(t *testing.T) {
	var status adminv2.BackupStatus
	add := func(id, name, host, location string) {
		runner := adminv2.BackupRunner{Host: host, BackupSettings: adminv2.BackupSettings{Name: name, Location: location}}
		plan := &adminv2.BackupPlan{Runners: []adminv2.BackupRunner{runner}}
		status.Destinations = append(status.Destinations, adminv2.BackupDestination{ID: id, Location: location, Plan: plan})
	}
	near, far := t.TempDir(), t.TempDir()
	add("1", "usb", "here", near)
	add("2", "usb", "there", far)
	add("3", "offsite", "there", "s3://b/f/ at s3.test")

	for arg, want := range map[string]string{near + "/": "1", far: "", "2": "2", "usb": "ambiguous", "offsite": "3", "./offsite": "", "s3://b/f": "3", "s3://b": ""} {
		var got string
		if d, err := findConfigured(status, arg, "here", func(string) string { return "" }); err != nil {
			got = "ambiguous"
		} else if d != nil {
			got = d.request.ID
		}
		if got != want {
			t.Errorf("%s: got the destination %q, want %q", arg, got, want)
		}
	}
}
