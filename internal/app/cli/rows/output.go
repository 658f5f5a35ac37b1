package rows

import (
	"context"
	"io"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/rowfile"
)

// rowOutput holds the flags of commands that print rows.
type rowOutput struct {
	limit    base.RowLimit
	verbatim bool
}

func (o *rowOutput) addTo(a *app, cmd *cobra.Command) {
	cmd.Annotations = map[string]string{base.PrintsRows: "true"}
	flags := cmd.Flags()
	flags.StringVar(&a.Format, "format", "text",
		"`FORMAT` of the rows: "+strings.Join(base.RowFormats, ", ")+"; by default table, or as the name after -o ends")
	flags.Lookup("format").DefValue = ""
	o.limit = base.RowLimit{Limits: &a.Limits, Rows: -1}
	flags.Var(&o.limit, "limit", "print at most `N` rows; NAME=N raises the safety limit that an error message names")
	flags.BoolVar(&o.verbatim, "verbatim", false,
		"in CSV, don't put an apostrophe before text that a spreadsheet would run as a formula")
}

// writeRows prints rows in the format that the user chose. It stops at the limit.
func (a *app) writeRows(ctx context.Context, o *rowOutput, s *arrow.Schema, rows rowfile.Stream) error {
	zone, err := a.Location()
	if err != nil {
		return err
	}
	if a.OutputFile != nil {
		a.OutputFile.AllOrNothing = true
	}
	options := rowfile.WriteOptions{
		Zone: zone, Verbatim: o.verbatim, ArrowFile: rowfile.IsArrowFile(a.Output), Note: a.Note,
	}
	out, bar := a.Raw, &base.Steps{App: a.App}
	if base.IsTerminal(a.Raw) {
		out, bar.App = a.Stdout, nil // a bar would mix with the rows
		options.MaxLine = base.Width
	}
	bar.Begin("rows", -1)
	defer bar.End()
	limited := func(yield func(arrow.RecordBatch, error) bool) {
		left := o.limit.Rows
		if left == 0 {
			return
		}
		for batch, err := range rows {
			if err == nil && left > 0 {
				batch = batch.NewSlice(0, min(left, batch.NumRows()))
				left -= batch.NumRows()
			} else if err == nil {
				batch.Retain()
			}
			more := yield(batch, err)
			if err == nil {
				bar.Add(int(batch.NumRows()))
				batch.Release()
			}
			if !more || left == 0 {
				return
			}
		}
	}
	return rowfile.Write(&interruptibleWriter{ctx: ctx, out: out}, rowfile.Format(a.Format), s, limited, options)
}

// An interruptibleWriter stops waiting for a full pipe when its context ends.
type interruptibleWriter struct {
	ctx    context.Context
	out    io.Writer
	buffer []byte // a write that is left behind must not read the caller's memory
}

// Write implements [io.Writer].
func (w *interruptibleWriter) Write(p []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	w.buffer = append(w.buffer[:0], p...)
	return base.Await(w.ctx, func() (int, error) { return w.out.Write(w.buffer) })
}
