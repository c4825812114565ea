package main

import "fmt"

const (
	chartFile  = "performance.svg" // beside the page
	chartTitle = "Requests a second, with three nodes each"

	// Both colours have a contrast above 4:1 on white and on black, so the chart needs no background.
	blue, grey = "#2b77e5", "#73797f"

	// Sizes are in pixels.
	chartWidth, titleHeight = 640, 32
	labelWidth, longestBar  = 120, 420
	barHeight, loadHeight   = 18, 52
)

// chart compares hexrd's rates with Vault's, on one linear scale from zero.
type chart []bars

// bars are the rates under one load.
type bars struct {
	load         string
	hexrd, vault float64
}

func (c chart) svg() []byte {
	highest := 1.0
	for _, b := range c {
		highest = max(highest, b.hexrd, b.vault)
	}
	svg := fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="14" fill="%s">
<text y="16" font-weight="bold">%s</text>
`, chartWidth, titleHeight+len(c)*loadHeight, grey, chartTitle)
	bar := func(y int, colour, store string, rate float64) {
		svg = fmt.Appendf(svg, `<g transform="translate(%d %d)" fill="%s"><rect height="%d" width="%.1f"/><text x="%.1[5]f" dx="6" y="14">%s %.0f</text></g>`+"\n",
			labelWidth, y, colour, barHeight, rate/highest*longestBar, store, rate)
	}
	for i, b := range c {
		y := titleHeight + i*loadHeight
		svg = fmt.Appendf(svg, `<text y="%d" dy="6">%s</text>`+"\n", y+barHeight, b.load)
		bar(y, blue, "hexrd", b.hexrd)
		bar(y+barHeight+2, grey, "Vault", b.vault)
	}
	return append(svg, "</svg>\n"...)
}
