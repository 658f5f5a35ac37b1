package diagnose

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	pretty "github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/history"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

const logFolder = "_delta_log"

// findTables returns the tables that arguments name: tables, or folders with tables in them, at any depth. list is a
// file with one argument on each line; it may be empty.
func findTables(ctx context.Context, args []string, list string) (tables []string, err error) {
	args, err = base.ExpandWildcards(args)
	if err != nil {
		return nil, err
	}
	if list != "" {
		in, name, err := base.OpenText(ctx, list)
		if err != nil {
			return nil, err
		}
		defer in.Close()
		for line, err := range base.InputLines(in) {
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			if line := strings.TrimSpace(string(line)); line != "" && !strings.HasPrefix(line, "#") {
				args = append(args, line)
			}
		}
	}
	for _, arg := range args {
		arg = base.TableFolder(arg)
		if strings.Contains(arg, "://") || isTable(arg) {
			tables = append(tables, arg)
			continue
		}
		found, err := tablesIn(arg)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 { // opening it gives the right error
			found = []string{arg}
		}
		tables = append(tables, found...)
	}
	return tables, nil
}

func isTable(folder string) bool {
	info, err := os.Stat(filepath.Join(folder, logFolder))
	return err == nil && info.IsDir()
}

// tablesIn returns the tables in a folder. It doesn't look for tables inside of tables.
func tablesIn(folder string) (tables []string, err error) {
	err = filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist) && path == folder:
			return fs.SkipAll
		case err != nil:
			return err
		case !entry.IsDir():
			return nil
		case isTable(path):
			tables = append(tables, path)
			return fs.SkipDir
		}
		return nil
	})
	return tables, err
}

// A tableJSON is the summary of one table's history.
type tableJSON struct {
	Table       string `json:"table"`
	Commits     int    `json:"commits"`
	Races       int    `json:"races"`
	Conflicting int    `json:"conflicting"` // in mode off at the table's level
	Avoidable   int    `json:"avoidable"`   // of these, in mode stats
	Error       string `json:"error,omitempty"`
}

type TablesJSON struct {
	Tables []tableJSON `json:"tables"` // the most avoidable conflicts first
	Note   string      `json:"note"`
}

// histories summarizes the histories of several tables.
func (a *app) histories(ctx context.Context, tables []string, o history.Options) error {
	out := TablesJSON{Tables: make([]tableJSON, len(tables)), Note: historyNote}
	bar := a.Progress(int64(len(tables)), "tables")
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(ordered.Decoders())
	for i, dir := range tables {
		group.Go(func() error {
			t := &out.Tables[i]
			t.Table = dir
			report, err := a.replay(ctx, dir, o)
			if err == nil {
				total := report.Total()
				t.Commits = total.Commits
				t.Races = total.Races
				t.Conflicting = total.Conflicting
				t.Avoidable = total.Avoidable
			} else {
				t.Error = base.OneLine(err)
			}
			_ = bar.Add(1)
			return ctx.Err()
		})
	}
	if err := errors.Join(group.Wait(), bar.Finish()); err != nil {
		return err
	}
	slices.SortStableFunc(out.Tables, func(x, y tableJSON) int {
		return cmp.Or(cmp.Compare(y.Avoidable, x.Avoidable), cmp.Compare(y.Conflicting, x.Conflicting),
			cmp.Compare(y.Races, x.Races))
	})
	failed := 0
	for _, t := range out.Tables {
		if t.Error != "" {
			failed++
		}
	}
	err := a.Print(out, out.print)
	if err == nil && failed > 0 {
		err = fmt.Errorf("%d of %s could not be read", failed, base.Count(len(tables), "table"))
	}
	return err
}

// replay replays the history of one table.
func (a *app) replay(ctx context.Context, dir string, o history.Options) (*history.Report, error) {
	store, log, err := a.OpenLog(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	o.Table = dir
	return history.Replay(ctx, log, o)
}

// folder returns the folder that all tables have in common, with a slash at its end. It returns "" if there is none.
func (out *TablesJSON) folder() string {
	common := out.Tables[0].Table
	for _, t := range out.Tables {
		for !strings.HasPrefix(t.Table, common) {
			common = common[:len(common)-1]
		}
	}
	return common[:strings.LastIndexAny(common, `/\`)+1]
}

func (out *TablesJSON) print(w *bufio.Writer) {
	folder := out.folder()
	if folder != "" {
		base.Wrap(w, 0, 2, "Tables in "+folder+":")
	}
	t := base.NewTable()
	t.AppendHeader(pretty.Row{"table", "commits", "raced", "conflicts, off", "avoidable"})
	for _, row := range out.Tables {
		if row.Error == "" {
			t.AppendRow(pretty.Row{
				base.OnOneLine(strings.TrimPrefix(row.Table, folder)), row.Commits, row.Races, row.Conflicting,
				row.Avoidable,
			})
		}
	}
	const numbers = 45
	t.SetColumnConfigs([]pretty.ColumnConfig{
		{Name: "table", WidthMax: max(base.Width-numbers, base.MinWidth), WidthMaxEnforcer: text.WrapHard},
	})
	fmt.Fprintf(w, "%s\n\n", t.Render())
	for _, row := range out.Tables {
		if row.Error != "" {
			base.Wrap(w, 0, 2, fmt.Sprintf("%s: %s", row.Table, row.Error))
		}
	}
	base.Wrap(w, 0, 0,
		"Avoidable: conflicts of mode off, at the isolation level of the table, that column statistics rule out. "+
			historyNote)
}
