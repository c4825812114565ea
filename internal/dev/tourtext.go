package dev

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const tourWidth = 120 // columns

// foldCommand breaks a long command line before the program that `hexrd dev exec` runs.
func foldCommand(line string) string {
	if len(line) <= tourWidth {
		return line
	}
	return strings.Replace(line, " -- ", " -- \\\n      ", 1)
}

// indentOutput indents a command's output, and breaks long lines between words.
func indentOutput(text string) string {
	const indent = "    "
	var out strings.Builder
	for line := range strings.SplitSeq(text, "\n") {
		for len(indent+line) > tourWidth {
			space := strings.LastIndexByte(line[:tourWidth-len(indent)+1], ' ')
			if space < 0 {
				break
			}
			out.WriteString(indent + line[:space] + "\n")
			line = line[space+1:]
		}
		out.WriteString(indent + line + "\n")
	}
	return out.String()
}

// withoutFiles removes the columns DATA and LOG from a table of nodes.
func withoutFiles(table string) string {
	lines := strings.Split(table, "\n")
	if end := strings.Index(lines[0], "DATA"); end >= 0 {
		for i, line := range lines {
			lines[i] = strings.TrimRight(line[:min(end, len(line))], " ")
		}
	}
	return strings.Join(lines, "\n")
}

// storyRows makes a table of the audit rows that the tour's steps are about, from the JSON lines of all rows.
func storyRows(rows string) string {
	var out strings.Builder
	table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(table, "INDEX\tNODE\tCALLER\tOPERATION\tPATH\tOUTCOME")
	shown, others := 0, 0
	for line := range strings.Lines(rows) {
		var r struct {
			Index                                  json.Number
			Node, Caller, Operation, Path, Outcome string
		}
		if json.Unmarshal([]byte(line), &r) != nil {
			return rows // with the command's error message
		}
		// The joins before the first put only set up the cluster.
		if slices.Contains([]string{"put", "get", "use"}, r.Operation) || r.Operation == "member.join" && shown > 0 {
			shown++
			_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", r.Index, r.Node, hexrv1.SplitID(r.Caller).Path, r.Operation, r.Path, r.Outcome)
		} else {
			others++
		}
	}
	_ = table.Flush()
	return fmt.Sprintf("%s(and %d more rows, mostly from setting up the cluster)", &out, others)
}
