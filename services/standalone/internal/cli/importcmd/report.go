package importcmd

import (
	"encoding/csv"
	"errors"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

// csvReport is the file of --report, with one row for each object version.
type csvReport struct {
	file  *os.File
	lines *csv.Writer // nil without a file
}

func newCSVReport(path string) (*csvReport, error) {
	if path == "" {
		return &csvReport{}, nil
	}
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	r := &csvReport{f, csv.NewWriter(f)}
	return r, r.lines.Write([]string{"bucket", "key", "version", "bytes", "etag", "result", "reason"})
}

func (r *csvReport) add(o migrate.Outcome) {
	r.write(o.Bucket, o.Key, o.VersionID, strconv.FormatInt(o.Bytes, 10), strings.Trim(o.ETag, `"`), string(o.Result), o.Why)
}

// addOthers adds the settings of a bucket, or the items that belong to no bucket, as rows without a key.
func (r *csvReport) addOthers(bucket string, outcomes ledger.Report) {
	for _, g := range outcomes {
		if bucket == "" || slices.Contains([]ledger.Outcome{migrate.SettingUnread, migrate.SettingMissing, migrate.SettingChanged, migrate.SettingDiffers}, g.Outcome) {
			for _, item := range g.Items {
				r.write(bucket, "", "", "0", "", g.Reason, item.String())
			}
		}
	}
}

func (r *csvReport) write(cells ...string) {
	if r.lines == nil {
		return
	}
	for i, text := range cells {
		cells[i] = quoteCell(text)
	}
	_ = r.lines.Write(cells) // csvReport.close reports write errors
}

// formulaStart matches text that a spreadsheet would evaluate, or that begins with the escape itself.
var formulaStart = regexp.MustCompile(`^(['\t\r\n]|[\s\pZ]*[-=+@－＝＋＠])`)

// quoteCell keeps a spreadsheet from running a cell as a formula. To get the text back, remove one
// leading apostrophe.
func quoteCell(text string) string {
	if formulaStart.MatchString(text) {
		return "'" + text
	}
	return text
}

func (r *csvReport) close() error {
	if r.lines == nil {
		return nil
	}
	r.lines.Flush()
	return errors.Join(r.lines.Error(), r.file.Close())
}

func printImported(p *terminal.Page, done []migrate.Copied, m *importer) {
	t := terminal.NewTable("BUCKET", ">OBJECTS", ">SIZE", ">COPIED", ">EXISTING", ">FAILED")
	for _, b := range done {
		t.Row(b.Bucket, terminal.Count(b.Objects), terminal.Bytes(b.Bytes), terminal.Count(b.New), terminal.Count(b.Same), terminal.Count(b.Failed))
	}

	p.List(t, "There is no bucket to copy.")
	if m.drives != nil {
		for _, drive := range m.drives.Missing {
			p.Line(terminal.Warn("Missing"), ": ", drive)
		}
	}

	for _, b := range done {
		printImportedBucket(p, &b)
	}
	if !m.back && m.garageAdmin == "" && slices.ContainsFunc(done, func(b migrate.Copied) bool { return b.New > 0 }) {
		p.Line("Let keys use new buckets with: hangar bucket allow BUCKET KEY --read --write")
	}
}

func printImportedBucket(p *terminal.Page, b *migrate.Copied) {
	for _, f := range b.Failures {
		p.Line(terminal.Bad("Not copied"), ": ", b.Bucket, "/", f.What, ": ", f.Why)
	}

	if more := b.Failed - int64(len(b.Failures)); more > 0 {
		p.Line("and ", terminal.Plural(more, "other object"), " of ", b.Bucket, ": --report FILE lists all")
	}
	for _, s := range b.Report.Of(migrate.SettingMissing).Items {
		p.Line(terminal.Bad("Not taken over"), ": ", s.Name, " of ", b.Bucket, ": ", s.Detail)
	}

	for _, s := range slices.Concat(b.Report.Of(migrate.SettingChanged).Items, b.Report.Of(migrate.SettingDiffers).Items) {
		p.Line(terminal.Warn("Differs"), ": ", s.Name, " of ", b.Bucket, ": ", s.Detail)
	}
	if g := b.Report.Of(migrate.ResultExpired.Outcome()); g.Count > 0 {
		p.Line(terminal.Plural(g.Count, "old version"), " of ", b.Bucket, " not copied: ", g.Reason)
	}

	for _, s := range b.Unread {
		p.Line(terminal.Bad("Failed"), ": ", s.What, " of ", b.Bucket, ": ", s.Why)
	}
	for _, d := range differences {
		printDifference(p, b, d.result, d.text)
	}
	if b.Updated > 0 {
		p.Line(terminal.Plural(b.Updated, "object"), " of ", b.Bucket, " got the source's new tags, retention or legal hold")
	}
	if b.Deleted > 0 {
		p.Line(terminal.Plural(b.Deleted, "object"), " of ", b.Bucket, " deleted, since the source does not have it")
	}

	if b.BySize > 0 {
		p.Line(terminal.Plural(b.BySize, "object"), " of ", b.Bucket, " could be compared with the original by size only")
	}
	if b.Decrypted > 0 {
		p.Line(terminal.Warn("Copied without the encryption that the source had: "), terminal.Plural(b.Decrypted, "object"), " of ", b.Bucket,
			". Enable encryption in the target: for Hangar, see hangar seal --help")
	}
}

// differences are the results that leave an object different in the two stores, with their remedies.
var differences = []struct {
	result migrate.Result
	text   string
}{
	{migrate.ResultConflict, "changed on both sides, and not overwritten (--overwrite takes the source's, also for other changes in the target)"},
	{migrate.ResultSourceDeleted, "deleted in the source (--delete removes the copies)"},
	{migrate.ResultChanged, "changed in the target, and not overwritten"},
	{migrate.ResultTargetDeleted, "deleted in the target, and not copied again"},
	{migrate.ResultExtra, "only in the target, and not known as copies"},
}

func printDifference(p *terminal.Page, b *migrate.Copied, result migrate.Result, text string) {
	g := b.Report.Of(result.Outcome())
	if g.Count == 0 {
		return
	}

	p.Line(terminal.Plural(g.Count, "object"), " of ", b.Bucket, " ", text, ":")
	lines := make([]string, len(g.Items))
	for i, item := range g.Items {
		lines[i] = ledger.Item{Name: strconv.Quote(item.Name), Detail: item.Detail}.String()
	}
	for _, line := range slices.Compact(slices.Sorted(slices.Values(lines))) {
		p.Line("  ", line)
	}
	if more := g.Count - int64(len(g.Items)); more > 0 {
		p.Line("  and ", terminal.Count(more), " more: --report FILE lists all")
	}
}

// FirstKeys formats the first five keys of a list.
func FirstKeys(keys []string) (text string) {
	const enough = 5
	for i, k := range keys {
		if i == enough {
			return text + " …"
		}
		text += " " + strconv.Quote(k)
	}
	return text
}
