package rowfile

import "github.com/deltaskip/deltaskip/internal/table/fielduse"

// An upsert must tell a field that the input lacks from an explicit NULL. So [Reader.Columns] notes which fields the
// input has, and [Reader.Whole] leaves the others out.

// fieldUses has the use of each known column that has a struct in it, by the column's key.
type fieldUses map[string]*fielduse.Use

func usesOf(known names) fieldUses {
	uses := fieldUses{}
	for _, f := range known.fields {
		if u := fielduse.New(f.Type); u != nil {
			uses[key(f.Name)] = u
		}
	}
	return uses
}

func (uses fieldUses) of(column string) *fielduse.Use { return uses[key(column)] }

// UnevenFields returns the paths of the fields that only some objects of a column have. They are NULL in the others.
// Fields in lists and maps don't count. Call it after [Reader.Columns].
func (r *Reader) UnevenFields(column string) [][]string { return r.uses.of(column).Uneven() }

// KeepFields keeps [Reader.Whole] from dropping the fields of a column that the input lacks. They are NULL instead.
// Call it after [Reader.Columns].
func (r *Reader) KeepFields(column string) { delete(r.uses, key(column)) }
