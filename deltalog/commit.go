package deltalog

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"runtime"
	"slices"
	"sync"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Commit is one complete commit of a table. It keeps adds as text, and Batches decodes the statistics that a program
// demands. All other lines are parsed as actions. A Commit is immutable and safe for concurrent use.
type Commit struct {
	Version int64
	Entry   logstore.Entry // the file; together with the version, this identifies the commit in a cache

	Info     *action.CommitInfo // nil if the commit has none
	Protocol *action.Protocol   // nil unless the commit changes it
	Metadata *action.Metadata   // nil unless the commit changes it
	Txns     []*action.Txn
	Domains  []*action.DomainMetadata
	Removes  []*action.Remove
	CDC      []*action.CDC
	Unknown  []*action.Unknown

	cache logstore.Store // that has kept the text; nil if there is none

	adds         []addText
	hash         uint64
	isCheckpoint bool
}

// Hash returns the hash of the commit's text: see [ledger.Fingerprint].
func (c *Commit) Hash() uint64 { return c.hash }

// IsCheckpoint reports whether the text has the action that every V2 checkpoint has, and that no commit may have.
func (c *Commit) IsCheckpoint() bool { return c.isCheckpoint }

// An addText is the text of an add in its commit. It is known to be valid JSON.
type addText struct {
	text    []byte
	offset  int64 // in bytes
	line    int32
	removes int32 // how many removes come before it
	// Where text has the bytes of the path, if these alone identify the file. Otherwise pathAt isn't positive.
	pathAt     int
	pathBytes  int32
	dataChange bool
}

// Commit reads the commit of a version. The error matches [logstore.ErrNotFound] if the commit doesn't exist, or no
// longer does.
func (l *Log) Commit(ctx context.Context, version int64) (*Commit, error) {
	c, _, err := l.CommitWith(ctx, version, nil)
	return c, err
}

// A Demand returns which statistics of a commit's adds to decode, like the arguments of [Commit.Batches]. A nil layout
// means none. begun holds the actions before the first add, usually just the commitInfo.
type Demand func(begun *Commit) (*colstats.Layout, colstats.Options)

// CommitWith is like [Log.Commit], for callers that already know which statistics they need: it decodes them in the
// same pass. The batch has all adds, and the caller releases it. It is nil if nothing was demanded. It is also nil for
// large commits, because Batches decodes these on all processors.
func (l *Log) CommitWith(ctx context.Context, version int64, demand Demand) (*Commit, *colstats.Batch, error) {
	store := l.cached()
	data, entry, err := store.Get(ctx, CommitName(version), l.o.MaxCommitBytes)
	if errors.Is(err, logstore.ErrTooLarge) {
		return nil, nil, corrupt(CommitName(version), 0, &action.LimitError{
			What: "a commit", Size: entry.Size, Unit: "bytes", Max: l.o.MaxCommitBytes, Option: "MaxCommitBytes",
		})
	}
	if err != nil {
		return nil, nil, err
	}
	if listed, ok := caching.ListedEntry(ctx, CommitName(version)); ok {
		if err := l.checkStillListed(ctx, version, listed, entry); err != nil {
			return nil, nil, err
		}
	}
	c, batch, err := parseCommit(version, entry, data, l.o.MaxActionBytes, demand)
	if err != nil { // an invalid text may have overwritten a commit, too
		caching.Forget(store, entry)
		l.state.Ledger.SeeCommit(version, ledger.OfEntry(entry).WithText(xxhash.Sum64(data)))
		return nil, nil, err
	}
	l.state.Ledger.SeeCommit(version, ledger.OfEntry(entry).WithText(c.hash))
	l.recordWriter(c)
	l.state.End.SeeMetadata(c.Metadata)
	if caching.Limit(store) > 0 {
		c.cache = store
	}
	return c, batch, nil
}

// ParseCommit parses a commit that is in memory, such as one that this program has just written. The result refers to
// data. Large commits are parsed on all processors.
func ParseCommit(version int64, entry logstore.Entry, data []byte) (*Commit, error) {
	c, _, err := parseCommit(version, entry, data, 0, nil)
	return c, err
}

