package main

import (
	"fmt"
	"html"
	"slices"
	"strings"
)

// Dimensions of the chart, in pixels. It has two columns of panels.
const (
	panelWidth = 430
	labelWidth = 125
	barWidth   = 190
	rowHeight  = 24
)

// chart draws warp's four workloads as SVG: one panel each, with a bar for each server. The first
// server is highlighted.
func (c *comparison) chart() string {
	var b strings.Builder
	panelHeight := (len(c.servers) + 2) * rowHeight
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="13" fill="#222">`+"\n", 2*panelWidth, 2*panelHeight)
	b.WriteString("<title>Throughput of each store; longer bars are better</title>\n" + `<rect width="100%" height="100%" fill="#fff"/>` + "\n")
	for _, w := range c.done {
		panel := slices.Index([]string{signedPut, warpGet, warpMixed, warpList}, w.name)
		if panel < 0 || w.clients == 1 {
			continue
		}

		fmt.Fprintf(&b, `<g transform="translate(%d %d)">`+"\n", panel%2*panelWidth, panel/2*panelHeight)
		fmt.Fprintf(&b, `<text x="%d" y="%d" font-weight="bold">%s</text>`+"\n", labelWidth, rowHeight, html.EscapeString(w.title()))
		best := w.best(c.servers)
		for i, v := range c.servers {
			r, color := w.results[v.name], "#9aa5b1"
			if i == 0 {
				color = "#1f6feb"
			}
			y := (i + 2) * rowHeight
			width := int(barWidth * throughput(r) / best)
			fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="end">%s</text>`, labelWidth-8, y, html.EscapeString(v.name))
			fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%d" height="18" fill="%s"/>`, labelWidth, y-14, width, color)
			fmt.Fprintf(&b, `<text x="%d" y="%d">%s</text>`+"\n", labelWidth+width+6, y, w.rate(r))
		}
		b.WriteString("</g>\n")
	}
	return b.String() + "</svg>\n"
}
