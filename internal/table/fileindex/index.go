package fileindex

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/zeebo/xxh3"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/schema"
)

var (
	// ErrTooLarge is returned if the index would need more memory than Options.MaxBytes.
	ErrTooLarge = errors.New("the files of the table need more memory than allowed")
	// ErrVersion is returned by Find for a version that the index has not reached yet, or no longer knows.
	ErrVersion = errors.New("the index doesn't have this version")
	// ErrGap is returned by Apply if a commit is missing before the given one, and afterwards by Find.
	ErrGap = errors.New("a commit is missing")
	// ErrClosed is returned by an index that has been closed.
	ErrClosed = errors.New("the index is closed")
)

// Options configure an index.
type Options struct {
	// Head may save [New] a listing: see [deltalog.Log.PartsAfterHead]. The index may then be of the head's version.
	Head *deltalog.Head

	MaxBytes  int64            // 0 means 256 MiB
	Workers   int              // batches that are evaluated at once; 0 means GOMAXPROCS
	Allocator memory.Allocator // makes every Arrow buffer; nil means memory.DefaultAllocator
	Zone      *time.Location   // of partition values, as in [colstats.Options]
}

// bytesPerFile is about how much memory a file needs in addition to its text: a [file], its place in lists, and its
// key.
const bytesPerFile = 200

// An Index has the files of a table. It is safe for concurrent use.
type Index struct {
	o    Options
	used atomic.Int64 // bytes of memory, approximately
	seed uint64       // random, so that an attacker can't prepare two paths with the same hash
	log  *deltalog.Log

	building *semaphore.Weighted // held while batches are made, which takes requests; acquired before mu

	mu        sync.RWMutex // protects all fields below
	version   int64        // the newest version
	oldest    int64        // the oldest version that can be answered for
	err       error        // why the index can't be used any more
	metadata  *action.Metadata
	table     *schema.Table       // of metadata
	layout    *colstats.Layout    // of stored and merged; nil until a predicate is used
	stored    *stored             // the checkpoint; nil if there is none
	zones     *colstats.Zones     // the files of the checkpoint; nil if there is none, or layout is nil
	segments  []*segment          // files of later commits, in order
	pending   []*file             // files that are in no segment yet
	histories map[key]fileHistory // by files that commits added or removed
	changes   int                 // files that commits added or removed
	net       int64               // files added minus files removed by commits
	known     int                 // changes when the index was made; -1 before that
}

// A key identifies a file by a hash of its path and deletion vector. Two keys of a table practically never have the
// same hash by chance.
type key = xxh3.Uint128

// A fileHistory is what commits did to a file.
type fileHistory struct {
	first int64 // the version that first added or removed the file: the checkpoint's add is replaced from then on
	file  *file // the newest add; nil if there is none
}

// A file is an add of a commit.
type file struct {
	line    []byte
	key     key
	trust   colstats.Trust // in the statistics that the commit computed itself
	added   int64
	removed atomic.Int64 // the version that removed or replaced the file; math.MaxInt64 if none did
}

// at reports whether the file is in a version of the table.
func (f *file) at(version int64) bool { return f.added <= version && version < f.removed.Load() }

// readAhead returns how many commits are read at once. A remote store takes as long for one as for many, so small
// commits are limited by their bytes.
func readAhead(commits []deltalog.CommitFile) int {
	largest := int64(1)
	for _, c := range commits {
		largest = max(largest, c.Entry.Size)
	}
	return int(min(max(8<<20/largest, 16), 128))
}

