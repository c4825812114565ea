package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// reportMode lets everybody read a report, which holds nothing secret.
const reportMode = 0o644

// row of a report.
type row struct {
	Name     string    `json:"name"`
	Value    float64   `json:"value"`
	Unit     string    `json:"unit"`
	Compared string    `json:"compared with,omitempty"`
	Ratio    *float64  `json:"ratio,omitempty"`
	Rounds   []float64 `json:"rounds,omitempty"` // each round's ratio, or its value if the row has no ratio
	Goal     string    `json:"goal,omitempty"`
	Met      *bool     `json:"met,omitempty"`
}

// atLeast and atMost set the goal of a row, for its ratio where it has one, else
// for its value.
func (r row) atLeast(goal float64) row { return r.goal("at least ", goal, r.measured() >= goal) }
func (r row) atMost(goal float64) row  { return r.goal("at most ", goal, r.measured() <= goal) }

func (r row) goal(words string, goal float64, met bool) row {
	r.Goal, r.Met = words+number(goal), &met
	return r
}

func (r row) measured() float64 {
	if r.Ratio != nil {
		return *r.Ratio
	}
	return r.Value
}

// against compares the row with another figure. It takes each round's ratio, and shows their median.
func (r row) against(name string, ratios ...float64) row {
	ratio := median(ratios)
	r.Compared, r.Ratio, r.Rounds = name, &ratio, ratios
	return r
}

// spread formats the lowest and the highest of the rounds.
func (r row) spread() string {
	if len(r.Rounds) < 2 {
		return ""
	}
	return fmt.Sprintf(" (%s–%s)", number(slices.Min(r.Rounds)), number(slices.Max(r.Rounds)))
}

// number formats a figure with about three significant digits.
func number(f float64) string {
	switch {
	case f == 0:
		return "0"
	case f >= 100 || f <= -100:
		return strconv.FormatFloat(f, 'f', 0, 64)
	case f >= 10 || f <= -10:
		return strconv.FormatFloat(f, 'f', 1, 64)
	case f >= 0.095 || f <= -0.095:
		return strconv.FormatFloat(f, 'f', 2, 64)
	}
	return strconv.FormatFloat(f, 'g', 2, 64)
}

// report of a run.
type report struct {
	section string // of test/bench/RESULTS.md
	commit  string
	text    string // a sentence on how it was run
	rows    []row
	chart   chart // shown above the table; may be nil
	// onlyRatios leaves the results to the JSON, because another table of the page has them for the same loads.
	onlyRatios bool
}

// writeJSON writes the rows to a file.
func (r report) writeJSON(file string) error {
	data, err := json.MarshalIndent(r.rows, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(data, '\n'), reportMode)
}

// writePage replaces the report's section of a Markdown page, which lies between
// two comments.
func (r report) writePage(file string) error {
	begin, end := "<!-- "+r.section+" -->\n", "<!-- end of "+r.section+" -->\n"
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, rest, ok1 := strings.Cut(string(data), begin)
	_, after, ok2 := strings.Cut(rest, end)
	if !ok1 || !ok2 {
		return fmt.Errorf("%s has no section between %q and %q", file, strings.TrimSpace(begin), strings.TrimSpace(end))
	}
	section := r.markdown()
	if r.chart != nil {
		if err := os.WriteFile(filepath.Join(filepath.Dir(file), chartFile), r.chart.svg(), reportMode); err != nil {
			return err
		}
		section = fmt.Sprintf("![%s](%s)\n\n%s", chartTitle, chartFile, section)
	}
	return os.WriteFile(file, []byte(before+begin+section+end+after), reportMode)
}

// markdown is the report as a table. Goals are for developers, so only the JSON has them.
func (r report) markdown() string {
	var b strings.Builder
	header := "| measurement | result | baseline | ratio |\n|---|---|---|---|"
	if r.onlyRatios {
		header = "| measurement | ratio |\n|---|---|"
	}
	fmt.Fprintf(&b, "Commit %s. %s\n\n%s\n", r.commit, r.text, header)
	for _, row := range r.rows {
		measured, ratio := strings.TrimSpace(number(row.Value)+" "+row.Unit), ""
		if row.Ratio != nil {
			ratio = number(*row.Ratio) + row.spread()
		} else {
			measured += row.spread()
		}
		if r.onlyRatios {
			fmt.Fprintf(&b, "| %s | %s |\n", row.Name, cmp.Or(ratio, measured))
		} else {
			fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", row.Name, measured, row.Compared, ratio)
		}
	}
	return b.String()
}

func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	s := slices.Sorted(slices.Values(values))
	return s[len(s)/2]
}
