package checkpoint

import (
	"slices"
	"strconv"

	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// keyLeaves has, for each kind of action, a leaf that is never null. A row holds an action of that kind if and only if
// the leaf has a value. So a writer that fills the structs of all other kinds with nulls does no harm.
var keyLeaves = map[string]string{
	"add": "path", "remove": "path", "protocol": "minReaderVersion", "metaData": "id", "txn": "appId",
	"domainMetadata": "domain",
	"sidecar":        "path", "checkpointMetadata": "version",
}

// A rowReader reads the actions of one kind in a row group, row by row, as lines of JSON.
type rowReader struct {
	action columnGroup
	stats  *columnGroup // stats_parsed of an add, used where there is no text; nil if the file lacks it

	// These identify the file of an add or remove. A cursor is nil if there is no such leaf.
	path, storageType, pathOrInlineDV, offset *cursor

	deleted *cursor // the time of a remove; nil if it isn't read

	size    *cursor           // of an add; nil if it isn't read
	counted storedadds.Totals // all adds so far, even if a later commit replaces them

	line, vector []byte // returned to callers, and reused for the next row

	split     *emitter // the field stats, if lines leave it out
	statsText []byte   // its value in the last row
}

// A columnGroup is a subtree of the schema whose columns advance together, and only when a value is needed.
type columnGroup struct {
	root    *emitter
	cursors []*cursor
	lead    *cursor // one of cursors that is advanced separately, or nil
	behind  int64   // rows not skipped yet, in which each column has a single entry
	flat    bool    // all columns are known to have one entry per row
	err     error   // of advancing early; it matters only once a value is needed
}

// catchUp advances the columns to the current row.
func (l *columnGroup) catchUp() error {
	if l.err != nil {
		return l.err
	}
	if l.flat && l.behind == 0 {
		return nil
	}
	for _, c := range l.cursors {
		if c != l.lead {
			if err := c.skip(l.behind); err != nil {
				return err
			}
		}
		if again, err := c.repeats(); err != nil {
			return err
		} else if again > 0 {
			return c.fail(corrupt("its rows are not those of other columns"))
		}
	}
	l.behind = 0
	return nil
}

func (l *columnGroup) close() {
	if l != nil {
		for _, c := range l.cursors {
			c.close()
		}
	}
}

// cursor returns the group's cursor for a leaf, or nil.
func (l *columnGroup) cursor(n *leaf.Node) *cursor {
	for _, c := range l.cursors {
		if c.node == n {
			return c
		}
	}
	return nil
}

// kindsIn returns which of the given kinds of actions a row group may hold, according to its footer.
func (p *parquetFile) kindsIn(group int, kinds []string) (in []string, err error) {
	if p.GroupRows(group) == 0 { // Arrow writes offset 0 for the column chunks of an empty row group
		return nil, nil
	}
	var there []string
	var keys []*leaf.Node
	for _, kind := range kinds {
		root := p.Root.Child(kind)
		if root == nil {
			continue
		}
		key := root.Child(keyLeaves[kind])
		if root.Leaf >= 0 || root.Repeated || !key.FlatLeaf() {
			return nil, p.fail(group, root, corrupt("it is not what the protocol calls %s", kind))
		}
		there, keys = append(there, kind), append(keys, key)
	}
	if len(keys) == 0 {
		return nil, nil
	}
	chunks, err := p.Chunks(group, keys...)
	if err != nil {
		return nil, p.fail(group, nil, err)
	}
	for i, chunk := range chunks {
		if chunk.Nulls != chunk.Entries {
			in = append(in, there[i])
		}
	}
	return in, nil
}

// newRowReader plans to read one kind of action in a row group. root has the columns to read.
func newRowReader(p *parquetFile, group int, root *leaf.Node) (*rowReader, error) {
	r := rowReaderOf(root)
	cursors := r.cursors()
	nodes := make([]*leaf.Node, len(cursors))
	for i, c := range cursors {
		nodes[i] = c.node
	}
	chunks, err := p.Chunks(group, nodes...)
	if err != nil {
		return nil, p.fail(group, nil, err)
	}
	for i, c := range cursors {
		c.chunk = chunks[i]
	}
	return r, nil
}

// rowReaderOf returns a reader whose cursors have no chunks yet.
func rowReaderOf(root *leaf.Node) *rowReader {
	kind := root.Name
	key := root.Child(keyLeaves[kind])
	r := &rowReader{}
	if parsed := root.Child("stats_parsed"); kind == "add" && parsed != nil && parsed.Leaf < 0 && parsed.Rep == 0 {
		r.stats = &columnGroup{}
		r.stats.root = r.stats.emitter(parsed, nil)
	}
	r.action.root = r.action.emitter(root, r.stats)
	r.action.lead = r.action.cursor(key)
	r.action.flat = !slices.ContainsFunc(r.action.cursors, func(c *cursor) bool { return c.node.Rep > 0 })
	r.deleted = r.action.cursor(root.Child("deletionTimestamp"))
	vector := root.Child("deletionVector")
	if kind == "add" || kind == "remove" {
		r.path = r.action.lead
	}
	if kind == "add" {
		r.size = r.action.cursor(root.Child("size"))
	}
	r.storageType, r.pathOrInlineDV = r.action.cursor(vector.Child("storageType")),
		r.action.cursor(vector.Child("pathOrInlineDv"))
	if n := vector.Child("offset"); n != nil && (n.Physical == leaf.Int32 || n.Physical == leaf.Int64) {
		r.offset = r.action.cursor(n)
	}
	return r
}

// splitStats makes the reader put the statistics into r.statsText instead of the line.
func (r *rowReader) splitStats() {
	root := r.action.root
	if i := slices.IndexFunc(root.children, (*emitter).isStats); i >= 0 {
		r.split = root.children[i]
		root.children = slices.Delete(root.children, i, i+1)
	}
}

// cursors returns the cursors of all columns.
func (r *rowReader) cursors() []*cursor {
	if r.stats == nil {
		return r.action.cursors
	}
	return slices.Concat(r.action.cursors, r.stats.cursors)
}

// mayNeedStruct reports whether the footer allows an add without a text, whose statistics come from stats_parsed. This
// only decides what is read ahead, so a wrong footer changes no action.
func (r *rowReader) mayNeedStruct() bool {
	if r.stats == nil {
		return false
	}
	text := r.action.cursor(r.action.root.node.Child("stats"))
	return text == nil || text.chunk.Nulls < 0 || text.chunk.Nulls != r.path.chunk.Nulls
}

// neededCursors returns the cursors that a pass over all rows is expected to use.
func (r *rowReader) neededCursors() []*cursor {
	if r.mayNeedStruct() {
		return r.cursors()
	}
	return r.action.cursors
}

// ranges appends the ranges of the file to read ahead.
func (r *rowReader) ranges(dst []ahead.Range) []ahead.Range {
	for _, c := range r.neededCursors() {
		dst = append(dst, c.chunkRange())
	}
	return dst
}

func (r *rowReader) close() {
	r.action.close()
	r.stats.close()
}

// pass skips n rows that hold no action of this kind. The leading cursor must have read them.
func (r *rowReader) pass(n int64) {
	r.action.lead.i += int(n)
	r.action.behind += n
	if r.stats != nil {
		r.stats.behind += n
	}
}

// next reads the next row. It returns nil if the row holds no action of this kind, or if seen reports its file.
func (r *rowReader) next(seen Seen) ([]byte, error) {
	there, dead, err := r.enter(seen)
	if err != nil || !there {
		return nil, err
	}
	if dead {
		return nil, r.leave()
	}
	return r.emit()
}

// enter begins the next row. If the row has an action of this kind, the caller goes on with emit or leave. dead means
// that seen has reported its file.
func (r *rowReader) enter(seen Seen) (there, dead bool, err error) {
	if there, err = r.action.lead.there(); err != nil {
		return false, false, err
	}
	if !there {
		r.pass(1)
		return false, false, nil
	}
	if err := r.action.catchUp(); err != nil {
		return false, false, err
	}
	if r.path != nil {
		if err := logpath.CheckInside(r.path.bytes()); err != nil {
			return false, false, r.path.fail(err)
		}
	}
	if err := r.countAdd(); err != nil {
		return false, false, err
	}
	if seen != nil {
		dead, err = r.seen(seen)
	}
	return true, dead, err
}

// emit ends the current row, and returns it as JSON.
func (r *rowReader) emit() (_ []byte, err error) {
	r.line = append(r.line[:0], '{')
	if r.line, err = r.action.root.member(r.line); err != nil {
		return nil, err
	}
	if r.split != nil {
		if r.statsText, err = r.split.statsText(); err != nil {
			return nil, err
		}
	}
	r.line = append(r.line, '}')
	return r.line, nil
}

// leave ends the current row.
func (r *rowReader) leave() error {
	if !r.action.flat || r.stats != nil { // only the emitters know how far these columns advance
		_, err := r.emit()
		return err
	}
	if err := r.load(); err != nil {
		return err
	}
	r.advance()
	return nil
}

// advance skips the current entries of all columns, after load.
func (r *rowReader) advance() {
	for _, c := range r.action.cursors {
		c.next()
	}
}

// load makes the current entries of all columns available.
func (r *rowReader) load() error {
	for _, c := range r.action.cursors {
		if c.i < c.e.Len {
			continue
		}
		if _, err := c.level(); err != nil {
			return err
		}
	}
	return nil
}

// seen calls the given function for the file of the current row.
func (r *rowReader) seen(seen Seen) (bool, error) {
	err := r.readVector()
	return err == nil && seen(r.path.bytes(), r.vector), err
}

// readVector sets r.vector to the unique id of the current row's deletion vector.
func (r *rowReader) readVector() error {
	r.vector = r.vector[:0]
	for _, c := range []*cursor{r.storageType, r.pathOrInlineDV, r.offset} {
		if c == nil {
			continue
		}
		there, err := c.there()
		switch {
		case err != nil:
			return err
		case !there:
		case c == r.offset:
			r.vector = strconv.AppendInt(append(r.vector, '@'), c.bits(), 10)
		default:
			r.vector = append(r.vector, c.bytes()...)
		}
	}
	return nil
}