// New returns an index of the files of the newest version. Once it has returned, canceling ctx doesn't affect the
// index.
func New(ctx context.Context, log *deltalog.Log, o Options) (_ *Index, err error) {
	if o.MaxBytes == 0 {
		o.MaxBytes = 256 << 20
	}
	if o.Allocator == nil {
		o.Allocator = memory.DefaultAllocator
	}
	reading, cancel := context.WithCancel(context.WithoutCancel(ctx)) // ends all reads of the checkpoint
	stop := context.AfterFunc(ctx, cancel)
	defer stop()
	parts, err := log.PartsAfterHead(reading, o.Head)
	o.Head = nil // the index would keep its listing in memory
	if err != nil {
		cancel()
		return nil, err
	}
	x := &Index{
		o:         o,
		seed:      rand.Uint64(),
		log:       log,
		building:  semaphore.NewWeighted(1),
		version:   parts.Version - int64(len(parts.Commits)),
		histories: map[key]fileHistory{},
		known:     -1,
	}
	defer func() {
		if err != nil {
			x.Close()
		}
	}()
	if parts.Checkpoint == nil {
		cancel()
	} else {
		x.stored = newStored(x, parts.Checkpoint, cancel)
		if err = x.setMetadata(x.version, parts.Metadata); err != nil {
			return nil, err
		}
	}
	read := func(ctx context.Context, f deltalog.CommitFile) (*deltalog.Commit, error) {
		return log.Commit(ctx, f.Version)
	}
	for c, err := range ordered.Map(ctx, readAhead(parts.Commits), ordered.Items(parts.Commits), read, nil) {
		if err == nil {
			err = x.Apply(c)
		}
		if err != nil {
			return nil, err
		}
	}
	if x.metadata == nil {
		return nil, fmt.Errorf("version %d: %w", x.version, deltalog.ErrNoMetadata)
	}
	x.oldest = x.version
	x.known = x.changes
	if x.table == nil {
		return nil, x.setMetadata(x.version, x.metadata)
	}
	return x, ctx.Err()
}

// Close frees the memory of the index. It waits for no request: calls of Find that are under way may fail with
// ErrClosed.
func (x *Index) Close() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.fail(ErrClosed)
}

// fail frees the memory of the index, which returns err from now on. The caller holds mu.
func (x *Index) fail(err error) {
	if x.err != nil {
		return
	}
	x.err = err
	x.drop()
	if x.stored != nil {
		x.stored.cancel()
		x.stored.release()
	}
	x.stored = nil
	x.pending = nil
	x.histories = nil
	x.used.Store(0)
}

// drop frees all batches. Their files become pending.
func (x *Index) drop() {
	var files []*file
	for _, s := range x.segments {
		files = append(files, s.files...)
		x.release(s)
	}
	x.pending = append(files, x.pending...)
	x.segments, x.layout = nil, nil
	if x.zones != nil {
		x.used.Add(-x.zones.Bytes())
		x.zones.Release()
		x.zones = nil
	}
}

// Version returns the newest version that was applied.
func (x *Index) Version() int64 {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.version
}

// Err returns why the index can't be used any more, or nil.
func (x *Index) Err() error {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.err
}

// minWorn is the least number of changes after which an index is worn.
const minWorn = 10_000

// Worn reports whether enough files have changed for a new index to pay off. If there is a newer checkpoint by then,
// the new index needs less memory, and finds files faster. If there is none, the next one wears half as fast.
func (x *Index) Worn() bool {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.changes-x.known > max(minWorn, x.known)
}

// Bytes returns about how much memory the index uses.
func (x *Index) Bytes() int64 { return x.used.Load() }

