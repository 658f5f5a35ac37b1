package admin

import (
	"bufio"
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A cleanAnswer is the answer of deltaskip clean.
type cleanAnswer struct {
	DryRun bool
	Log    base.LogJSON
	Data   dataAnswer
	// LogKept means that the log wasn't cleaned, because the search for data files has found it inconsistent.
	LogKept bool
	// Unverified means that there was no checksum file to compare the log with.
	Unverified bool
}

// A dataAnswer is the part of a cleanAnswer about data files.
type dataAnswer struct {
	Files int64
	Bytes int64
	Names []string
	// Foreign are the unused files that may belong to something other than the table. They stay.
	Foreign []string
	// Kept are those of Foreign that no Delta writer would make.
	Kept []string
	// Orphans are those of Foreign that --orphans would delete.
	Orphans []string

	Waiting   int       // files that were removed from the table, and stay for some time
	WaitUntil time.Time // when clean can delete them
}

// newDataAnswer describes unused files. spared are the names of the foreign files that stay.
func newDataAnswer(unused *maintenance.Unused, spared []string) dataAnswer {
	out := dataAnswer{Files: int64(len(unused.Files)), Orphans: spared}
	for _, e := range unused.Kept {
		out.Kept = append(out.Kept, e.Name)
	}
	out.Foreign = slices.Concat(out.Kept, spared)
	slices.Sort(out.Foreign)
	for _, e := range unused.Files {
		out.Names = append(out.Names, e.Name)
		out.Bytes += e.Size
	}
	if unused.Waiting > 0 {
		out.Waiting = unused.Waiting
		out.WaitUntil = unused.WaitUntil.UTC()
	}
	return out
}

// writeJSON writes the members of the answer piece by piece, because its lists may be long.
func (c *cleanAnswer) writeJSON(j *base.JSONWriter) {
	j.Member("dryRun", c.DryRun)
	j.Member("log", c.Log)
	j.Key([]byte("data"))
	j.Object(func() { c.Data.writeJSON(j) })
	if c.LogKept {
		j.Member("logKept", true)
	}
	if c.Unverified {
		j.Member("unverified", true)
	}
}

func (d *dataAnswer) writeJSON(j *base.JSONWriter) {
	j.Member("files", d.Files)
	j.Member("bytes", d.Bytes)
	writeNames(j, "names", d.Names)
	writeNames(j, "foreign", d.Foreign)
	writeNames(j, "kept", d.Kept)
	writeNames(j, "orphans", d.Orphans)
	if d.Waiting > 0 {
		j.Member("waiting", d.Waiting)
		j.Member("waitUntil", d.WaitUntil)
	}
}

// writeNames writes a member with a list, unless the list is empty.
func writeNames(j *base.JSONWriter, member string, names []string) {
	if len(names) == 0 {
		return
	}
	j.Key([]byte(member))
	j.Array(func() {
		for i := range names {
			j.Value(&names[i])
		}
	})
}

func (c *cleanAnswer) verb() string {
	if c.DryRun {
		return "would delete"
	}
	return "deleted"
}

func (c *cleanAnswer) printLog(w *bufio.Writer) {
	switch l := c.Log; {
	case c.LogKept:
		fmt.Fprintln(w, "log: nothing is deleted, because it is inconsistent")
	case l.Disabled:
		fmt.Fprintln(w, "log: nothing is deleted, because delta.enableExpiredLogCleanup is false")
	case l.Files == 0:
		fmt.Fprintln(w, "log: nothing has expired that a checkpoint replaces")
	default:
		fmt.Fprintf(w, "log: %s %s, %s\n", c.verb(), base.Count(l.Files, "file"), megabytes(l.Bytes))
	}
}

// shownNames is how many files the question names.
const shownNames = 20

func printNames(w *bufio.Writer, names []string, limit int) {
	for _, name := range names[:min(len(names), limit)] {
		fmt.Fprintln(w, base.OnOneLine(name))
	}
	if more := len(names) - limit; more > 0 {
		fmt.Fprintf(w, "and %d more, which --dry-run lists\n", more)
	}
}

func (d *dataAnswer) printForeign(w *bufio.Writer) {
	if len(d.Foreign) == 0 {
		return
	}
	base.Wrap(w, 0, 0, fmt.Sprintf("%s kept, because no recent version of this table had them. Another engine's "+
		"VACUUM deletes them:", base.Count(len(d.Foreign), "foreign file is", "foreign files are")))
	printNames(w, d.Foreign, shownNames)
	if len(d.Orphans) > 0 {
		base.Wrap(w, 0, 0, fmt.Sprintf("%s named like the files of a Delta writer. Unless they are exports or "+
			"copies, add --orphans to delete them.", base.Count(len(d.Orphans), "of them is", "of them are")))
	}
	fmt.Fprintln(w)
}

func (d *dataAnswer) print(w *bufio.Writer, verb string) {
	printNames(w, d.Names, len(d.Names))
	fmt.Fprintf(w, "data: %s %s, %s\n", verb, base.Count(d.Files, "file"), megabytes(d.Bytes))
	if n := int64(len(d.Names)) - d.Files; n > 0 {
		fmt.Fprintf(w, "%s, because other writers have committed them meanwhile\n",
			base.Count(n, "of these files stays", "of these files stay"))
	}
	if d.Waiting > 0 {
		fmt.Fprintf(w,
			"%s no longer in the table, and can be deleted from %s on (delta.deletedFileRetentionDuration)\n",
			base.Count(d.Waiting, "file is", "files are"),
			d.WaitUntil.Add(time.Second).Format("2006-01-02 15:04:05 UTC"))
	}
}

func megabytes(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }
