package cli

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/rows/audit"
)

// objectsPerLine is the number of a batch's objects that a search shows.
const objectsPerLine = 5

// printRequestLine prints a request as one line, followed by the first objects of a batch.
func printRequestLine(p *terminal.Page, e *audit.Entry, _ map[string]string) {
	took := terminal.Faint(millisText(e.Millis))
	if slices.Contains(e.Kinds, audit.KindSlow) {
		took = terminal.Warn(millisText(e.Millis) + " (slow)")
	}

	target, batch := targetText(e)
	p.Line(terminal.Faint(e.Time.Local().Format(time.DateTime)), "  ", e.ID, "  ", resultCell(e), "  ", terminal.Strong(e.Operation), " ", target,
		"  by ", callerText(e), " from ", cmp.Or(e.Address, "?"), "  ", took)
	printObjects(p, batch[:min(len(batch), objectsPerLine)])
	if len(batch) > objectsPerLine {
		p.Line("    and ", terminal.Count(int64(len(batch)-objectsPerLine)), " more")
	}
}

// printRequest prints all that is known of a request.
func printRequest(p *terminal.Page, e *audit.Entry, hosts map[string]string) {
	target, batch := targetText(e)
	var failed []string
	for _, id := range e.FailedNodes {
		failed = append(failed, nodeText(id, hosts))
	}

	t := terminal.NewTable()
	t.Row("Request", e.ID)
	t.RowIfSet("Recorded as", strings.Join(e.Kinds, ", "))
	t.Row("Began", e.Time.Local().Format("2006-01-02 15:04:05.000 MST"))
	t.Row("Caller", callerText(e))
	t.RowIfSet("Parent key", e.Parent)
	t.RowIfSet("Client", strings.TrimSpace(e.Address+" "+e.Agent))
	t.Row("Operation", strings.TrimSpace(e.Operation+" "+target)+" (by "+e.Via+")")
	t.RowIfSet("Source", e.Source)
	if e.Input != nil {
		t.Row("Parameters", valueText(e.Input))
	}
	t.Row("Result", resultCell(e))
	t.RowIfSet("Message", e.Message)
	if e.Reason != e.Message {
		t.RowIfSet("Reason", e.Reason)
	}
	t.RowIfSet("Cause", e.Cause)
	t.RowIfSet("Failed nodes", strings.Join(failed, ", "))
	t.Row("Transferred", terminal.Bytes(e.BytesIn)+" in, "+terminal.Bytes(e.BytesOut)+" out")
	t.RowIfSet("Gateway", e.Gateway)
	t.RowIfSet("Trace", e.TraceID)
	t.Row("Duration", millisText(e.Millis))
	p.Table(t)

	if e.Timing != nil {
		printTiming(p, e.Timing, hosts)
	}
	if len(batch) > 0 {
		p.Line()
		p.Line(terminal.Plural(int64(len(batch)), "object"), ":")
		printObjects(p, batch)
	}
}

func printTiming(p *terminal.Page, timing *audit.Timing, hosts map[string]string) {
	parts := terminal.NewTable("WAITED FOR", ">TIME")
	parts.Row("a request slot", microsText(timing.QueueMicros))
	parts.Row("the client's body", microsText(timing.BodyMicros))
	parts.Row("nodes", microsText(timing.NodesMicros))
	parts.Row("sending the response", microsText(timing.ResponseMicros))
	p.Line()
	p.Table(parts)
	if len(timing.Nodes) == 0 {
		return
	}

	nodes := terminal.NewTable("NODE", "SERVICE", ">CALLS", ">FAILED", ">UNANSWERED", ">TOTAL", ">LONGEST", "LONGEST CALL")
	for _, n := range timing.Nodes {
		nodes.Row(nodeText(n.Node, hosts), n.Service, fmt.Sprint(n.Calls), fmt.Sprint(n.Failed), fmt.Sprint(n.Unanswered), microsText(n.Micros), microsText(n.LongestMicros), n.Operation)
	}
	p.Line()
	p.Table(nodes)
}

// targetText returns the bucket or object of a request, and the objects that need lines of their own.
func targetText(e *audit.Entry) (target string, batch []audit.Object) {
	target = cmp.Or(e.Bucket, e.BucketID)
	if len(e.Objects) == 1 && e.Objects[0].Error == "" {
		return target + "/" + objectText(e.Objects[0]), nil
	}
	return target, e.Objects
}

func printObjects(p *terminal.Page, objects []audit.Object) {
	for _, o := range objects {
		if o.Error != "" {
			p.Line("    ", objectText(o), "  ", terminal.Bad(o.Error))
		} else {
			p.Line("    ", objectText(o))
		}
	}
}

func resultCell(e *audit.Entry) terminal.Cell {
	text := strings.TrimSpace(strconv.Itoa(e.Status) + " " + e.Error)
	if e.Error != "" || e.Status >= http.StatusBadRequest {
		return terminal.Bad(text)
	}
	return terminal.Good(text)
}

func nodeText(id string, hosts map[string]string) string {
	if hosts[id] == "" {
		return command.ShortID(id)
	}
	return command.ShortID(id) + " on " + hosts[id]
}

func millisText(n int64) string { return terminal.Count(n) + " ms" }

func microsText(n int64) string { return fmt.Sprintf("%.1f ms", float64(n)/1000) }
