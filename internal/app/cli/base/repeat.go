package base

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	state "github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/private"
)

// repeatFlags are the flags by which a script can safely run a write again.
type repeatFlags struct {
	appID          string
	batch, version number
}

// A number is a flag for a decimal number from 0. Other flags of integers would read 010 as 8.
type number struct{ value *int64 }

func (n *number) Type() string { return "int" }

func (n *number) String() string {
	if n.value == nil {
		return ""
	}
	return strconv.FormatInt(*n.value, 10)
}

func (n *number) Set(text string) error {
	value, err := strconv.ParseInt(text, 10, 64)
	if err != nil || value < 0 {
		return errors.New("give a whole number from 0")
	}
	n.value = &value
	return nil
}

// AddIfVersion adds --if-version to a command that opens its table with [App.OpenWriting].
func (a *App) AddIfVersion(cmd *cobra.Command) {
	cmd.Flags().Var(&a.repeat.version, "if-version",
		"fail with exit code 3 unless this `VERSION` is still the table's newest one at the commit")
}

// AddRepeatFlags adds --if-version, --app-id and --batch to a command that has its RunE. The first argument must be the
// table. The command opens it with [App.OpenWriting], commits [App.Batch], and wraps the errors of both.
func (a *App) AddRepeatFlags(cmd *cobra.Command) {
	f := &a.repeat
	a.AddIfVersion(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.appID, "app-id", "", "with --batch: the `NAME` of the job that numbers its batches")
	flags.Var(&f.batch, "batch",
		"commit as this batch `NUMBER` of --app-id; if the table has it or a later one, succeed and change nothing")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if numbered := flags.Changed("app-id") || flags.Changed("batch"); numbered && a.Batch() == nil {
			return Usagef("give both --app-id NAME and --batch NUMBER")
		}
		return a.unlessRepeated(cmd.Context(), args[0], run(cmd, args))
	}
}

// Batch returns the actions for --app-id and --batch, or nil without these flags.
func (a *App) Batch() []live.Action {
	f := &a.repeat
	if f.appID == "" || f.batch.value == nil {
		return nil
	}
	return []live.Action{&live.Txn{AppID: f.appID, Version: *f.batch.value}}
}

// RequiresVersion reports whether the command has --if-version.
func (a *App) RequiresVersion() bool { return a.repeat.version.value != nil }

// IsOtherVersion reports whether a command has failed because of --if-version.
func IsOtherVersion(err error) bool { return errors.As(err, new(*state.VersionError)) }

// checkRepeat ends a command before its work if the table has its batch, or isn't at its version. The batch comes
// first, because the commit of an earlier run has made the table newer. The commit tests both again.
func (a *App) checkRepeat(ctx context.Context, t *live.Table) error {
	f := &a.repeat
	if a.Batch() != nil {
		last, err := t.LastBatch(ctx, f.appID)
		if err != nil {
			return err
		}
		if last != nil && last.Version >= *f.batch.value {
			return live.ErrAlreadyCommitted
		}
	}
	if a.RequiresVersion() {
		return private.Of(t).RequireVersion(*f.version.value)
	}
	return nil
}

// repeatedJSON is the answer of a command whose batch the table already has.
type repeatedJSON struct {
	AlreadyCommitted bool  `json:"alreadyCommitted"`
	LastBatch        int64 `json:"lastBatch"`
	Version          int64 `json:"version"` // the newest one
}

// unlessRepeated returns the error of a command, unless another run has committed its batch. Then it prints the answer.
func (a *App) unlessRepeated(ctx context.Context, name string, refusal error) error {
	f := a.repeat
	committed := errors.Is(refusal, live.ErrAlreadyCommitted)
	if a.Batch() == nil || !committed && !IsOtherVersion(refusal) {
		return refusal
	}
	a.repeat = repeatFlags{} // or opening would fail again
	t, err := a.OpenReading(ctx, name)
	if err != nil {
		return err
	}
	defer t.Close()
	last, err := t.LastBatch(ctx, f.appID)
	if err != nil {
		return t.Explain(err)
	}
	// A later batch that was committed while the command ran says nothing about this one.
	if last == nil || !committed && last.Version != *f.batch.value {
		return refusal
	}
	out := repeatedJSON{AlreadyCommitted: true, LastBatch: last.Version, Version: t.Head().Version}
	return a.Print(out, func(w *bufio.Writer) {
		fmt.Fprintf(w, "the table already has batch %d of %q: %s\n", last.Version, f.appID, Unchanged)
	})
}
