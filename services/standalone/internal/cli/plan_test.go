package cli_test

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestPlanWithoutACluster(t *testing.T) {
	out, err := run(t, "plan", "4TB", "4TB", "8TB")
	if err != nil || !strings.HasPrefix(out, "4.0 TB of usable capacity with 3 copies.") || !strings.Contains(out, "4.0 TB unused") {
		t.Errorf("%v:\n%s", err, out)
	}

	for _, args := range []string{"4 4 8", "4, 4, 8 TB", "4 TB 4 TB 8 TB", "4tb,4tb,8tb", "4,4,8", "4,4,8TB"} { // informal spellings of the same plan
		if as, err := run(t, append([]string{"plan"}, strings.Fields(args)...)...); err != nil || as != out {
			t.Errorf("plan %s: %v:\n%s", args, err, as)
		}
	}

	out, err = run(t, "plan", "--json", "home:2x4TB+2TB", "office:10TB", "--copies", "2")
	var f struct {
		UsableBytes int64
		Nodes       []struct {
			Zone          string
			CapacityBytes int64
		}
	}
	if err == nil {
		err = json.Unmarshal([]byte(out), &f)
	}
	if err != nil || f.UsableBytes != 10e12 || len(f.Nodes) != 2 || f.Nodes[0].Zone != "home" || f.Nodes[0].CapacityBytes != 10e12 {
		t.Errorf("%v: %+v\n%s", err, f, out)
	}

	half, err := run(t, "plan", "1.5TB", "home:2x3.5TB", "2TB", "--add", "2.5T")
	if err != nil {
		t.Error(err)
	}
	if as, err := run(t, "plan", "1,5TB", "home:2x3,5TB", "2TB", "--add", "2,5T"); err != nil || as != half {
		t.Errorf("with decimal commas: %v:\n%s\nnot\n%s", err, as, half)
	}

	for _, args := range []string{"1,5", "1,5TB,2,5TB", "4TB,4,8TB", "home:", "0x4TB", "4TB --copies 2", "4TB --mbit 0", "4TB --disk-failures 200", "4TB --redundancy -1", "4TB --attention soon"} {
		if out, err := run(t, append([]string{"plan"}, strings.Fields(args)...)...); err == nil {
			t.Errorf("plan %s:\n%s", args, out)
		}
	}
}

func TestPlanOfOneMachineWithSeveralDisks(t *testing.T) {
	for disks, want := range map[string][2]string{
		"2x4TB+8TB": {"8.0 TB of usable", "any 1 disk may be offline"},
		"4TB,6TB":   {"4.0 TB of usable", "while any disk is offline"},
		"64x1TB":    {"32 TB of usable", "any 1 disk may be lost"},
	} {
		out, err := run(t, "plan", "--disks", disks)
		if err != nil || !strings.Contains(out, want[0]) || !strings.Contains(out, want[1]) || strings.Contains(out, "Witness") {
			t.Errorf("%s: want %q, got %v\n%s", disks, want, err, out)
		}
	}
}
