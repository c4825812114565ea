package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/progress"
)

// output prints results as text and tables for people, or as one JSON object a line with the API's field names.
type output struct {
	w    io.Writer
	json bool
}

func outputOf(cmd *cobra.Command) output {
	return output{cmd.OutOrStdout(), cmd.Flag("output").Value.String() == "json"}
}

// outputFormat is the flag --output.
type outputFormat string

func (f *outputFormat) String() string { return string(*f) }
func (f *outputFormat) Type() string   { return "string" }

func (f *outputFormat) Set(format string) error {
	if format != "human" && format != "json" {
		return errors.New("use human or json")
	}
	*f = outputFormat(format)
	return nil
}

// one prints result as JSON, or the formatted line for people.
func (o output) one(result any, format string, args ...any) error {
	if o.json {
		return o.object(result)
	}
	_, err := fmt.Fprintf(o.w, format+"\n", args...)
	return err
}

// object prints an API message, or any other value, as a line of JSON.
func (o output) object(v any) error {
	if m, ok := v.(proto.Message); ok {
		v = hexrv1.ToJSON(m)
	}
	line, err := json.Marshal(v)
	if err == nil {
		_, err = fmt.Fprintln(o.w, hexrv1.Printable(string(line)))
	}
	return err
}

// table prints rows under a header. JSON rows are printed at once; rows for people are buffered and aligned until end
// is called. end also reports the first error.
type table struct {
	o   output
	tw  *tabwriter.Writer
	err error
}

func (o output) table(head string) *table {
	t := &table{o: o, tw: tabwriter.NewWriter(o.w, 0, 0, 2, ' ', 0)}
	if !o.json {
		_, _ = fmt.Fprintln(t.tw, head)
	}
	return t
}

func (t *table) row(v any, columns ...any) {
	if !t.o.json {
		t.line(columns...)
	} else if t.err == nil {
		t.err = t.o.object(v)
	}
}

// line adds a row for people. Agents wrote some of the text, so it escapes control characters.
func (t *table) line(columns ...any) {
	for i, c := range columns {
		if i > 0 {
			_, _ = fmt.Fprint(t.tw, "\t")
		}
		_, _ = fmt.Fprint(t.tw, hexrv1.Printable(fmt.Sprint(c)))
	}
	_, _ = fmt.Fprintln(t.tw)
}

func (t *table) end() error { return errors.Join(t.err, t.tw.Flush()) }

// pairs shows a map, in the order of its names.
func (o output) pairs(m map[string]string) error {
	if o.json {
		return o.object(m)
	}
	tw := tabwriter.NewWriter(o.w, 0, 0, 2, ' ', 0)
	for _, n := range slices.Sorted(maps.Keys(m)) {
		_, _ = fmt.Fprintf(tw, "%s\t%s\n", n, strings.ReplaceAll(strings.TrimSpace(m[n]), "\n", "\n\t"))
	}
	return tw.Flush()
}

// when shows a time to people; "-" where there is none.
func when(t *timestamppb.Timestamp) string {
	if t == nil {
		return "-"
	}
	return local(t.AsTime())
}

func local(t time.Time) string { return t.Local().Format(time.DateTime) }

// terminal returns w if that is a terminal, and else nil.
func terminal(w io.Writer) io.Writer {
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return nil
}

// progressLine returns a progress line on standard error, which shows nothing unless that is a terminal.
func progressLine(cmd *cobra.Command) *progress.Line {
	return progress.New(terminal(cmd.ErrOrStderr()))
}
