package problems

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

func TestBackupProblems(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		result string
		days   int
		want   string
	}{{"complete", 7, ""}, {"complete", 9, "backup-overdue"}, {"partial", 0, "backup-failed"}, {"failed", 9, "backup-failed"}} {
		var h Health
		run := adminv2.BackupRun{BackupReport: adminv2.BackupReport{Result: c.result, Destination: "/mnt/usb"}, Ended: now.AddDate(0, 0, -c.days)}
		h.checkBackups(&adminv2.BackupStatus{Destinations: []adminv2.BackupDestination{{Location: run.Destination, Last: &run, Worked: true, Deadline: run.Ended.AddDate(0, 0, 8)}}}, nil, now)
		public := strings.Join(h.Findings(true), "")
		if name, _, _ := strings.Cut(public, ":"); name != c.want || strings.Contains(public, "usb") {
			t.Errorf("%+v: got %q", c, public)
		}
	}
}

func TestWarningsBecomeProblems(t *testing.T) {
	var h Health
	for host, status := range map[string]nodeapi.Status{
		"new": {Warnings: []string{"a [events]", "b", "c"}, WarningSources: []string{"events", "lost-data", "lost-data"}},
		"odd": {Warnings: []string{"a [events]", "d"}, WarningSources: []string{"events", "unknown"}},
	} {
		h.checkProcess(ops.Node{Node: nodeapi.Node{Service: "admin", Hostname: host, Status: status}}, 0, nil)
	}

	h.Partitions, h.PartitionsQuorum = 1, 1
	h.summarize()
	var got []string
	for _, p := range h.Problems {
		got = append(got, p.Severity+" "+p.Name+" "+p.Subject)
	}

	if want := []string{"critical lost-data new", "warning events ", "warning other odd"}; !slices.Equal(got, want) || h.Status != Degraded {
		t.Errorf("got %s with %q, want degraded with %q", h.Status, got, want)
	}
}

func TestStartIsKeptUntilTheProblemEnds(t *testing.T) {
	var starts startTimes
	at := func(second int64, name string) int64 {
		all := []adminv2.Problem{{Name: name}}
		starts.assign(all, time.Unix(second, 0))
		return all[0].Since.Unix()
	}
	if got := []int64{at(1, "a"), at(2, "a"), at(3, "b"), at(4, "a")}; !slices.Equal(got, []int64{1, 1, 3, 4}) {
		t.Errorf("got starts %v", got)
	}
}

func TestManualListsEveryProblem(t *testing.T) {
	root := os.DirFS("../../../../..")
	manual, err := fs.ReadFile(root, "docs/reference/alerts.md")
	if err != nil {
		t.Fatal(err)
	}

	for name, k := range kinds {
		if row := "| `" + string(name) + "` | " + k.severity + " |"; !strings.Contains(string(manual), row) {
			t.Errorf("alerts.md lacks the row %s", row)
		}
		for _, page := range regexp.MustCompile(`docs/\S+\.md`).FindAllString(k.nextStep, -1) {
			if _, err := fs.Stat(root, page); err != nil {
				t.Errorf("next step of %s: %v", name, err)
			}
		}
	}
}
