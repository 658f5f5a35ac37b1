package base

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A single is the value of a flag that takes one value. It refuses a second one that differs, because the user may
// expect both to count.
type single struct {
	pflag.Value
	name string
	set  bool
}

// Set implements [pflag.Value].
func (s *single) Set(text string) error {
	before := s.String()
	if err := s.Value.Set(text); err != nil {
		return err
	}
	if s.set && s.String() != before {
		return &RepeatedError{s.name, before, s.String()}
	}
	s.set = true
	return nil
}

type RepeatedError struct{ Flag, First, Second string }

func (e *RepeatedError) Error() string {
	advice := "give it once"
	if e.Flag == "where" {
		advice = "join the predicates with AND or OR in one --where"
	}
	return fmt.Sprintf("--%s is given twice, as %.60q and as %.60q: %s", e.Flag, e.First, e.Second, advice)
}

// RefuseRepeats makes every flag of a command and its subcommands a [single], except for those that collect values.
func RefuseRepeats(cmd *cobra.Command) {
	wrap := func(f *pflag.Flag) {
		switch f.Value.(type) {
		case pflag.SliceValue, *Limits, *RowLimit, NameList, *single:
		default:
			f.Value = &single{Value: f.Value, name: f.Name}
		}
	}
	cmd.Flags().VisitAll(wrap)
	cmd.PersistentFlags().VisitAll(wrap)
	for _, sub := range cmd.Commands() {
		RefuseRepeats(sub)
	}
}

// inputFlags are the flags for which - means standard input.
var inputFlags = []string{"where", "where-json", "where-substrait", "queries", "error", "txn", "tables"}

// checkStandardInput refuses a command line that reads standard input twice. The second reader would find it empty.
func checkStandardInput(flags *pflag.FlagSet) error {
	var readers []string
	flags.Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, v := range values {
			if v == "-" && slices.Contains(inputFlags, f.Name) {
				readers = append(readers, "--"+f.Name)
			}
		}
	})
	if len(readers) > 1 {
		return Usagef("%s and %s both read standard input: give - only once", readers[0], readers[1])
	}
	return nil
}

// FlagError explains an error of parsing flags.
func FlagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	var repeated *RepeatedError
	var invalid *pflag.InvalidValueError
	switch {
	case errors.As(err, &unknown):
		var names []*cobra.Command
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			names = append(names, &cobra.Command{Use: f.Name, Run: func(*cobra.Command, []string) {}})
		})
		return Usagef("%w%s", err, Meant("--", unknown.GetSpecifiedName(), names))
	case errors.As(err, &repeated):
		return UsageError{Err: repeated}
	case errors.As(err, &invalid) && lacksWholeNumber(invalid):
		return Usagef("--%s %q is not a whole number", invalid.GetFlag().Name, invalid.GetValue())
	}
	return UsageError{Err: err}
}

// lacksWholeNumber reports whether an integer flag got other text. Since 1.1, pflag's errors don't wrap their cause.
func lacksWholeNumber(invalid *pflag.InvalidValueError) bool {
	_, err := strconv.ParseInt(invalid.GetValue(), 0, 64)
	return errors.Is(err, strconv.ErrSyntax) && strings.HasPrefix(invalid.GetFlag().Value.Type(), "int")
}

// Newest hides the default of a flag in help: it is the number that stands for the latest version.
func Newest(flags *pflag.FlagSet, name string) { flags.Lookup(name).DefValue = "0" }

// Meant suggests commands whose names are similar to an unknown name. It returns "" if there are none. For flags, the
// caller passes their names as commands, and "--" as dashes.
func Meant(dashes, name string, commands []*cobra.Command) string {
	all := &cobra.Command{SuggestionsMinimumDistance: 2}
	all.AddCommand(commands...)
	if like := all.SuggestionsFor(name); len(like) > 0 {
		return fmt.Sprintf("; did you mean %s%s?", dashes, strings.Join(like, ", "+dashes))
	}
	return ""
}

// OneTable checks the arguments of commands that take one table.
func OneTable(cmd *cobra.Command, args []string) error {
	if where := cmd.Flags().Lookup("where"); len(args) > 1 && where != nil && where.Changed {
		return Usagef(
			`give one TABLE, the directory that contains _delta_log, not %d arguments. If some of them belong to the `+
				`predicate, quote it: --where "id = 5"`, len(args))
	}
	if len(args) != 1 {
		return Usagef("give one TABLE, the directory that contains _delta_log, not %d arguments", len(args))
	}
	if args[0] == "" {
		return Usagef("TABLE is empty: give the directory that contains _delta_log")
	}
	args[0] = TableFolder(args[0]) // the command gets the same slice
	return nil
}
