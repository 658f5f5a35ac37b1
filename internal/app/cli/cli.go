// Package cli implements the deltaskip command. Programs pass in a function that opens tables, so it works with any
// kind of store.
//
//	cli        Main, the root command, help and completion
//	diagnose   explains conflicts     ┐
//	rows       reads and writes rows  ├ one file for each subcommand
//	admin      maintains tables       ┘
//	base       what these three share
//
// Most tests run whole command lines, so they are all here, and link one binary.
package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/app/cli/admin"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/cli/diagnose"
	"github.com/deltaskip/deltaskip/internal/app/cli/rows"
)

// The exit codes. Scripts rely on them.
const (
	exitDone     = 0
	exitError    = 1
	exitUsage    = 2
	exitConflict = 3
)

// Main runs the command with the arguments of the process, and exits.
func Main(open base.OpenStore, byName base.OpenInCatalog) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	base.FitWidth(os.Stdout)
	os.Exit(execute(ctx, base.NewApp(open, byName, base.TerminalInput(), os.Stdout, os.Stderr), os.Args[1:]))
}

// execute runs one command line and returns the exit code.
func execute(ctx context.Context, a *base.App, args []string) int {
	root := newRoot(a)
	root.SetArgs(args)
	root.SetOut(a.Stdout)
	root.SetErr(a.Stderr)
	err := checkSQLName(root, args)
	if err == nil {
		err = root.ExecuteContext(ctx)
	}
	err = a.Finish(err)
	stderr := a.Stderr
	var usage base.UsageError
	var input base.InputError
	var child base.ExitStatus
	switch {
	case err == nil:
		return exitDone
	case errors.As(err, &child):
		return int(child)
	case errors.Is(err, base.ErrConflict):
		return exitConflict
	case base.IsOtherVersion(err):
		fmt.Fprintf(stderr, "deltaskip: %s; because of --if-version, %s: read the table again\n",
			base.OneLine(err), base.Unchanged)
		return exitConflict
	case ctx.Err() != nil && !errors.Is(err, conflict.ErrOutcomeUnknown): // that error says what to look for
		fmt.Fprintf(stderr, "deltaskip: interrupted: %s\n", a.ChangesSoFar())
		return exitError
	case errors.As(err, &usage):
		fmt.Fprintf(stderr, "deltaskip: %s (see deltaskip %s--help)\n", base.OneLine(err), commandPrefix(root, args))
		return exitUsage
	case errors.As(err, &input):
		fmt.Fprintf(stderr, "deltaskip: %s\n", base.OneLine(err))
		return exitUsage
	default:
		fmt.Fprintf(stderr, "deltaskip: %s\n", base.OneLine(base.WithLimitFlag(err)))
		return exitError
	}
}

// commandPrefix returns the name of the subcommand in args and a space, or "" without a subcommand.
func commandPrefix(root *cobra.Command, args []string) string {
	cmd, _, err := root.Find(args)
	if err != nil || cmd == root {
		return ""
	}
	return cmd.Name() + " "
}

// newRoot returns the command with all its subcommands.
func newRoot(a *base.App) *cobra.Command {
	root := &cobra.Command{
		Use:     "deltaskip",
		Version: buildVersion(),
		Short:   "Prove from column statistics that Delta Lake transactions do not conflict",
		Long: `deltaskip reads the log of a Delta table. From the column statistics in the log it answers two
questions: Which files may contain rows that match a predicate? Does a transaction conflict with
the commits that got in first, and why? It also reads and writes the table's rows.

Did a job fail with a ConcurrentAppendException? Start with deltaskip check, and give it the
filter of the job.`,
		Example: `  deltaskip check ./events --where "site = 'a' AND id < 50"
  deltaskip history ./events
  deltaskip stats ./events --where "id < 50"
  deltaskip files ./events --where "id < 50 AND day = DATE '2026-01-01'"`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return base.Usagef("unknown command %q%s", args[0], base.Meant("", args[0], cmd.Commands()))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if err := noteAlias(a, cmd); err != nil {
				return err
			}
			return a.Prepare(cmd)
		},
	}
	setHelp(root)
	root.SetFlagErrorFunc(base.FlagError)
	a.AddFlags(root.PersistentFlags())
	root.AddCommand(diagnose.Commands(a)...)
	root.AddCommand(rows.Commands(a)...)
	root.AddCommand(admin.Commands(a)...)
	root.AddCommand(manCommand())
	completeValues(a, root)
	base.RefuseRepeats(root)
	return root
}
