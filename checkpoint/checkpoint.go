package checkpoint

import (
	"context"
	"errors"
	"io"
	"iter"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// The end of a remote file is read with the footer: it has the page indexes and, if there is one row group, columns of
// the actions that aren't about files.
const (
	tailsBytes   = 4 << 20 // for all files of a checkpoint
	leastTail    = 32 << 10
	greatestTail = 1 << 20
)

const (
	logDir             = "_delta_log"
	sidecarDir         = logDir + "/_sidecars"
	lastCheckpointName = logDir + "/_last_checkpoint"
)

// A Checkpoint is the state of a table at one version, in files. It is safe for concurrent use.
type Checkpoint struct {
	o     Options
	text  *textFile      // a V2 checkpoint's top level in JSON, else nil
	top   []*parquetFile // top level in parquet
	files []*parquetFile // files that may contain adds and removes: top, then sidecars

	// These sidecars aren't in files. Each pass that needs them opens them from store.
	tombstones []*tombstoneSidecar
	store      logstore.Store

	withFiles bool      // made by Open, so that callers may read the files
	life      *lifetime // nil unless it was made by Open
	closed    atomic.Bool

	size       int64        // bytes of files
	downloaded atomic.Int64 // bytes of the pages that were requested, unless a disk cache had them

	bytes atomic.Int64 // memory of text and files
	plans planCache
	found foundPages
	marks leaf.Bookmarks
}

// KeptBytes estimates how much memory the open checkpoint keeps: footers, page indexes, a top level in JSON, and
// files that the store has read whole. It grows as reads load page indexes. It takes constant time.
func (c *Checkpoint) KeptBytes() int64 { return c.bytes.Load() + c.plans.size() + c.marks.Bytes() }

// Traffic returns the size of the checkpoint's open files, and how many bytes of their pages have been downloaded.
func (c *Checkpoint) Traffic() (size, downloaded int64) { return c.size, c.downloaded.Load() }

// Uses reports whether one of the checkpoint's Parquet files had this entry when it was opened. With a disk
// cache, the file's entry may be that of a listing, whose time is more exact.
func (c *Checkpoint) Uses(e logstore.Entry) bool {
	return slices.ContainsFunc(c.files, func(p *parquetFile) bool {
		own := p.r.Entry()
		return own == e || own.Name == e.Name && ledger.SameEntry(own, e)
	})
}

// Seen reports whether a newer commit has already added or removed a file, which makes the checkpoint's action for it
// obsolete. path is spelled as in the log. deletionVector is the unique id, or empty if the file has none. Both are
// valid only during the call. Seen is called from several goroutines at once. A nil Seen means that no file was seen.
type Seen func(path, deletionVector []byte) bool

// A parquetFile is one Parquet file of a checkpoint.
type parquetFile struct {
	*leaf.File
	name   string
	r      logstore.File
	remote *ahead.Partial // r with some ranges in memory, if reading it costs round trips; else nil

	forget     func()       // drops the file from a disk cache
	wrongIndex *atomic.Bool // a page has differed from the page index. Copies of the file share it

	totals []atomic.Pointer[storedadds.Totals] // for each row group; nil until a pass has read all of its adds
}

// Open opens a checkpoint by the names of its top-level files: one, or all parts of a multi-part checkpoint in order.
// The names are relative to the table, so they begin with "_delta_log/". Open fails if a part is missing or repeated,
// or belongs to another checkpoint.
//
// Open reads their footers. For a V2 checkpoint it also reads the sidecar actions, and the footers of the sidecars.
// The sidecars in which [Write] keeps tombstones are only opened by the calls that read them.
//
// Once Open has returned, canceling ctx doesn't affect the checkpoint. The caller closes the result.
func Open(ctx context.Context, store logstore.Store, names []string, o Options) (*Checkpoint, error) {
	life, detach := newLifetime(ctx)
	c, err := openTop(life, hedge.Store(store), names, o)
	c.life = life
	if err == nil {
		err = c.openSidecars(ctx, names)
		c.forgetTop(err)
	}
	if !detach() {
		err = ctx.Err()
	}
	if err != nil {
		c.Close() // err explains more than an error from Close
		return nil, err
	}
	return c, nil
}

// openSidecars opens the sidecars that may have adds. names are those of the top-level files.
func (c *Checkpoint) openSidecars(ctx context.Context, names []string) error {
	var sidecars []string
	known := map[string]bool{}
	for line, err := range c.lines(ctx, c.top, []string{"sidecar"}, nil) {
		if err != nil {
			return err
		}
		sidecar, name, err := parseSidecar(line)
		if err != nil {
			return &Error{File: names[0], RowGroup: -1, Err: err}
		}
		switch {
		case known[name]: // its adds would count twice
			err = corrupt("the sidecar %q is named twice", name)
		case len(known) == c.o.MaxSidecars:
			err = &action.LimitError{
				What: "a checkpoint", Size: -1, Unit: "sidecars", Max: int64(c.o.MaxSidecars), Option: "MaxSidecars",
			}
		}
		if err != nil {
			return &Error{File: names[0], RowGroup: -1, Err: err}
		}
		known[name] = true
		if t := parseTombstoneSidecar(name, sidecar); t != nil {
			c.tombstones = append(c.tombstones, t)
		} else {
			sidecars = append(sidecars, name)
		}
	}
	c.withFiles = true
	files, err := c.openFiles(c.life, c.store, sidecars)
	c.files = append(c.files[:len(c.files):len(c.files)], files...)
	for _, p := range c.files {
		c.size += p.r.Size()
	}
	return err
}

// openTop opens the top-level files. Even with an error it returns the files that it has opened.
func openTop(ctx context.Context, store logstore.Store, names []string, o Options) (c *Checkpoint, err error) {
	c = &Checkpoint{o: o.withDefaults(), store: store}
	if err := checkComplete(names); err != nil {
		return c, err
	}
	if len(names) == 1 && strings.HasSuffix(names[0], ".json") {
		c.text, err = openText(ctx, store, names[0], c.o.MaxJSONBytes)
		if err == nil {
			c.bytes.Add(c.text.bytes)
		}
	} else {
		c.top, err = c.openFiles(ctx, store, names)
		c.files = c.top
	}
	return c, err
}

// ReadActions yields the same as [Checkpoint.Actions], for callers that need nothing else. It doesn't open sidecars.
// names and o are those of [Open].
func ReadActions(ctx context.Context, store logstore.Store, names []string, o Options) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		c, err := openTop(ctx, hedge.Store(store), names, o)
		if err != nil {
			c.Close()
			yield(nil, err)
			return
		}
		defer c.Close()
		c.Actions(ctx)(yield)
	}
}

