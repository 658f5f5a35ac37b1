package rows

import (
	"context"

	"github.com/spf13/cobra"

	live "github.com/deltaskip/deltaskip"
)

func (a *app) appendCommand() *cobra.Command {
	var f loadFlags
	cmd := &cobra.Command{
		Use:   "append TABLE [FILE …]",
		Short: "Add rows from Parquet, Arrow, JSON lines or CSV",
		Long:  `append adds rows to a table, in one commit. It writes them as it reads them, however many there are.`,
		Example: `  deltaskip append ./events monday.parquet tuesday.parquet
  deltaskip append ./customers customers.csv --create --schema 'zip string' --dry-run
  deltaskip append ./events --add-columns < events.jsonl`,
		RunE: func(cmd *cobra.Command, args []string) error { return a.runLoad(cmd, args, &f, appendRows) },
	}
	f.addTo(cmd)
	cmd.Flags().BoolVar(&f.DryRun, "dry-run", false, "change nothing, but read and check all rows")
	acceptYes(cmd)
	a.AddRepeatFlags(cmd)
	return cmd
}

// acceptYes lets scripts give --yes to a command that never asks, as they do to the other commands that write.
func acceptYes(cmd *cobra.Command) {
	cmd.Flags().BoolP("yes", "y", false, "")
	cmd.Flags().Lookup("yes").Hidden = true
}

func appendRows(ctx context.Context, l *load) error {
	if err := l.prepare(ctx, nil); err != nil || l.DryRun {
		return err
	}
	o := live.AppendOptions{AddColumns: l.addColumns, UserMetadata: l.userMetadata, Actions: l.Batch()}
	committed, err := l.table.AppendStream(ctx, o, l.rows(ctx, "written"))
	if err != nil {
		return l.explain(err, l.input.Before())
	}
	l.out.RowsInserted = l.input.Count()
	l.committed(ctx, committed)
	return nil
}
