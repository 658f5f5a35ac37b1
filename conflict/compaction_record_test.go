package conflict

import (
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

func TestACompactedFileLacksWhatItsSourcesHaveLost(t *testing.T) {
	m := newRowTable(t)
	source := ten(m, "source")
	compacted := ten(m, "compacted")
	record := CompactedFile{Path: compacted.Path, Sources: []CompactionSource{
		{Path: source.Path, DeletionVector: m.without(source, 0).DeletionVector, NumRecords: 10},
		{Path: "dropped", NumRecords: 1},
	}}
	for _, tt := range []struct {
		name              string
		source, compacted *action.Add
		valid             bool
	}{
		{"all marks", m.without(source, 0, 1), m.without(compacted, 0, 9), true},
		{"too few marks", m.without(source, 0, 1), m.without(compacted, 0), false},
		{"no marks", m.without(source, 0, 1), compacted, false},
		{"a restored row", source, m.without(compacted, 9), false},
	} {
		txn := m.txn("OPTIMIZE", nil, still(gone(tt.source), tt.compacted)...)
		RecordCompaction(txn.CommitInfo, []CompactedFile{record})
		if _, err := newOwnCompaction(txn); (err == nil) != tt.valid {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}