// parseSidecar returns a sidecar action, and the name of its file. All sidecars are in one folder, so only the
// last element counts of a path that may be a whole URI (protocol, "Sidecar File Information").
func parseSidecar(line []byte) (*action.Sidecar, string, error) {
	a, err := action.Parse(line)
	if err != nil {
		return nil, "", corrupt("%v", err)
	}
	s, ok := a.(*action.Sidecar)
	if !ok {
		return nil, "", corrupt("a %s where a sidecar should be", a.Name())
	}
	base := path.Base(logpath.Canonical(s.Path))
	if name := sidecarDir + "/" + base; s.Path != "" && logstore.CheckName(name) == nil {
		return s, name, nil
	}
	return nil, "", corrupt("a sidecar called %q", s.Path)
}

// openFiles opens files in parallel. Even with an error it returns the files that it has opened.
func (c *Checkpoint) openFiles(ctx context.Context, store logstore.Store, names []string) ([]*parquetFile, error) {
	files := make([]*parquetFile, len(names))
	var g errgroup.Group
	g.SetLimit(ahead.Requests) // opening a file mostly waits for the store
	parsing := make(chan struct{}, max(4, c.o.Workers))
	tail := min(max(tailsBytes/int64(max(1, len(names))), leastTail), greatestTail)
	var like atomic.Pointer[leaf.File] // the files of a checkpoint usually have one schema
	for i, name := range names {
		g.Go(func() error {
			r, end, err := logstore.OpenTail(ctx, store, name, tail)
			if err != nil {
				return &Error{File: name, RowGroup: -1, Err: err}
			}
			end = withFooter(ctx, r, end)
			parsing <- struct{}{}
			defer func() { <-parsing }()
			if files[i], err = c.newParquetFile(name, r, end, like.Load()); err == nil {
				like.Store(files[i].File)
			}
			return err
		})
	}
	err := g.Wait()
	opened := files[:0]
	for _, p := range files {
		if p != nil {
			opened = append(opened, p)
		}
	}
	return opened, err
}

