package change

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// A batch says nothing about the columns and fields that it lacks. Its writer may not even know them, as during a
// rolling deployment. So an upsert fails if a row that it replaces would lose a value in one of them (invariant 11).
//
//	findMissing   which columns and fields does the batch lack?
//	checkLoss     does a replaced row have a value there? checkOldRow asks for stored rows, checkNewRows for others
//
// A loss fails the merge. A group first finds all members with a loss, and goes on without them (merge_refuse.go).

// A gap is a column or a field that a batch lacks, or that has such fields below it.
type gap struct {
	position int    // among the columns of the stored form, or the fields of its struct
	path     string // with dots
	// below has the gaps among the fields of a struct, in the elements of a list, or in the key and the value of a map.
	// It is nil if the batch lacks the whole value.
	below []gap
}

// findMissing finds what the rows of an upsert must not erase, and the fields that they keep. given has the columns of
// the batch that are written.
func (m *member) findMissing(given *arrow.Schema) {
	if m.kind != upsertRows || m.o.InsertOnly || m.o.EraseMissing && !m.o.Partial {
		return
	}
	v := m.merge.view
	table := v.Files.ArrowSchema()
	m.gaps = gapsAmong(table, given, "")
	if len(m.gaps) > 0 {
		ownRule := slices.Concat(v.Files.GeneratedColumns(), v.Files.IdentityColumns())
		m.gaps = slices.DeleteFunc(m.gaps, func(g gap) bool {
			return g.below == nil && (m.o.Partial || slices.Contains(ownRule, table.Field(g.position).Name))
		})
	}
	if m.o.Partial {
		m.keptFields, m.gaps = splitGaps(m.gaps, table)
	}
	if m.o.EraseMissing {
		m.gaps = nil
	}
	if m.o.EraseMissing || table.NumFields() == len(v.Schema.Fields) {
		return
	}
	for _, f := range v.Schema.Fields {
		if f.Type.Kind != schema.Void && !table.HasField(f.Name) && typeOf(given, f.Name, 0) == nil {
			m.opaque = append(m.opaque, schema.QuoteName(f.Name))
		}
	}
}

// A fieldList is a schema or a struct type.
type fieldList interface {
	NumFields() int
	Field(i int) arrow.Field
}

// typeOf returns the type of a field, by its name in any letter case, or nil. The field is most likely at guess.
func typeOf(fields fieldList, name string, guess int) arrow.DataType {
	n := fields.NumFields()
	for i := range n {
		if f := fields.Field((guess + i) % n); strings.EqualFold(f.Name, name) {
			return f.Type
		}
	}
	return nil
}

// gapsAmong returns the gaps of a batch among some fields of the table.
func gapsAmong(table, given fieldList, prefix string) (gaps []gap) {
	for i := range table.NumFields() {
		f := table.Field(i)
		have := typeOf(given, f.Name, i)
		if _, nested := f.Type.(arrow.NestedType); have != nil && !nested {
			continue
		}
		g := gap{position: i, path: prefix + schema.QuoteName(f.Name)}
		if have != nil {
			g.below = gapsBelow(f.Type, have, g.path+".")
		}
		if have == nil || len(g.below) > 0 {
			gaps = append(gaps, g)
		}
	}
	return gaps
}

// gapsBelow returns the gaps within a nested type. A type of another kind has none: it is either Arrow's null, which
// sets the whole value, or an error that the table's gate reports.
func gapsBelow(table, given arrow.DataType, prefix string) []gap {
	switch given := given.(type) {
	case *arrow.DictionaryType:
		return gapsBelow(table, given.ValueType, prefix)
	case *arrow.RunEndEncodedType:
		return gapsBelow(table, given.Encoded(), prefix)
	case arrow.ExtensionType:
		return gapsBelow(table, given.StorageType(), prefix)
	case *arrow.StructType:
		if table, ok := table.(*arrow.StructType); ok {
			return gapsAmong(table, given, prefix)
		}
	case *arrow.MapType:
		if table, ok := table.(*arrow.MapType); ok {
			return gapsAmong(entryOf(table), entryOf(given), prefix)
		}
	case arrow.ListLikeType:
		if table, ok := table.(*arrow.ListType); ok {
			return gapsAmong(elementOf(table), elementOf(given), prefix)
		}
	}
	return nil
}

