package garage

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"
	"unicode/utf8"

	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

// table collects rows of cells. Scripts cut Garage's tables by columns and by line numbers, so the
// layout is the same: two spaces between columns, and no padding after a row's last cell.
type table [][]string

func (t *table) add(cells ...string) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = terminal.Clean(cell)
	}
	*t = append(*t, row)
}

// addList adds one row for each value, with the label in the first.
func (t *table) addList(label string, values []string) {
	for _, value := range values {
		t.add(label, value)
		label = ""
	}
}

func (t *table) print(w io.Writer) {
	widths := map[int]int{}
	for _, row := range *t {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}

	for _, row := range *t {
		var line strings.Builder
		for i, cell := range row {
			line.WriteString(cell)
			if i < len(row)-1 {
				line.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)+2))
			}
		}
		fmt.Fprintln(w, line.String())
	}
}

// shortID returns the 16 digits by which tables name a node or a bucket.
func shortID[ID ~string](id ID) string { return string(id[:min(len(id), 16)]) }

// abbreviate names the first of several values, and their number.
func abbreviate(values []string) string {
	if len(values) > 1 {
		return fmt.Sprintf("%s, ... (%d)", values[0], len(values))
	}
	return strings.Join(values, "")
}

func formatTime(t time.Time) string { return t.Local().Format("2006-01-02 15:04:05.000 -07:00") }
func formatDate(t time.Time) string { return t.Local().Format(time.DateOnly) }

func formatExpiration(t *time.Time) string {
	if t == nil {
		return "never"
	}
	return formatTime(*t)
}

func formatValidity(expired bool) string {
	if expired {
		return "EXPIRED"
	}
	return "valid"
}

// decimalSize changes to the next unit above a power of 1024, as Garage does: 10^9 is "1000.0 MB".
func decimalSize(bytes int64) string { return formatSize(bytes, 1000, 1024, "B") }

// binarySize changes to the next unit above a power of 1000.
func binarySize(bytes int64) string { return formatSize(bytes, 1024, 1000, "iB") }

func formatSize(bytes int64, unit, step float64, suffix string) string {
	n := float64(bytes)
	if n < unit {
		return fmt.Sprintf("%d B", bytes)
	}
	power := 1.0
	for n > math.Pow(step, power+1) {
		power++
	}
	return fmt.Sprintf("%.1f %c%s", n/math.Pow(unit, power), " KMGTPE"[int(power)], suffix)
}

func percent(part, whole int64) string {
	return fmt.Sprintf("%.1f%%", 100*float64(part)/float64(max(whole, 1)))
}