// Apply moves the index on by a commit. It ignores commits that the index has.
func (x *Index) Apply(c *deltalog.Commit) error {
	trust := colstats.Trust(0)
	if c.Info != nil {
		trust = colstats.TrustOf(c.Info.EngineInfo(), c.Info.Operation())
	}
	if c.Version <= x.Version() {
		return x.Err()
	}
	added, bytes, err := x.files(c, trust)
	x.mu.Lock()
	defer x.mu.Unlock()
	switch {
	case x.err != nil:
		return x.err
	case c.Version <= x.version: // another goroutine was faster
		return nil
	case err != nil:
	case c.Version > x.version+1:
		err = fmt.Errorf("%w: version %d after %d", ErrGap, c.Version, x.version)
	case c.Protocol != nil:
		err = x.log.CheckReadable(c.Protocol)
	}
	if err == nil && c.Metadata != nil {
		err = x.setMetadata(c.Version, c.Metadata)
	}
	if err != nil {
		x.fail(err)
		return err
	}
	for _, r := range c.Removes {
		x.record(c.Version, x.key([]byte(r.Path), []byte(r.DeletionVector.UniqueID())), nil)
	}
	for _, f := range added {
		x.record(c.Version, f.key, f)
	}
	x.pending = append(x.pending, added...)
	x.used.Add(bytes)
	x.version = c.Version
	return x.limit()
}

// limit makes sure that the index is within its memory. If need be, it first frees the adds that were read from the
// checkpoint. The caller holds mu.
func (x *Index) limit() error {
	if x.Bytes() > x.o.MaxBytes && x.stored != nil {
		x.stored.forget()
	}
	if x.Bytes() > x.o.MaxBytes {
		x.fail(ErrTooLarge)
	}
	return x.err
}

// files returns the files that a commit adds, and how much memory they need.
func (x *Index) files(c *deltalog.Commit, trust colstats.Trust) (files []*file, bytes int64, err error) {
	size := 0
	for i := range c.NumAdds() {
		size += len(c.AddLine(i))
	}
	text := make([]byte, 0, size) // a copy, because the commit's text also has everything else
	files = make([]*file, c.NumAdds())
	var line colstats.Line
	for i := range files {
		from := len(text)
		text = append(text, c.AddLine(i)...)
		f := &file{line: text[from:len(text):len(text)], trust: trust, added: c.Version}
		f.removed.Store(math.MaxInt64)
		if err := line.Scan(f.line); err != nil {
			return nil, 0, fmt.Errorf("version %d: %w", c.Version, err)
		}
		f.key = x.key(line.Path, line.DeletionVector)
		files[i] = f
	}
	return files, int64(size + len(files)*bytesPerFile), nil
}

// record notes that a version added a file, or removed it if f is nil.
func (x *Index) record(version int64, k key, f *file) {
	x.changes++
	a, known := x.histories[k]
	if !known {
		a.first = version
		if f == nil {
			x.used.Add(bytesPerFile / 2)
		}
	}
	if a.file != nil && a.file.removed.Load() == math.MaxInt64 {
		a.file.removed.Store(version)
	}
	// A remove of a file that no commit has added is taken to remove a file of the checkpoint.
	live := a.file != nil || !known && f == nil && x.stored != nil
	switch {
	case f != nil && !live:
		x.net++
	case f == nil && live:
		x.net--
	}
	a.file = f
	x.histories[k] = a
}

// Count returns the number of files in the newest version, after a call of Find. It returns 0 for other versions. The
// checkpoint isn't searched, so a file of it that a commit added again counts twice.
func (x *Index) Count(version int64) int64 {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if x.err != nil || version != x.version || x.stored != nil && x.zones == nil {
		return 0
	}
	n := x.net
	if x.zones != nil {
		for _, b := range x.zones.Batches() {
			n += int64(b.Len())
		}
	}
	return n
}

// setMetadata prepares for the schema that a version has. Facts about the columns of another schema are of no use.
func (x *Index) setMetadata(version int64, m *action.Metadata) error {
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil && x.known >= 0 { // while the index is made, a later version may replace a schema that is invalid
		return fmt.Errorf("version %d: %w", version, err)
	}
	x.drop()
	x.metadata = m
	x.table = table
	x.oldest = version
	return nil
}

// key returns the key of a file. Invariant 2 has the rule.
func (x *Index) key(path, deletionVector []byte) key {
	var stack [512]byte
	text := append(action.AppendReplayPath(stack[:0], path), 0)
	return xxh3.Hash128Seed(append(text, deletionVector...), x.seed)
}
