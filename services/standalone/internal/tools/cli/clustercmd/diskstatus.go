package clustercmd

import (
	"hangar.example/hangar.git/services/standalone/internal/tools/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// printDisks prints the disks of servers with --disks, and whether one may fail.
func printDisks(p *terminal.Page, v *adminv2.DiskOverview) {
	t := terminal.NewTable("DISK", "ZONE", "STATE", ">USED", ">SIZE", "")
	for _, d := range v.Disks {
		state, used, size := terminal.Warn(d.State), terminal.Bytes(d.UsedBytes), terminal.Bytes(d.TotalBytes)
		switch d.State {
		case "ok":
			state = terminal.Good(d.State)
		case "offline":
			state, used, size = terminal.Bad(d.State), "", ""
		}
		t.Row(d.Path, d.Zone, state, used, size, terminal.Faint(d.Detail))
	}
	p.Table(t)
	p.Line()
	p.Line("Usable space: ", terminal.Bytes(v.UsableBytes), ", with each object on ", terminal.Plural(int64(v.Copies), "disk"), ".")
	p.Line(terminal.Strong(v.Summary))
}