// newParquetFile reads the footer of an open file, whose last bytes may be in memory. If it fails, it closes the file.
func (c *Checkpoint) newParquetFile(
	name string, r logstore.File, end []byte, like *leaf.File,
) (_ *parquetFile, err error) {
	p := &parquetFile{name: name, r: r, wrongIndex: new(atomic.Bool)}
	p.forget = func() { caching.Forget(c.store, r.Entry()) }
	defer p.recovered(&err)
	var reader io.ReaderAt = r
	if !logstore.Near(r) {
		p.remote = ahead.NewPartial(r)
		p.remote.KeptBytes = &c.bytes
		p.remote.Downloaded = &c.downloaded
		p.remote.Keep(r.Size()-int64(len(end)), end)
		reader = p.remote
	}
	if p.File, err = leaf.OpenLike(like, reader, r.Size(), c.o.limits()); err == nil {
		err = p.CheckNames() // all kinds of actions and many of their fields may be missing
	}
	if err != nil {
		defer r.Close()
		return nil, p.noted(&Error{File: name, RowGroup: -1, Err: err})
	}
	p.Near = p.remote == nil
	p.totals = make([]atomic.Pointer[storedadds.Totals], p.RowGroups())
	c.bytes.Add(p.Memory() + hedge.KeptBytes(r))
	return p, nil
}

// fail adds the file, row group and column to an error. Cancellations, and errors that have a place already, stay as
// they are.
func (p *parquetFile) fail(group int, n *leaf.Node, err error) error {
	_, placed := errors.AsType[*Error](err)
	if err == nil || placed || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	if chunk, ok := errors.AsType[*leaf.ChunkError](err); ok {
		n, err = chunk.Node, chunk.Err
	}
	e := &Error{File: p.name, RowGroup: group, Err: err}
	if n != nil {
		e.Column = n.String()
	}
	return p.noted(e)
}

// Close closes the checkpoint's files. From then on, a read gives its whole result or an error. That includes a loop
// that is under way, and a batch that is still held.
func (c *Checkpoint) Close() error {
	if c.closed.Swap(true) {
		return nil
	}
	defer c.life.end()
	// The lists of files stay. Without them, a read would find an empty checkpoint.
	var errs []error
	for _, p := range c.files {
		errs = append(errs, p.r.Close())
	}
	return errors.Join(errs...)
}

var errClosed = errors.New("the checkpoint or its snapshot is closed: call Close after the last read")

// whileOpen yields the results of a read until the checkpoint is closed, and then errClosed. That error also replaces
// those of the closed files, which may look like damage, or like a cancellation by the caller.
func whileOpen[T any](c *Checkpoint, read iter.Seq2[T, error]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		if c.closed.Load() {
			yield(none, errClosed)
			return
		}
		for v, err := range read {
			if c.closed.Load() {
				yield(none, errClosed)
				return
			}
			if !yield(v, err) {
				return
			}
		}
	}
}

// Rows returns the number of actions of all kinds, by the footers.
func (c *Checkpoint) Rows() (n int64) {
	if c.text != nil {
		n = int64(len(c.text.actions))
	}
	for _, p := range c.files {
		for group := range p.RowGroups() {
			n += p.GroupRows(group)
		}
	}
	for _, t := range c.tombstones {
		n += t.rows
	}
	return n
}

// MostAdds returns an upper limit of the number of adds, by the footers.
func (c *Checkpoint) MostAdds() (n int64) {
	if c.text != nil {
		n = int64(len(c.text.actions))
	}
	for g := range c.rowGroups() {
		n += g.mostAdds()
	}
	return n
}