// entryOf and elementOf give the parts of maps and lists their usual names. A batch may have others.
func entryOf(t *arrow.MapType) fieldList {
	return arrow.StructOf(arrow.Field{Name: "key", Type: t.KeyType()}, arrow.Field{Name: "value", Type: t.ItemType()})
}

func elementOf(t arrow.ListLikeType) fieldList {
	return arrow.StructOf(arrow.Field{Name: "element", Type: t.Elem()})
}

// A value is an entry of an array in the stored form.
type value struct {
	array arrow.Array
	i     int
}

func (v value) isNull() bool { return v.array.IsNull(v.i) }

func (v value) equals(other value) bool {
	return datacolumn.SameValue(v.array, v.i, other.array, other.i)
}

// parts returns one field of a struct, the elements of a list, or the keys or values of a map.
func (v value) parts(position int) (parts []value) {
	if s, ok := v.array.(*array.Struct); ok {
		return []value{{s.Field(position), v.i}}
	}
	lists := v.array.(array.ListLike)
	below := lists.ListValues()
	if _, isMap := lists.(*array.Map); isMap {
		below = below.(*array.Struct).Field(position)
	}
	for i, end := lists.ValueOffsets(v.i); i < end; i++ {
		parts = append(parts, value{below, int(i)})
	}
	return parts
}

// heldBy reports whether a value has something in the gap that isn't NULL.
func (g gap) heldBy(v value) bool {
	if v.isNull() {
		return false
	}
	return g.below == nil || slices.ContainsFunc(g.below, func(inner gap) bool {
		return slices.ContainsFunc(v.parts(inner.position), inner.heldBy)
	})
}

// lost returns the path of a value that is erased if next replaces old, or "". It doesn't count what the batch removes
// explicitly: a struct that it sets to NULL, a list that it empties, or an entry that it takes out of a map. Elements
// of lists have no identity, so each new element may stand for each old one.
func (g gap) lost(old, next value) string {
	switch {
	case old.isNull():
		return ""
	case g.below == nil && old.equals(next): // it has the column's default
		return ""
	case g.below == nil:
		return g.path
	case next.isNull():
		return ""
	}
	const keyPart, valuePart = 0, 1
	_, isMap := old.array.(*array.Map)
	for _, inner := range g.below {
		byKey := isMap && inner.position == valuePart
		var oldKeys, nextKeys []value
		if byKey {
			oldKeys = old.parts(keyPart)
			nextKeys = next.parts(keyPart)
		}
		nextParts := next.parts(inner.position)
		for i, part := range old.parts(inner.position) {
			if !inner.heldBy(part) {
				continue
			}
			for j, nextPart := range nextParts {
				if byKey && !oldKeys[i].equals(nextKeys[j]) {
					continue
				}
				if path := inner.lost(part, nextPart); path != "" {
					return path
				}
			}
		}
	}
	return ""
}

// noteGuarded notes the columns in which a member must not erase values.
func (m *merge) noteGuarded(one *member) {
	if one.stored == nil { // it only deletes
		return
	}
	for _, g := range one.gaps {
		if name := m.view.Files.ArrowSchema().Field(g.position).Name; !slices.Contains(m.guarded, name) {
			m.guarded = append(m.guarded, name)
		}
	}
}

