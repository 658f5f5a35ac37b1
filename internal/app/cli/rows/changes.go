package rows

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/shellword"
)

// changesFlags are the flags of deltaskip changes.
type changesFlags struct {
	rowOutput
	from, to string
	follow   bool
}

func (a *app) changesCommand() *cobra.Command {
	var f changesFlags
	cmd := &cobra.Command{
		Use:   "changes TABLE",
		Short: "Print the rows that commits inserted, updated and deleted",
		Long: `changes prints the change data feed, version by version. Each row also has _change_type,
_commit_version and _commit_timestamp, as in Spark's table_changes.

Updates, and deletes that rewrite files, need the table property delta.enableChangeDataFeed.
Appends, and deletes by deletion vectors, don't.`,
		Example: `  deltaskip changes ./events --from 12 --to 15
  deltaskip changes ./events --from next --follow --format jsonl`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case f.follow && a.Format == "parquet":
				return base.Usagef("a Parquet file can't be read before it ends: with --follow, give another --format")
			case f.follow && a.Output != "":
				return base.Usagef("-o keeps only complete output, and --follow doesn't end: redirect it with >> FILE")
			}
			return a.changes(cmd.Context(), args[0], &f)
		},
	}
	f.addTo(a, cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.from, "from", "0", "first `VERSION`, or a time; next leaves out all that is committed already")
	flags.StringVar(&f.to, "to", "", "last `VERSION`, or a time; by default, the latest")
	flags.BoolVarP(&f.follow, "follow", "f", false, "wait for new versions, and print them as they come")
	return cmd
}

// versionOrTime reads a flag that has a version, a time, or nothing.
func (a *app) versionOrTime(flag, text string) (version *int64, at time.Time, err error) {
	if text == "" {
		return nil, at, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n < 0 {
		return nil, at, base.Usagef("%s %d: versions begin at 0", flag, n)
	} else if err == nil {
		return &n, at, nil
	}
	zone, err := a.Location()
	if err == nil {
		at, err = base.ParseTime(flag, text, zone)
	}
	return nil, at, err
}

func (a *app) changes(ctx context.Context, name string, f *changesFlags) (err error) {
	q := live.ChangeQuery{Follow: f.follow}
	var from *int64
	if f.from != "next" {
		if from, q.FromTime, err = a.versionOrTime("--from", f.from); err != nil {
			return err
		}
	}
	if q.To, q.ToTime, err = a.versionOrTime("--to", f.to); err != nil {
		return err
	}
	t, err := a.OpenReading(ctx, name)
	if err != nil {
		return err
	}
	defer t.Close()
	if from != nil {
		q.From = *from
	} else if f.from == "next" {
		q.From = t.Head().Version + 1
	}
	goOn := "--from " + shellword.Of(f.from)
	q.AfterVersion = func(version int64) error {
		goOn = fmt.Sprint("--from ", version+1)
		if f.follow {
			a.Changed = fmt.Sprintf("printed all changes up to version %d; go on with %s", version, goOn)
		}
		return nil
	}
	s, err := t.ChangesSchema(ctx, q)
	if err == nil {
		err = a.writeRows(ctx, &f.rowOutput, s, func(yield func(arrow.RecordBatch, error) bool) {
			for batch, err := range t.Changes(ctx, q) {
				if err == nil && a.Format != "jsonl" && !batch.Schema().Equal(s) {
					err = fmt.Errorf("the table's columns have changed, which only jsonl can show: go on with %s", goOn)
				}
				if !yield(batch, err) {
					return
				}
			}
		})
	}
	a.NoteQuery(t)
	beyondLog := q.From > t.Head().Version+1
	if bad, ok := errors.AsType[*live.ChangesError](err); ok && !beyondLog {
		if later, ok := startAfter(ctx, t.Table, bad); ok {
			err = fmt.Errorf("%w; to try the later versions, use --from %d", err, later)
		}
	}
	return t.Explain(err)
}

// startAfter returns the first version at which a reader can begin again after an error, if it knows one.
func startAfter(ctx context.Context, t *live.Table, bad *live.ChangesError) (version int64, ok bool) {
	version = bad.Version + 1
	if errors.Is(bad, live.ErrSchemaChanged) {
		version = bad.Version
	}
	_, err := t.ChangesSchema(ctx, live.ChangeQuery{From: version, To: &version})
	if expired, ok := errors.AsType[*deltalog.VersionError](err); ok {
		return expired.Oldest, true
	}
	return version, err == nil
}
