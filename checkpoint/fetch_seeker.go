package checkpoint

import (
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// pickedShare limits picking: if more than 1/pickedShare of the rows are wanted, decoding whole pages is faster.
const pickedShare = 16

// A seeker reads the leaves of a plan in some rows of a row group, in ascending order. Each column decodes the wanted
// rows of a run at once, when the first of them is asked for. So rows that the caller leaves out cost no page.
type seeker struct {
	*rowReader
	root   *leaf.Node // of the plan
	fields []*emitter // of the add
	rows   []int64    // the wanted rows that nextRows has yet to return
	text   *cursor    // of plan.requiredText, or nil
	// typed means that the columns have addType. Otherwise the parser of actions decides what their values mean.
	typed bool

	// Most adds have no deletion vector, which its first leaf shows. So the vector's other leaves advance only for adds
	// that have one.
	vectorField        *emitter // nil if all leaves advance for each add
	always, forVectors []*cursor
}

// newSeeker returns a seeker that the caller opens and closes.
func newSeeker(plan *fetchPlan) *seeker {
	r := rowReaderOf(plan.root)
	text := r.action.cursor(plan.requiredText)
	s := &seeker{rowReader: r, root: plan.root, text: text, typed: r.isTyped()}
	if r.action.root != nil {
		s.fields = r.action.root.children
	}
	isRepeated := func(c *cursor) bool { return c.node.Rep > 0 }
	for _, e := range s.fields {
		if e.shape == mapping && plan.leaves != addLeaves { // a map takes more memory than all other fields
			e.sharedMaps = map[string]map[string]*string{}
		}
		if e.shape == object && e.node.Name == "deletionVector" && !slices.ContainsFunc(e.all, isRepeated) {
			s.vectorField = e
			e.all, s.forVectors = e.all[:1], e.all[1:]
		}
		s.always = append(s.always, e.all...)
	}
	return s
}

// open opens the chunks of the plan for some rows, which ascend without repeats. picks means that they are few.
func (s *seeker) open(file *parquetFile, chunks []leaf.Chunk, rows []int64, picks bool, o Options) error {
	s.rows = rows
	values := new(arena)
	for i, c := range s.cursors() {
		c.wanted = rows
		c.arena = values
		if picks {
			if err := c.pick(file, chunks[i], o); err != nil {
				return err
			}
		}
		if c.col != nil {
			continue
		}
		c.open(file, chunks[i], o)
		if picks {
			c.col.Sparse()
		}
	}
	return nil
}

// nextRows returns the next n of the wanted rows, for a caller that reads them in parts.
func (s *seeker) nextRows(n int) []int64 {
	rows := s.rows[:n]
	s.rows = s.rows[n:]
	return rows
}

// pathAt returns the path of the add in a row. It is valid until the next row is read. Only its own column advances.
func (s *seeker) pathAt(row int64) ([]byte, error) {
	level, err := s.path.levelAt(row)
	if err != nil {
		return nil, err
	}
	if level != s.path.node.Def {
		return nil, s.path.fail(corrupt("row %d has an add without a path", row))
	}
	path := s.path.bytes()
	if err := logpath.CheckInside(path); err != nil {
		return nil, s.path.fail(err)
	}
	return path, nil
}

// vectorAt is like pathAt, for the unique id of the deletion vector. It is empty if the add has none.
func (s *seeker) vectorAt(row int64) ([]byte, error) {
	if s.storageType == nil && s.pathOrInlineDV == nil && s.offset == nil { // no add of the row group has one
		return nil, nil
	}
	for _, c := range [...]*cursor{s.storageType, s.pathOrInlineDV, s.offset} {
		if c == nil {
			continue
		}
		level, err := c.levelAt(row)
		if err != nil || level < c.node.Parent.Def { // most adds have no vector, which one leaf shows
			return nil, err
		}
	}
	err := s.readVector()
	return s.vector, err
}

// enterAdd advances all columns to the row of the last path. It reports whether the add needs no further leaves.
func (s *seeker) enterAdd(row int64) (complete bool, err error) {
	if err := s.seek(row); err != nil {
		return false, err
	}
	needed, err := s.needsStruct()
	return !needed && err == nil, err
}

// seek advances the columns of an add to its row, whatever the rows before it hold.
func (s *seeker) seek(row int64) error {
	if s.stats != nil {
		if err := seekAll(s.stats.cursors, row); err != nil {
			return err
		}
		s.stats.behind = 0
	}
	if err := seekAll(s.always, row); err != nil || s.vectorField == nil {
		return err
	}
	if level, err := s.vectorField.first.level(); err != nil || level < s.vectorField.node.Def {
		return err
	}
	return seekAll(s.forVectors, row)
}

func seekAll(cursors []*cursor, row int64) error {
	for _, c := range cursors {
		if c.isAt(row) {
			continue
		}
		if err := c.seek(row); err != nil {
			return err
		}
	}
	return nil
}

// needsStruct reports whether the current add may have its statistics only in leaves that the plan leaves out.
func (s *seeker) needsStruct() (bool, error) {
	if s.text == nil {
		return false, nil
	}
	if there, err := s.text.there(); there || err != nil {
		return false, err
	}
	if s.stats == nil {
		return true, nil
	}
	level, err := s.stats.cursors[0].level()
	return level >= s.stats.root.node.Def, err
}

// lineAt returns the add in a row as JSON, or nil if it needs its struct. It is valid until the next call.
func (s *seeker) lineAt(row int64) ([]byte, error) {
	if _, err := s.pathAt(row); err != nil {
		return nil, err
	}
	if complete, err := s.enterAdd(row); !complete {
		return nil, err
	}
	return s.emit()
}

// addAt is like lineAt, but follows pathAt, and returns an action.
func (s *seeker) addAt(row int64) (*action.Add, error) {
	if complete, err := s.enterAdd(row); !complete {
		return nil, err
	}
	if s.typed {
		return s.decodeAdd()
	}
	return s.parseAdd()
}

// field returns the emitter of a field of the add, or nil if the plan lacks it.
func (s *seeker) field(name string) *emitter {
	for _, e := range s.fields {
		if e.node != nil && e.node.Name == name {
			return e
		}
	}
	return nil
}

// leaf returns the cursor of a leaf below the add, or nil if the plan lacks it.
func (s *seeker) leaf(path ...string) *cursor { return s.action.cursor(s.root.Find(path...)) }

// enterField advances only the columns of one field to a row, and reports whether it has a value there.
func (s *seeker) enterField(e *emitter, row int64) (bool, error) {
	if level, err := e.first.levelAt(row); err != nil || level < e.node.Def {
		return false, err
	}
	if err := seekAll(e.all, row); err != nil {
		return false, err
	}
	if e == s.vectorField {
		if err := seekAll(s.forVectors, row); err != nil {
			return false, err
		}
	}
	return e.enter()
}

// parseAdd ends the current row, whatever the types of the columns.
func (s *seeker) parseAdd() (*action.Add, error) {
	line, err := s.emit()
	if err != nil {
		return nil, err
	}
	add, err := parseAs[*action.Add](line)
	return add, s.path.fail(err)
}