// Actions yields all actions except adds and removes (protocol, metaData, txn, domainMetadata, checkpointMetadata,
// sidecar) as lines of JSON, in checkpoint order. A line is valid only until the next iteration.
func (c *Checkpoint) Actions(ctx context.Context) iter.Seq2[[]byte, error] {
	kinds := []string{"protocol", "metaData", "txn", "domainMetadata", "checkpointMetadata", "sidecar"}
	return func(yield func([]byte, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var prefetch sync.WaitGroup
		defer prefetch.Wait()
		if c.withFiles { // callers read the files next
			prefetch.Go(func() { loadIndexes(ctx, c.files) })
		}
		for line, err := range c.lines(ctx, c.top, kinds, nil) {
			if !yield(line, err) || err != nil {
				cancel() // so that a stalled prefetch doesn't delay the caller
				return
			}
		}
	}
}

// Adds yields complete add actions as lines of JSON, in checkpoint order. It skips files that seen reports; seen may be
// nil. If a checkpoint has statistics only as a struct, Adds writes them as JSON. A line is valid only until the next
// iteration.
func (c *Checkpoint) Adds(ctx context.Context, seen Seen) iter.Seq2[[]byte, error] {
	return c.lines(ctx, c.files, []string{"add"}, seen)
}

// Removes yields the tombstones as lines of JSON, like Adds.
func (c *Checkpoint) Removes(ctx context.Context, seen Seen) iter.Seq2[[]byte, error] {
	return withTombstones(ctx, c, func(c *Checkpoint) iter.Seq2[[]byte, error] {
		return c.lines(ctx, c.files, []string{"remove"}, seen)
	})
}

// lines yields the actions of the given kinds from a top level in JSON, and then from the given files.
func (c *Checkpoint) lines(
	ctx context.Context, files []*parquetFile, kinds []string, seen Seen,
) iter.Seq2[[]byte, error] {
	return whileOpen(c, func(yield func([]byte, error) bool) {
		if c.text != nil && !c.text.lines(ctx, kinds, seen, yield) {
			return
		}
		err := c.eachGroup(ctx, files, c.actionGroups(files, kinds),
			func(ctx context.Context, g *actionGroup) (bool, error) {
				return c.groupLines(ctx, g, seen, yield)
			})
		if err != nil {
			yield(nil, err)
		}
	})
}

// eachGroup calls visit for row groups of the given files, until visit returns false. It reads remote files ahead.
func (c *Checkpoint) eachGroup(
	caller context.Context, files []*parquetFile, groups iter.Seq2[*actionGroup, error],
	visit func(context.Context, *actionGroup) (more bool, err error),
) error {
	ctx, stop := context.WithCancel(caller)
	defer stop()
	if anyRemote(files) {
		all := groups
		size := c.aheadBytes()
		w := ahead.NewWindow(ctx, size)
		defer w.Close()
		groups = prefetched(func(ctx context.Context) iter.Seq2[*actionGroup, error] {
			return func(yield func(*actionGroup, error) bool) {
				for g, err := range all {
					if err == nil {
						err = g.fetch(ctx, w, size)
					}
					if !yield(g, err) || err != nil {
						return
					}
				}
			}
		}, nil)(ctx)
	}
	for g, err := range stopping(groups, stop) {
		more := false
		if caller.Err() != nil {
			err = caller.Err()
		}
		if err == nil {
			more, err = visit(ctx, g)
		}
		if err != nil || !more {
			return err
		}
	}
	return nil
}

// An actionGroup is a row group with actions that are read row by row.
type actionGroup struct {
	file    *parquetFile
	group   int
	readers []*rowReader // one for each kind of action
	ranges  []ahead.Range
	streams streams
	held    *ahead.Buffer // what was read ahead, apart from the streams; may be nil
}

// actionGroups yields the row groups that may hold actions of the given kinds.
func (c *Checkpoint) actionGroups(files []*parquetFile, kinds []string) iter.Seq2[*actionGroup, error] {
	return func(yield func(*actionGroup, error) bool) {
		for _, p := range files {
			for group := range p.RowGroups() {
				g := &actionGroup{file: p, group: group}
				in, err := p.kindsIn(group, kinds)
				for _, kind := range in {
					var r *rowReader
					if r, err = newRowReader(p, group, p.trustedColumns(kind)); err != nil {
						break
					}
					g.readers = append(g.readers, r)
					g.ranges = r.ranges(g.ranges)
				}
				if (err != nil || len(in) > 0) && !yield(g, err) || err != nil {
					return
				}
			}
		}
	}
}

// groupLines yields the actions of a row group, row by row.
func (c *Checkpoint) groupLines(
	ctx context.Context, g *actionGroup, seen Seen, yield func([]byte, error) bool,
) (more bool, err error) {
	return c.groupRows(ctx, g, func(r *rowReader) (bool, error) {
		line, err := r.next(seen)
		return err == nil && (line == nil || yield(line, nil)), err
	})
}

// groupRows calls read with each reader of a row group, for each row in which one of them has an action. read must
// consume that row.
func (c *Checkpoint) groupRows(
	ctx context.Context, g *actionGroup, read func(*rowReader) (more bool, err error),
) (more bool, err error) {
	defer g.close()
	g.open(ctx, c.o)
	rows := g.file.GroupRows(g.group)
	for row, polled := int64(0), int64(0); row < rows; row++ {
		if row >= polled {
			if ctx.Err() != nil {
				return false, ctx.Err()
			}
			g.advanceStreams()
			polled = row + 1<<12
		}
		// Other kinds of actions come in long runs, so skip a whole run at once.
		none := rows - row
		for _, r := range g.readers {
			if none, err = r.action.lead.nulls(none); err != nil {
				return false, err
			}
		}
		if none > 0 {
			for _, r := range g.readers {
				r.pass(none)
			}
			row += none - 1
			continue
		}
		for _, r := range g.readers {
			if more, err := read(r); err != nil || !more {
				return false, err
			}
		}
	}
	g.keepTotals()
	return true, nil
}
