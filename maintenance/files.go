package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/logstore"
)

// FilesOptions control [FindUnused]. The zero value works.
type FilesOptions struct {
	// InUse returns the actions of transactions whose commit is under way, or has an unknown outcome. Their files are
	// kept, however old they are. It is called when files are searched, and again before they are deleted; nil means
	// that there are none.
	InUse func() []action.Action
	// Reading returns the oldest version that the caller is reading, or false if there is none. No file of that version
	// or a later one is deleted, even if it has expired. It is called like InUse; nil means that nothing is being read.
	Reading func() (version int64, ok bool)
	// Writing returns since when the caller has been writing files that it has yet to commit, or false if it has none.
	// The search leaves out all files from that time on; nil means that nothing is being written.
	Writing func() (since time.Time, ok bool)
	Now     time.Time // zero means the current time
}

func (o *FilesOptions) reading() (version int64, ok bool) {
	if o.Reading == nil {
		return 0, false
	}
	return o.Reading()
}

// keeping returns the oldest version to keep, given the oldest one that hasn't expired.
func (o *FilesOptions) keeping(retained int64) int64 {
	if version, ok := o.reading(); ok {
		return min(version, retained)
	}
	return retained
}

// mayBeWriting reports whether a file may be one that the caller has yet to commit.
func (o *FilesOptions) mayBeWriting(e logstore.Entry) bool {
	if o.Writing == nil {
		return false
	}
	since, ok := o.Writing()
	return ok && e.ModTime.After(since.Add(-clockSlack))
}

// Unused lists files in the table's folder that no version needs any more.
type Unused struct {
	Version int64            // the newest one when the files were found
	Files   []logstore.Entry // by name
	Bytes   int64            // of all files

	// Foreign has the names of the unused files that another engine may have written and never committed. They could
	// also be exports, or copies of another table's files. So they are among Files only after [Unused.IncludeForeign].
	Foreign []string
	// Kept has the unused files that people may have made, by name. No commit in the log has removed them, and no Delta
	// writer would choose their names or folders. VACUUM deletes them, but they are not among Files.
	Kept []logstore.Entry

	// Waiting counts the data files that were removed from the table, and have to stay for some time. At WaitUntil,
	// FindUnused finds them all, unless more are removed.
	Waiting   int
	WaitUntil time.Time // zero if there are none

	Findings

	garbage    *garbage
	spared     []logstore.Entry // the Foreign files that aren't among Files
	partitions directories
	unlisted   error // why the walk left out a folder
}

// FindUnused finds the files that a vacuum deletes: those of commits that failed, those that crashed writers left
// behind, and those that were removed from the table. It deletes nothing. Unlike VACUUM, it lists only the files that
// provably belong to the table. [Unused].Foreign and [Unused].Kept have the others.
//
// Files stay for as long as delta.deletedFileRetentionDuration says (a week if it isn't set, and never less than an
// hour). This counts from the time when a file was removed from the table, or written, whichever is later. Within that
// time, other processes may commit a file, and readers may use an old version. As in Delta, files and folders whose
// names begin with an underscore or a dot are left alone, except for change data and partitions. So are other tables in
// subfolders.
// Temporary files of killed writers go after a day. A file that the table reaches through a symbolic link stays.
// So does one whose name differs from a needed one only in case.
//
// It compares the log with checksum files: see [deltalog.Snapshot.Compare]. Even without them, a file stays if a commit
// that the search reads has added it, and none has removed it since. If there is such a file, only files that the log
// has removed are listed.
//
// A folder that can't be listed is left out, with a Warning. So is lost+found, without one.
//
// It needs a store that is a [logstore.Walker], and about 50 bytes of memory for each file of the table. It also holds
// the names in the local folder that it is searching, and about 150 bytes beside the name of each unused file.
func FindUnused(ctx context.Context, log *deltalog.Log, o FilesOptions) (*Unused, error) {
	if _, ok := log.Guarded().(logstore.Walker); !ok {
		return nil, errors.New("this store can't list the files in subdirectories")
	}
	u, err := findUnused(ctx, log.Uncached(), o) // a deletion relies on what the store has
	if err != nil {
		return nil, fmt.Errorf("finding unused files: %w", refusal.WithRemedy(err))
	}
	return u, nil
}

func findUnused(ctx context.Context, log *deltalog.Log, o FilesOptions) (_ *Unused, err error) {
	u := &Unused{}
	if u.garbage, err = newGarbage(ctx, log, nil, clock(o.Now), o, &u.Findings); err != nil {
		return nil, err
	}
	g := u.garbage
	ctx, end := labels.Begin(ctx, labels.Cleanup, "", g.head.Metadata)
	defer end()
	versions := &logCleaner{store: g.store, now: g.now, cutoff: g.cutoff}
	retained, err := versions.newestAtCutoff(ctx, g.head.Metadata)
	if err != nil {
		return nil, err
	}
	if err := u.search(ctx, min(retained, g.head.Version)); err != nil {
		return nil, err
	}
	const vectors = true
	if err := u.trace(ctx, vectors); err != nil {
		return nil, err
	}
	u.sparePeoplesFiles()
	u.SpareForeign()
	u.Foreign = namesOf(u.spared)
	return u, nil
}

