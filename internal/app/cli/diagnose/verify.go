package diagnose

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/pflag"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/verify"
)

const (
	// A faulty writer may have spoiled every file, so the lists of stats --verify have limits.
	listedInText = 20
	listedInJSON = 10_000

	shownValueWidth = 80 // characters of a value in text
)

// VerifyJSON is the answer of deltaskip stats --verify.
type VerifyJSON struct {
	Version         int64            `json:"version"`
	Files           int64            `json:"files"`
	Checked         int64            `json:"checked"` // files that were read completely
	Share           float64          `json:"share"`   // of the files; 1 of none
	Rows            int64            `json:"rows"`    // of the checked files
	FalseFiles      int64            `json:"falseFiles"`
	FalseStatistics int64            `json:"falseStatistics"`
	False           []falsehoodJSON  `json:"false"`
	UnreadableFiles int64            `json:"unreadableFiles"`
	Unreadable      []unreadableJSON `json:"unreadable"`
}

type falsehoodJSON struct {
	Path      string           `json:"path"`
	Column    string           `json:"column,omitempty"`
	Statistic verify.Statistic `json:"statistic"`
	InStruct  bool             `json:"inStruct,omitempty"`
	Logged    string           `json:"logged"`
	Found     string           `json:"found"`
}

type unreadableJSON struct {
	Path  string `json:"path"`
	Error string `json:"error"`
}

// checkVerify rejects the flags that would have no effect with --verify, or without it.
func (f *statsFlags) checkVerify(flags *pflag.FlagSet) error {
	if flags.Changed("sample") && !f.verify {
		return base.Usagef("--sample needs --verify")
	}
	if flags.Changed("sample") && f.sample < 1 {
		return base.Usagef("--sample %d: give at least 1 file", f.sample)
	}
	for _, name := range []string{"where", "where-json", "where-substrait", "html", "svg"} {
		if f.verify && flags.Changed(name) {
			return base.Usagef("--verify can't be combined with --%s", name)
		}
	}
	return nil
}

func (a *app) verifyStats(ctx context.Context, dir string, f statsFlags) error {
	t, err := a.openTable(ctx, dir, f.at)
	if err != nil {
		return err
	}
	defer t.Close()
	o, err := a.verifyOptions(ctx, t, f)
	if err != nil {
		return err
	}
	steps := &base.Steps{App: a.App}
	o.Progress = func(done, total int64) {
		if done == 1 {
			steps.Pass(total)
		}
		steps.One()
	}
	report, err := verify.Table(ctx, t.snapshot, o)
	steps.End()
	if err != nil {
		return err
	}
	out := newVerifyJSON(t.snapshot.Version, report)
	switch err := a.Print(out, out.print); {
	case err != nil:
		return err
	case out.FalseFiles > 0: // the unreadable files couldn't change this answer
		return base.ErrConflict
	case out.UnreadableFiles > 0:
		return fmt.Errorf("%s couldn't be read", base.Count(out.UnreadableFiles, "file"))
	}
	return nil
}

func (a *app) verifyOptions(ctx context.Context, t *table, f statsFlags) (o verify.Options, err error) {
	o = verify.Options{Sample: f.sample, Seed: rand.Uint64(), MaxListed: listedInText, Zone: t.writers}
	if a.WantsJSON() {
		o.MaxListed = listedInJSON
	}
	for _, name := range f.columns {
		c, err := t.column(name)
		if err != nil {
			return o, err
		}
		if c.Partition {
			fmt.Fprintf(a.Stderr, "%s is a partition column, so it has no statistics to check.\n", c)
		}
		o.Columns = append(o.Columns, c)
	}
	o.Source, err = a.Source(ctx, t.dir, t.store)
	return o, err
}

func newVerifyJSON(version int64, r *verify.Report) *VerifyJSON {
	out := &VerifyJSON{
		Version: version, Files: r.Files, Checked: r.Checked, Share: 1, Rows: r.Rows,
		FalseFiles: r.FalseFiles, FalseStatistics: r.FalseStatistics, False: []falsehoodJSON{},
		UnreadableFiles: r.UnreadableFiles, Unreadable: []unreadableJSON{},
	}
	if r.Files > 0 {
		out.Share = float64(r.Checked) / float64(r.Files)
	}
	for _, f := range r.False {
		wrong := falsehoodJSON{
			Path: f.Path, Statistic: f.Statistic, InStruct: f.InStruct, Logged: f.Logged, Found: f.Found,
		}
		if f.Column != nil {
			wrong.Column = f.Column.String()
		}
		out.False = append(out.False, wrong)
	}
	for _, f := range r.Unreadable {
		out.Unreadable = append(out.Unreadable, unreadableJSON{Path: f.Path, Error: base.OneLine(f.Err)})
	}
	return out
}

const repairAdvice = `
Queries, changes and conflict checks can miss rows of files with false statistics. To repair the
table, stop its writers and write its rows again:

  deltaskip read TABLE --format parquet -o rows.parquet
  deltaskip overwrite TABLE rows.parquet

To repair one partition, give both commands the same --where, with only partition columns.
`

func (v *VerifyJSON) print(w *bufio.Writer) {
	fmt.Fprintf(w, "version %d: checked %d of %s (%s), with %s\n",
		v.Version, v.Checked, base.Count(v.Files, "file"), percent(v.Share), base.Count(v.Rows, "row"))
	if v.FalseFiles == 0 && v.Checked > 0 {
		fmt.Fprintln(w, "In the checked files, the statistics that deltaskip uses agree with the rows.")
	}
	if v.UnreadableFiles > 0 {
		v.printUnreadable(w)
	}
	if v.FalseFiles > 0 {
		v.printFalse(w)
		w.WriteString(repairAdvice)
	}
}

func (v *VerifyJSON) printUnreadable(w *bufio.Writer) {
	fmt.Fprintf(w, "\n%s couldn't be read:\n", base.Count(v.UnreadableFiles, "file"))
	for _, f := range v.Unreadable {
		fmt.Fprintf(w, "  %s\n", base.OnOneLine(f.Path))
		base.Wrap(w, 4, 2, f.Error)
	}
	printUnlisted(w, v.UnreadableFiles-int64(len(v.Unreadable)))
}

func (v *VerifyJSON) printFalse(w *bufio.Writer) {
	fmt.Fprintf(w, "\n%s in %s:\n", base.Count(v.FalseStatistics, "false statistic"), base.Count(v.FalseFiles, "file"))
	for i, f := range v.False {
		if i == 0 || f.Path != v.False[i-1].Path {
			fmt.Fprintf(w, "  %s\n", base.OnOneLine(f.Path))
		}
		base.Wrap(w, 4, 2, f.sentence())
	}
	printUnlisted(w, v.FalseStatistics-int64(len(v.False)))
}

func printUnlisted(w *bufio.Writer, n int64) {
	if n > 0 {
		fmt.Fprintf(w, "  and %d more\n", n)
	}
}

var statisticNames = map[verify.Statistic]string{
	verify.NumRecords: "number of rows",
	verify.MinValues:  "minimum",
	verify.MaxValues:  "maximum",
	verify.NullCount:  "null count",
}

func (f falsehoodJSON) sentence() string {
	subject := "the logged " + statisticNames[f.Statistic]
	if f.InStruct {
		subject += " in the checkpoint's stats_parsed"
	}
	if f.Column != "" {
		subject = f.Column + ": " + subject
	}
	logged := text.Snip(f.Logged, shownValueWidth, "…")
	found := text.Snip(f.Found, shownValueWidth, "…")
	return fmt.Sprintf("%s is %s, but the file has %s", subject, logged, found)
}