func parseCommit(
	version int64, entry logstore.Entry, data []byte, maxActionBytes int, demand Demand,
) (c *Commit, batch *colstats.Batch, err error) {
	c = &Commit{Version: version, Entry: entry, hash: xxhash.Sum64(data)}
	parse := func(_ context.Context, data []byte) (parsedLines, error) {
		return parsePiece(data, maxActionBytes, nil), nil
	}
	parsed := ordered.Map(context.Background(), runtime.GOMAXPROCS(0), pieces(data), parse, nil)
	if len(data) <= pieceBytes { // most commits: too small to start goroutines for
		builder := func(before []action.Action) *colstats.Builder {
			begun := &Commit{Version: version, Entry: entry}
			for _, a := range before {
				begun.put(a)
			}
			if layout, o := demand(begun); layout != nil {
				return colstats.NewBuilder(layout, o)
			}
			return nil
		}
		if demand == nil {
			builder = nil
		}
		parsed = func(yield func(parsedLines, error) bool) { yield(parsePiece(data, maxActionBytes, builder), nil) }
	}
	lines := 0
	var offset int64
	for p, err := range parsed {
		if err == nil && p.err != nil {
			err = corrupt(entry.Name, lines+p.lines, p.err)
		}
		if err != nil {
			return nil, nil, err
		}
		batch = p.batch
		if c.adds == nil && lines == 0 {
			c.adds = slices.Grow(p.adds, len(p.adds)*(len(data)/pieceBytes)) // most pieces have as many as the first
		} else {
			for _, add := range p.adds {
				add.offset += offset
				add.line += int32(lines)
				add.removes += int32(len(c.Removes))
				c.adds = append(c.adds, add)
			}
		}
		for _, a := range p.actions {
			c.put(a)
		}
		offset += p.bytes
		lines += p.lines
	}
	return c, batch, nil
}

// pieceBytes is about how many bytes of a commit are parsed at once.
const pieceBytes = 1 << 20

// pieces divides a commit into runs of complete lines.
func pieces(data []byte) func(context.Context) iter.Seq2[[]byte, error] {
	return func(context.Context) iter.Seq2[[]byte, error] {
		return func(yield func([]byte, error) bool) {
			for len(data) > 0 {
				end := len(data)
				if end > pieceBytes {
					if i := bytes.IndexByte(data[pieceBytes:], '\n'); i >= 0 {
						end = pieceBytes + i + 1
					}
				}
				if !yield(data[:end], nil) {
					return
				}
				data = data[end:]
			}
		}
	}
}

// parsedLines is the content of some lines of a commit. Its line numbers and offsets start at its first line.
type parsedLines struct {
	bytes   int64
	lines   int
	adds    []addText
	actions []action.Action // all actions except adds
	batch   *colstats.Batch // the adds, if a builder was given for them and there is no error
	err     error           // about the last line that was read
}

// scanners holds Lines for reuse, so that a small commit allocates none.
var scanners = sync.Pool{New: func() any { return new(logline.Line) }}

// parsePiece parses some lines. It calls builder before the first add, with the actions so far; builder may return nil.
// If a builder is given, all lines must fit in one batch.
func parsePiece(
	data []byte, maxActionBytes int, builder func(before []action.Action) *colstats.Builder,
) (p parsedLines) {
	scanned := scanners.Get().(*logline.Line)
	defer func() {
		_ = scanned.Scan(nil) // drops references to data
		scanners.Put(scanned)
	}()
	scan := scanned.Scan
	p.bytes = int64(len(data))
	rest := data
	var removes int32
	for text := range bytes.Lines(data) {
		text, rest = rest[:len(text)], rest[len(text):] // with spare capacity, which the fast paths of colstats need
		p.lines++
		if p.err = action.CheckLength(text, maxActionBytes); p.err != nil {
			return p
		}
		if text = bytes.TrimSpace(text); len(text) == 0 {
			continue
		}
		if builder != nil && bytes.HasPrefix(text, []byte(`{"add":`)) {
			if b := builder(p.actions); b != nil {
				scan = func(text []byte) error { return b.AppendLine(text, scanned) }
				defer func() {
					p.batch = b.Flush()
					if p.err != nil {
						p.batch.Release()
						p.batch = nil
					}
					b.Close()
				}()
			}
			builder = nil
		}
		var a action.Action
		if a, p.err = parseLine(text, scanned, scan); p.err != nil {
			return p
		}
		if _, ok := a.(*action.Remove); ok {
			removes++
		}
		if a != nil {
			p.actions = append(p.actions, a)
		} else if scanned.Kind == logline.Add {
			builder = nil      // the add is spelled differently, so the batch would lack it
			if p.adds == nil { // lines of adds have similar lengths
				p.adds = make([]addText, 0, len(data)/len(text)+1)
			}
			add := addText{text: text, line: int32(p.lines), removes: removes, dataChange: scanned.DataChange}
			add.offset = int64(cap(data) - cap(text)) // both end where the array does
			if len(scanned.DeletionVector) == 0 {
				add.pathAt = bytes.Index(text, scanned.Path)
				add.pathBytes = int32(len(scanned.Path))
			}
			p.adds = append(p.adds, add)
		}
	}
	return p
}

