package base

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/rows"
)

// Limits are the safety limits that --limit sets, by the names that error messages use. Zero means the default.
type Limits struct {
	rows.Limits
	maxActionBytes, maxJSONBytes, maxSidecars int
	maxCommitBytes, MaxMemoryBytes            int64
	MaxLineBytes, MaxColumns                  int
	MaxBatchBytes, MaxUpsertBytes             int64
	given                                     []string
}

func (l *Limits) byName() map[string]any {
	return map[string]any{
		"MaxActionBytes": &l.maxActionBytes, "MaxCommitBytes": &l.maxCommitBytes, "MaxMemoryBytes": &l.MaxMemoryBytes,
		"MaxJSONBytes": &l.maxJSONBytes, "MaxSidecars": &l.maxSidecars, "MaxPageBytes": &l.MaxPageBytes,
		"MaxFooterBytes": &l.MaxFooterBytes, "MaxRows": &l.MaxRows,
		"MaxVectorBytes": &l.MaxVectorBytes, "MaxVectorRows": &l.MaxVectorRows,
		"MaxLineBytes": &l.MaxLineBytes, "MaxBatchBytes": &l.MaxBatchBytes, "MaxUpsertBytes": &l.MaxUpsertBytes,
		"MaxColumns": &l.MaxColumns,
	}
}

// LimitNames returns the names that --limit takes, in order.
func LimitNames() []string { return slices.Sorted(maps.Keys(new(Limits).byName())) }

// WithLimitFlag adds the flag to an error about a limit that --limit can raise.
func WithLimitFlag(err error) error {
	limit, ok := errors.AsType[*action.LimitError](err)
	if !ok || !slices.Contains(LimitNames(), limit.Option) {
		return err
	}
	return fmt.Errorf("%w (--limit %s=N)", err, limit.Option)
}

// Set implements [pflag.Value].
func (l *Limits) Set(text string) error {
	name, value, _ := strings.Cut(text, "=")
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || n <= 0 || int64(int(n)) != n {
		return fmt.Errorf("give NAME=N, where N is a plain number, more than 0")
	}
	switch to := l.byName()[name].(type) {
	case *int:
		*to = int(n)
	case *int64:
		*to = n
	default:
		return fmt.Errorf("unknown limit %s: give one of %s", name, strings.Join(LimitNames(), ", "))
	}
	l.given = append(l.given, text)
	return nil
}

// String implements [pflag.Value].
func (l *Limits) String() string { return strings.Join(l.given, ",") }

// Type implements [pflag.Value].
func (l *Limits) Type() string { return "NAME=N" }

func (a *App) logOptions() deltalog.Options {
	l := &a.Limits
	return deltalog.Options{
		MaxActionBytes: l.maxActionBytes, MaxCommitBytes: l.maxCommitBytes,
		Checkpoint: checkpoint.Options{
			MaxPageBytes: l.MaxPageBytes, MaxFooterBytes: l.MaxFooterBytes, MaxJSONBytes: int64(l.maxJSONBytes),
			MaxRows:     l.MaxRows,
			MaxSidecars: l.maxSidecars,
		},
	}
}

// A RowLimit is the flag --limit of a command that prints rows. It also takes the safety limits of all commands.
type RowLimit struct {
	*Limits
	Rows int64 // -1 means all
}

// Set implements [pflag.Value].
func (l *RowLimit) Set(text string) error {
	if strings.Contains(text, "=") {
		return l.Limits.Set(text)
	}
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil || n < 0:
		return fmt.Errorf("give a number of rows, or NAME=N")
	case l.Rows >= 0 && l.Rows != n:
		return &RepeatedError{"limit", fmt.Sprint(l.Rows), text}
	}
	l.Rows = n
	return nil
}
