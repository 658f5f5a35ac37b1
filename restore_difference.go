package deltaskip

import (
	"context"
	"hash/maphash"
	"maps"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/schema"
)

// A difference has the files that a restore adds and removes.
type difference struct {
	size              *live.CommitSize // beyond its limit, files are only counted for the refusal
	adds              []*Add
	removes           []*action.Remove
	restored, removed deltalog.Size
	then, now         storedadds.Totals // of the whole versions

	// removers has the versions of stray removes. These only matter for the files that the restore leaves alone.
	removers map[string]int64
	// respelled has the files that would be both added and removed, because the versions spell their paths differently.
	respelled fileCounts
}

// fileCounts counts files by their paths and deletion vectors, whatever the spelling. It keeps only their hashes.
type fileCounts map[fileHash]int32

// A fileHash has 128 bits, because a collision among millions of files would restore wrong rows.
type fileHash [2]uint64

var fileSeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func countKey(a *Add) fileHash {
	key := action.Key{Path: logpath.Canonical(a.Path), DV: a.Key().DV}
	return fileHash{maphash.Comparable(fileSeeds[0], key), maphash.Comparable(fileSeeds[1], key)}
}

// take reports whether a file is counted, and then counts it once less.
func (c fileCounts) take(a *Add) bool {
	key := countKey(a)
	if c[key] == 0 {
		return false
	}
	c[key]--
	return true
}

// differenceTo compares the version to restore with the newest one. It leaves alone the files in kept, which may be
// nil. They keep their newest spelling: readers that resolve escapes would take a remove and an add for one file.
func (r *restoration) differenceTo(ctx context.Context, now *deltalog.Snapshot, kept fileCounts) (*difference, error) {
	m := r.then.Metadata
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil, err
	}
	d := &difference{size: r.t.live.NewCommitSize(), removers: map[string]int64{}, respelled: fileCounts{}}
	noteRemover := func(path, vector []byte) {
		if version, found := now.Remover(path, vector); found {
			d.removers[logpath.Canonical(string(path))] = version
		}
	}
	keptThen := maps.Clone(kept)
	restored := fileCounts{}
	restore := func(a *Add) {
		delete(d.removers, logpath.Canonical(a.Path))
		if !keptThen.take(a) {
			restored[countKey(a)]++
			d.restore(a, table)
		}
	}
	at := r.t.state.Now().UnixMilli()
	remove := func(a *Add) { // is called after all calls of restore
		if kept.take(a) {
			noteRemover([]byte(a.Path), []byte(a.Key().DV))
			return
		}
		if restored.take(a) {
			d.respelled[countKey(a)]++
		}
		d.remove(a, at)
	}
	d.then, d.now, err = deltalog.Diff(ctx, r.then, now, restore, remove, noteRemover)
	return d, err
}

func (d *difference) restore(a *Add, table *schema.Table) {
	d.restored.Files++
	d.restored.Bytes += a.Size
	a.DataChange = true
	a.PartitionValues = datacolumn.WithNulls(table, a.PartitionValues)
	a.Path = validURI(a.Path)
	if d.size.AddFile(a) {
		d.adds = append(d.adds, a)
	}
}

func (d *difference) remove(a *Add, at int64) {
	d.removed.Files++
	d.removed.Bytes += a.Size
	if removal := a.Removal(&at, true); d.size.AddFile(removal) {
		d.removes = append(d.removes, removal)
	}
}

// validURI restores the escapes that a checkpoint has dropped from a path. Without them, Spark can't read the table.
func validURI(path string) string {
	if logpath.CheckURI(path) == nil {
		return path
	}
	name, err := action.FileName(path)
	if err != nil { // it is outside of the table's folder
		return path
	}
	return filename.Escape(name)
}
