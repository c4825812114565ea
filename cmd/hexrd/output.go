package main

import (
	"bufio"
	"cmp"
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

// table prints rows under a header. It buffers them until end is called, which aligns the rows for people, and reports the first
// error. A table can continue after end.
type table struct {
	o       output // writes to buf
	buf     *bufio.Writer
	tw      *tabwriter.Writer // makes a write for each cell and each padding
	scratch []byte            // for a line
	err     error
}

func (o output) table(head string) *table {
	buf := bufio.NewWriterSize(o.w, 64<<10)
	t := &table{o: output{buf, o.json}, buf: buf, tw: tabwriter.NewWriter(buf, 0, 0, 2, ' ', 0)}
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
	line := t.scratch[:0]
	for i, c := range columns {
		if i > 0 {
			line = append(line, '\t')
		}
		text, isText := c.(string)
		if !isText {
			text = fmt.Sprint(c)
		}
		line = append(line, hexrv1.Printable(text)...)
	}
	t.scratch = append(line, '\n')
	_, _ = t.tw.Write(t.scratch)
}

func (t *table) end() error { return cmp.Or(t.err, t.tw.Flush(), t.buf.Flush()) }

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