// parseLine returns the action of a line. It returns nil for an empty object, and for an add, which scan leaves in
// scanned. It refuses all lines that a replay refuses.
func parseLine(text []byte, scanned *logline.Line, scan func([]byte) error) (action.Action, error) {
	if bytes.HasPrefix(text, []byte(`{"remove":`)) {
		if r, ok := action.ParseLikeScanner(text).(*action.Remove); ok {
			return r, logpath.CheckInside(unsafe.Slice(unsafe.StringData(r.Path), len(r.Path)))
		}
	}
	err := scan(text)
	if err == nil && (scanned.Kind == logline.Add || scanned.Kind == logline.Remove) {
		err = logpath.CheckInside(scanned.Path)
	}
	if err != nil || scanned.Kind == logline.Add {
		return nil, err
	}
	a, err := action.Parse(text)
	if errors.Is(err, action.ErrEmpty) {
		return nil, nil
	}
	return a, err
}

func (c *Commit) put(a action.Action) {
	switch a := a.(type) {
	case *action.CommitInfo:
		c.Info = a
	case *action.Protocol:
		c.Protocol = a
	case *action.Metadata:
		c.Metadata = a
	case *action.Txn:
		c.Txns = append(c.Txns, a)
	case *action.DomainMetadata:
		c.Domains = append(c.Domains, a)
	case *action.Remove:
		c.Removes = append(c.Removes, a)
	case *action.CDC:
		c.CDC = append(c.CDC, a)
	case *action.Unknown:
		c.Unknown = append(c.Unknown, a)
	case *action.CheckpointMetadata:
		c.isCheckpoint = true
	}
}

// Detach copies the lines of the adds, which are all that refers to the parsed data. The commit must not be shared yet.
func (c *Commit) Detach() {
	lines := make([][]byte, len(c.adds)+1)
	for i, add := range c.adds {
		lines[i] = add.text
	}
	lines[len(c.adds)] = make([]byte, 128) // spare capacity, without which colstats would copy the last line
	rest := bytes.Join(lines, nil)         // Join doesn't clear its memory first
	for i, add := range c.adds {
		c.adds[i].text, rest = rest[:len(add.text)], rest[len(add.text):]
	}
}

// NumAdds returns the number of adds.
func (c *Commit) NumAdds() int { return len(c.adds) }

// Add parses the i-th add. The caller may change it.
func (c *Commit) Add(i int) (*action.Add, error) {
	a, err := parse[*action.Add](c.adds[i].text)
	if err != nil {
		return nil, damaged(c.cache, c.Entry, int(c.adds[i].line), err)
	}
	return a, nil
}

// Adds parses and yields all adds in order. The caller may change them. Iteration stops at the first error.
func (c *Commit) Adds() iter.Seq2[*action.Add, error] {
	return func(yield func(*action.Add, error) bool) {
		for i := range c.adds {
			if a, err := c.Add(i); !yield(a, err) || err != nil {
				return
			}
		}
	}
}

// batchFiles is how many adds go into one batch.
const batchFiles = 8 << 10

// Batches yields the adds in order, with the statistics that the layout demands. A batch is valid only until the next
// iteration; call Retain to keep it. If there is more than one batch, they are decoded in parallel.
func (c *Commit) Batches(
	ctx context.Context, layout *colstats.Layout, o colstats.Options,
) iter.Seq2[*colstats.Batch, error] {
	decode := func(ctx context.Context, adds []addText) (*colstats.Batch, error) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		b := colstats.NewBuilder(layout, o)
		defer b.Close()
		var scanned logline.Line
		for _, add := range adds {
			if err := b.AppendLine(add.text, &scanned); err != nil {
				b.Flush().Release()
				return nil, damaged(c.cache, c.Entry, int(add.line), err)
			}
		}
		return b.Flush(), nil
	}
	return func(yield func(*colstats.Batch, error) bool) {
		hand := func(b *colstats.Batch, err error) bool {
			if err != nil {
				return yield(nil, err)
			}
			defer b.Release()
			return yield(b, nil)
		}
		if len(c.adds) <= batchFiles { // most commits: too small to start goroutines for
			if len(c.adds) > 0 {
				hand(decode(ctx, c.adds))
			}
			return
		}
		chunks := func(context.Context) iter.Seq2[[]addText, error] {
			return func(yield func([]addText, error) bool) {
				for adds := range slices.Chunk(c.adds, batchFiles) {
					if !yield(adds, nil) {
						return
					}
				}
			}
		}
		for b, err := range ordered.Map(ctx, ordered.Decoders(), chunks, decode, (*colstats.Batch).Release) {
			if !hand(b, err) || err != nil {
				return
			}
		}
	}
}

// Timestamp returns the time of the commit in milliseconds since 1970-01-01T00:00:00Z. This is the in-commit timestamp,
// or the file's modification time if there is none.
func (c *Commit) Timestamp() int64 {
	if c.Info != nil {
		if t := c.Info.InCommitTimestamp(); t != nil {
			return *t
		}
	}
	return c.Entry.ModTime.UnixMilli()
}
