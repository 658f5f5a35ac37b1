package admin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
)

func (a *app) pauseCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "pause TABLE -- COMMAND [ARGUMENT …]",
		Short: "Hold the writers that use deltaskip while a command runs",
		Long: `pause lets another engine run a statement that would conflict with the writers that use deltaskip,
such as a DELETE by Spark in a table that the Kafka sink upserts into. It commits a version without
changes, runs the command, and ends with the command's exit code. The writers wait meanwhile, except
those that the command starts. An interrupt is passed on to the command, and the pause lasts until
the command has ended. If pause is killed, the writers go on after 20 seconds.`,
		Example: `  deltaskip pause ./customers -- spark-sql -f erase.sql`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.ArgsLenAtDash() != 1 || len(args) < 2 {
				return base.Usagef("give one table, then --, and then the command to run")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return a.pause(cmd.Context(), args[0], args[1:]) },
	}
}

func (a *app) pause(ctx context.Context, name string, command []string) error {
	if _, err := exec.LookPath(command[0]); err != nil {
		return base.InputError{Err: err}
	}
	t, err := a.OpenWriting(ctx, name, base.Writing{})
	if err != nil {
		return err
	}
	defer t.Close()
	a.Changed = "the command was not started"
	var ended *os.ProcessState
	var failed error
	err = t.Pause(ctx, func(ctx context.Context) error {
		fmt.Fprintf(a.Stderr, "The writers are paused, since version %d.\n", t.Head().Version)
		ended, failed = a.runPaused(ctx, command)
		return nil
	})
	if errors.Is(err, deltaskip.ErrPauseLapsed) { // the command has run, so its exit code still counts
		a.Warn(err)
		err = nil
	}
	switch {
	case err != nil:
		return t.Explain(err)
	case ended == nil || !ended.Exited():
		if ended != nil {
			a.Changed = fmt.Sprintf("the pause has ended, and the command was stopped (%s)", ended)
		}
		return fmt.Errorf("%s: %w", command[0], failed)
	case ctx.Err() != nil: // the command may have finished its work all the same, so only its exit code can tell
		fmt.Fprintf(a.Stderr, "The pause was interrupted, and lasted until the command ended with exit code %d.\n",
			ended.ExitCode())
	}
	if !ended.Success() {
		return base.ExitStatus(ended.ExitCode())
	}
	return nil
}

// runPaused runs a command, and returns how it ended; nil if it didn't start. After an interrupt it asks the command to
// stop, and the pause lasts until it has.
func (a *app) runPaused(ctx context.Context, command []string) (*os.ProcessState, error) {
	program := exec.CommandContext(ctx, command[0], command[1:]...)
	program.Env = append(os.Environ(), claims.PauseVariable+"="+claims.PausesIn(ctx))
	program.Cancel = func() error {
		if program.Process.Signal(syscall.SIGTERM) != nil { // Windows has no signals
			return program.Process.Kill()
		}
		return nil
	}
	a.Attach(program)
	err := program.Run()
	return program.ProcessState, err
}
