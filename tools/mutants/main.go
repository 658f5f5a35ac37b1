//go:build linux

// Command mutants plants small faults in the code, and lists those that no test finds. It runs at the top of the
// checkout.
//
//	mutants                               the lines that differ from HEAD, or from -base
//	mutants -count 300 -seed 2 deciding   a random draw from the files of deciding.txt
//	mutants deltalog 'conflict/rebase*'   packages and files
//	mutants -errors maintenance           the checks for errors in a package
//
// A mutant changes one condition: it negates it, makes it false, ignores an operand of && or ||, or moves the boundary
// of a comparison. It leaves alone checks for errors, arithmetic, assembly, and code outside declared functions.
// With -errors, each mutant ignores an error instead: err != nil becomes false, or err == nil becomes true.
//
//  1. An overlay turns the mutants into switches, so each test program is built once.
//  2. Each test runs without mutants, with the cases that go test ./... gives it. The switches record which mutants
//     would change a value. The others can't affect that test.
//  3. The tests run cheapest first, with groups of those mutants on. A group that fails is divided.
//
// Mutants in a group can hide each other, so confirm a survivor with -group 1. A second run with the same -work
// continues the study. It repeats the tests of packages whose test code has changed. With -run, it repeats just the
// named tests, which is quicker, and is needed after a change of test data. To watch mutant 17 in a test:
//
//	MUTANTS=17 go test -vet=off -overlay WORK/overlay.json -run TestName ./conflict
//
// Tests run in a copy of the checkout, with their own home and temporary folder. That is no sandbox, and a mutant of
// code that deletes may delete other files. So root runs the tests as nobody, and other users should use a container.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
)

type options struct {
	work string

	// These draw the mutants of a new study.
	targets []string
	base    string
	seed    string
	count   int
	errors  bool

	// These apply to one run.
	packages string
	named    *regexp.Regexp // nil: all tests
	only     string
	group    int
	longest  float64
	workers  int
}

func main() {
	log.SetFlags(log.Ltime)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout); err != nil {
		log.Fatal(err)
	}
}

func parseFlags(args []string) (o options, _ error) {
	flags := flag.NewFlagSet("mutants", flag.ExitOnError)
	flags.Usage = func() {
		fmt.Fprintln(flags.Output(), "usage: mutants [FLAGS] [deciding | deciding/PACKAGE | PACKAGE | FILES]...")
		flags.PrintDefaults()
	}
	flags.StringVar(&o.work, "work", "", "`folder` of the study to begin or continue (default: a new temporary one)")
	flags.StringVar(&o.base, "base", "HEAD", "without arguments, mutate the lines that differ from this `commit`")
	flags.StringVar(&o.seed, "seed", "1", "random seed")
	flags.IntVar(&o.count, "count", 0, "number of mutants to draw (default: all)")
	flags.BoolVar(&o.errors, "errors", false, "mutate the checks for errors, instead of the other conditions")
	flags.StringVar(&o.packages, "tests", "", "`packages` whose tests run (default: those with mutants)")
	flags.Func("run", "run only the tests whose package:name matches a `regexp`, even if they have run before",
		func(pattern string) (err error) {
			o.named, err = regexp.Compile(pattern)
			return err
		})
	flags.StringVar(&o.only, "only", "", "try only these `mutants`: numbers or beginnings of paths, with spaces")
	flags.IntVar(&o.group, "group", 64, "most mutants that are on at once")
	flags.Float64Var(&o.longest, "longest", longestTest, "leave out tests that need more processor `seconds`")
	flags.IntVar(&o.workers, "workers", runtime.GOMAXPROCS(0), "tests that run at once")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if o.count < 0 || o.group < 1 || o.workers < 1 || o.longest <= 0 {
		return o, errors.New("-count, -group, -workers and -longest must be positive")
	}
	o.targets = flags.Args()
	if slices.ContainsFunc(o.targets, func(target string) bool { return strings.HasPrefix(target, "-") }) {
		return o, errors.New("put the flags before the packages and files")
	}
	return o, nil
}

func run(ctx context.Context, args []string, out io.Writer) error {
	o, err := parseFlags(args)
	if err != nil {
		return err
	}
	s, err := openStudy(o)
	if err != nil {
		return err
	}
	if len(s.Mutants) == 0 {
		_ = os.Remove(s.work) // the folder is empty, if it exists
		fmt.Fprintln(out, "found no condition to mutate: name a package, or an earlier commit with -base")
		return nil
	}
	log.Printf("%d mutants; to continue later, use -work %s", len(s.Mutants), s.work)
	err = s.advance(ctx)
	if err := errors.Join(err, s.close()); err != nil {
		return err
	}
	return s.report(out)
}