// checkLoss returns an error if step s erases a value of a row that it replaces. valueOf returns where that row has its
// value of a column.
func (m *merge) checkLoss(s *step, valueOf func(c int) place) error {
	one := m.members[s.member]
	if len(one.gaps) == 0 || m.deletesRow(s, valueOf) {
		return nil
	}
	for _, g := range one.gaps {
		if one.inherits(s.row, g.position) {
			continue
		}
		at := valueOf(g.position)
		old := value{at.column(m.rows.ColumnName(g.position)), at.row}
		next := value{m.rows.Column(g.position), int(s.stored)}
		path := g.lost(old, next)
		if path == "" {
			continue
		}
		if _, inLists := splitGaps([]gap{g}, m.rows.Schema()); len(inLists) > 0 {
			if lost := inLists[0].lost(old, next); lost != "" {
				return lossError(s, lost, one.adviceForLists())
			}
		}
		return lossError(s, path, "set Partial to keep the value, or set EraseMissing to erase it")
	}
	return nil
}

// adviceForLists says what to do about a lost field in a list or a map.
func (m *member) adviceForLists() string {
	const advice = "Partial can't keep a field in a list or a map, so add the field"
	if m.o.Partial { // the command has one flag for both options
		return advice + ", with NULL to erase the value"
	}
	return advice + ", or set EraseMissing to erase the value"
}

// deletesRow reports whether the batch of step s asks to delete the row that the step removes. It may then insert the
// key again, and that row replaces nothing.
func (m *merge) deletesRow(s *step, valueOf func(c int) place) bool {
	one := m.members[s.member]
	if s.stored == noRow {
		return true
	}
	deletes := one.lastDelete != nil && one.lastDelete[s.row] != noRow
	return deletes && !m.isTooLate(one, int(one.lastDelete[s.row]), valueOf)
}

func lossError(s *step, path, advice string) error {
	return &datafile.RowError{
		Row: int64(s.row), Column: path,
		Reason: "the batch lacks " + path + ", and the row to be replaced has a value in it: " + advice,
	}
}

// checkOpaque is like checkLoss for the rows of a file, and the columns whose types Arrow lacks, such as geometry. A
// predicate can tell whether such a value is NULL. If it can't, the value counts as lost.
func (m *merge) checkOpaque(ctx context.Context, f File, old []oldRow) error {
	for i, one := range m.members {
		if len(one.opaque) == 0 {
			continue
		}
		replacers := map[int64]*step{} // by the position of the row in the file
		for _, r := range old {
			if r.deletedBy == noStep {
				continue
			}
			if s := &m.steps[r.deletedBy]; s.member == int32(i) && s.stored != noRow {
				replacers[r.Row] = s
			}
		}
		if len(replacers) == 0 {
			continue
		}
		replaced := filePart{f.Add, deletionvector.Of(slices.Collect(maps.Keys(replacers))...)}
		for _, name := range one.opaque {
			hasValue, err := m.view.compile(conflict.Read{SQL: name + " IS NOT NULL"})
			if err != nil {
				return err
			}
			_, err = m.view.eachHit(ctx, hasValue, replaced, func(hit rows.Hit) error {
				const advice = "Partial can't keep it, because Arrow lacks its type, so set EraseMissing to erase it"
				return m.refuse(one, lossError(replacers[hit.Row], name, advice))
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// findLastDeletes finds the newest row that deletes each key.
func (m *member) findLastDeletes() {
	if len(m.gaps) == 0 || m.deleted == nil {
		return
	}
	last := m.merge.borrowRowsByKey()
	defer last.clear(m.keyOf)
	for row, key := range m.keyOf {
		if key == keys.None || !m.deletes(row) {
			continue
		}
		if last[key] == noRow || m.order == nil || !m.isNewer(m.order, int(last[key]), row) {
			last[key] = int32(row)
		}
	}
	m.lastDelete = slices.Repeat([]int32{noRow}, len(m.keyOf))
	for row, key := range m.keyOf {
		if key != keys.None {
			m.lastDelete[row] = last[key]
		}
	}
}
