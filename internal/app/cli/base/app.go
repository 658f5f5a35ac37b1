// Package base has what the subcommands share: the common flags, input and output, opening tables, and reading a
// condition as people paste it.
package base

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deltaskip/deltaskip/internal/app/rowfile"
)

// App holds what all commands share: the output and the persistent flags.
type App struct {
	open           OpenStore
	Stdout, Stderr io.Writer
	Raw, rawErr    io.Writer     // under stdout and stderr, for binary output, colours and progress bars
	OutputFile     *outputFile   // of -o; nil without it
	Answers        *bufio.Reader // nil if standard input is no terminal
	// Changed is what the command has changed so far, in its own words: see [App.ChangesSoFar].
	Changed          string
	mayHaveCommitted atomic.Bool
	noted            []string // by note

	Format, Zone, Output            string
	asJSON                          bool
	Command                         string // name of the subcommand
	catalog                         catalogFlags
	repeat                          repeatFlags
	alsoRead                        []string
	CacheDir                        string
	cacheRows                       bool
	Limits                          Limits
	cpuProfile, memProfile, traceTo string
	stop                            []func() error

	finished chan struct{}  // is closed by Finish
	noticing sync.WaitGroup // the goroutines of noticeWaits
}

// NewApp returns the state of one run. It reads the answers to questions from terminal. If that is nil, it asks no
// questions.
func NewApp(open OpenStore, byName OpenInCatalog, terminal io.Reader, stdout, stderr io.Writer) *App {
	a := &App{
		Stdout:   &VisibleWriter{Writer: stdout},
		Stderr:   &VisibleWriter{Writer: stderr},
		Raw:      stdout,
		rawErr:   stderr,
		finished: make(chan struct{}),
	}
	if terminal != nil {
		a.Answers = bufio.NewReader(terminal)
	}
	a.open = a.withNotice(a.withCache(a.withCatalogs(open, byName)))
	return a
}

// ChangesSoFar tells the user what an interrupted command leaves behind. Some calls of the library commit in steps, so
// the table may have changed although the call has failed.
func (a *App) ChangesSoFar() string {
	if a.Changed != "" {
		return a.Changed
	}
	if a.mayHaveCommitted.Load() {
		return "the change is unfinished, and its first steps may be committed: run the command again"
	}
	return Unchanged
}

// An ExitStatus is the exit code of a program that a command has run. The command ends with the same code.
type ExitStatus int

func (s ExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(s)) }

// Attach gives a program the input and the outputs of the command.
func (a *App) Attach(program *exec.Cmd) {
	program.Stdin, program.Stdout, program.Stderr = os.Stdin, a.Raw, a.rawErr
}

// AddFlags adds the flags that all commands have.
func (a *App) AddFlags(flags *pflag.FlagSet) {
	flags.StringVar(&a.Format, "format", "text", "output format: `text|json`; deltaskip files also supports arrow")
	flags.BoolVar(&a.asJSON, "json", false, "same as --format json")
	flags.StringVarP(&a.Output, "output", "o", "", "write the output to `FILE`")
	flags.StringVar(&a.Zone, "zone", "",
		"time zone `NAME` of the sessions that read and write the table. Without it, commands that change rows refuse "+
			"local times, others take those in predicates as UTC, and those in partition values may be in any zone")
	flags.StringArrayVar(&a.alsoRead, "also-read", nil,
		"allow reading files in this `DIR` outside the table, if the log or a symbolic link refers to them; by "+
			"default, no other directory is read")
	flags.Var(&a.Limits, "limit", "raise a safety limit: `NAME=N`; the error message names the limit")
	a.catalog.addTo(flags)
	flags.StringVar(&a.CacheDir, "cache", os.Getenv(cacheVariable),
		"keep what is read from the logs of remote tables in this `DIR`, for later commands; the default "+
			"comes from "+cacheVariable)
	flags.BoolVar(&a.cacheRows, "cache-rows", false,
		"also keep up to 10 GiB of the pages that changes by key read, in the directory of --cache")
	flags.StringVar(&a.cpuProfile, "cpuprofile", "", "write a CPU profile to `FILE`")
	flags.StringVar(&a.memProfile, "memprofile", "", "write a heap profile to `FILE`")
	flags.StringVar(&a.traceTo, "trace", "", "write an execution trace to `FILE`")
}

// Prepare checks the persistent flags and starts the profiles.
func (a *App) Prepare(cmd *cobra.Command) error {
	a.Command = cmd.Name()
	if err := checkStandardInput(cmd.Flags()); err != nil {
		return err
	}
	if err := checkURLs(cmd); err != nil {
		return err
	}
	if err := a.chooseFormat(cmd); err != nil {
		return err
	}
	if _, err := a.Location(); err != nil {
		return err
	}
	if a.Output != "" {
		f, err := CreateOutput(cmd.Context(), a.Output)
		if err != nil {
			return err
		}
		a.OutputFile = f
		a.Raw = f.File
		a.Stdout = &VisibleWriter{Writer: f}
	}
	if a.cacheRows && a.CacheDir == "" {
		return Usagef("--cache-rows needs a directory: add --cache DIR")
	}
	if rowfile.Format(a.Format).Binary() && IsTerminal(a.Raw) {
		return Usagef("--format %s is binary, and would garble the terminal: add -o FILE, or pipe it to a program",
			a.Format)
	}
	return a.startProfiles()
}

// startProfiles starts the profiles that the flags ask for. finish writes them.
func (a *App) startProfiles() error {
	if a.cpuProfile != "" {
		f, err := os.Create(a.cpuProfile)
		if err != nil {
			return err
		}
		if err := pprof.StartCPUProfile(f); err != nil {
			return errors.Join(err, f.Close())
		}
		a.stop = append(a.stop, func() error { pprof.StopCPUProfile(); return f.Close() })
	}
	if a.traceTo != "" {
		f, err := os.Create(a.traceTo)
		if err != nil {
			return err
		}
		if err := trace.Start(f); err != nil {
			return errors.Join(err, f.Close())
		}
		a.stop = append(a.stop, func() error { trace.Stop(); return f.Close() })
	}
	if a.memProfile != "" {
		a.stop = append(a.stop, func() error {
			f, err := os.Create(a.memProfile)
			if err != nil {
				return err
			}
			runtime.GC() // so that the profile shows what is live
			return errors.Join(pprof.Lookup("heap").WriteTo(f, 0), f.Close())
		})
	}
	return nil
}

// Finish closes what the command has opened, and returns the error that it ends with.
func (a *App) Finish(err error) error {
	close(a.finished)
	a.noticing.Wait()
	answered := err == nil || errors.Is(err, ErrConflict) || errors.As(err, new(PartialError))
	var errs []error
	for _, stop := range a.stop {
		errs = append(errs, stop())
	}
	switch {
	case a.OutputFile != nil && answered:
		if err := a.OutputFile.Keep(); err != nil {
			return err
		}
	case a.OutputFile != nil:
		a.OutputFile.Discard()
	}
	return cmp.Or(err, errors.Join(errs...))
}

// WantsJSON reports whether the answer is to be JSON.
func (a *App) WantsJSON() bool { return a.Format == "json" }

// Print writes the result of a command to standard output: v if the user wants JSON, and otherwise what text writes.
func (a *App) Print(v any, text func(*bufio.Writer)) error {
	if a.WantsJSON() {
		return PrintJSON(a.Stdout, v)
	}
	return Buffered(a.Stdout, func(w *bufio.Writer) error { text(w); return nil })
}