// search searches the table's folder for garbage. retained is the version that was the newest at the cutoff, or -1.
func (u *Unused) search(ctx context.Context, retained int64) error {
	g := u.garbage
	if err := g.keepVersion(ctx, max(g.caller.keeping(retained), 0)); err != nil {
		return err
	}
	if g.needed.incomplete != nil {
		return g.needed.incomplete
	}
	u.Version = g.head.Version
	u.partitions = directories{}
	begun := false // the table's own folder can be listed
	skip := func(dir string) bool {
		begun = true
		skipped := g.folder.skip(dir)
		if !skipped && g.folder.isPartition(path.Base(dir)) {
			u.partitions[dir] = true
		}
		return skipped
	}
	for e, err := range g.store.(logstore.Walker).Walk(ctx, skip) {
		if refusal.Is(err) && begun {
			u.unlisted = err
			continue
		}
		begun = true
		if err != nil {
			return fmt.Errorf("listing the table's files: %w", err)
		}
		g.needed.see(e.Name)
		if g.waiting.has(e.Name) {
			u.Waiting++
			u.WaitUntil = g.lastRemoved.Add(g.now.Sub(g.cutoff))
		}
		abandoned := incomplete().MatchString(path.Base(e.Name)) && e.ModTime.Before(g.now.Add(-day))
		if g.has(e) || abandoned {
			u.Files = append(u.Files, e)
		}
	}
	if u.unlisted != nil {
		g.found.warnRefused("a directory wasn't searched for unused files", u.unlisted)
		if err := u.spareOtherTables(ctx); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(u.Files, mayBeChangeData) {
		if err := g.keepChangeData(ctx); err != nil {
			return err
		}
	}
	maps.DeleteFunc(u.partitions, func(dir string, _ bool) bool { return g.folder.isInOtherTable(dir) })
	slices.SortFunc(u.Files, byName)
	u.spare(func(e logstore.Entry) bool {
		uncommitted := g.caller.mayBeWriting(e) && !g.removed.has(e.Name)
		return uncommitted || g.needed.has(e.Name) || g.folder.isInOtherTable(e.Name)
	})
	return nil
}

// spareOtherTables follows an incomplete walk, which may have seen the files of another table, but not its log.
func (u *Unused) spareOtherTables(ctx context.Context) error {
	clear(u.partitions)
	others := newOtherTables(u.garbage.store)
	var own []logstore.Entry
	for _, e := range u.Files {
		foreign, err := others.mayHave(ctx, e.Name)
		if err != nil && !refusal.Is(err) {
			return err
		}
		if !foreign {
			own = append(own, e)
		}
	}
	u.Files = own
	return nil
}

// mayBeChangeData judges by a file's name. With random prefixes, Spark puts change data among the data files.
func mayBeChangeData(e logstore.Entry) bool {
	name := strings.ToLower(e.Name)
	return strings.HasPrefix(name, changeDataDir) || strings.HasPrefix(path.Base(name), "cdc-")
}

// spare takes some files off the list.
func (u *Unused) spare(chosen func(logstore.Entry) bool) {
	u.Files = slices.DeleteFunc(u.Files, chosen)
	u.Bytes = sizeOf(u.Files)
}

// IncludeForeign adds the Foreign files to the list. Call it only if the table's folder has no exports or copies,
// because Delete then takes them for good.
func (u *Unused) IncludeForeign() {
	u.Files = slices.Concat(u.Files, u.spared)
	u.spared = nil
	slices.SortFunc(u.Files, byName)
	u.Bytes = sizeOf(u.Files)
}

// SpareForeign leaves only the files on the list that provably belong to the table. That is the default, so it only
// undoes [Unused.IncludeForeign].
func (u *Unused) SpareForeign() {
	u.spare(func(e logstore.Entry) bool {
		isForeign := !u.garbage.isOwn(e)
		if isForeign {
			u.spared = append(u.spared, e)
		}
		return isForeign
	})
}

func byName(a, b logstore.Entry) int { return cmp.Compare(a.Name, b.Name) }

// Delete deletes the files, except for those that have been committed since they were found, are about to be, or are
// being read. It returns how many it has deleted, and their size. After an error, find the files again.
// If the store refuses some files, it deletes the others before it returns an error. It may add to u.Warning.
// In a local table, it also removes the directories that it has emptied, and those of empty partitions.
func (u *Unused) Delete(ctx context.Context) (files, bytes int64, err error) {
	ctx, end := labels.Begin(ctx, labels.Cleanup, "", u.garbage.head.Metadata)
	defer end()
	var refused refusals
	files, bytes, err = u.garbage.delete(ctx, u.Files, &refused)
	if err == nil { // failed writers, too, leave empty directories
		u.partitions.removeEmpty(ctx, u.garbage.store)
	}
	if err := refused.after(err); err != nil {
		return files, bytes, fmt.Errorf("deleting unused files: %w", err)
	}
	return files, bytes, nil
}
