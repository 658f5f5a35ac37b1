package skipping

import (
	"fmt"
	"iter"
	"path/filepath"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
)

// The stored tables have deletion vectors, partitions, column mapping and row tracking.
func TestListedFilesHaveTheRowsOfTheirAdds(t *testing.T) {
	var withVector, partitioned, tracked bool
	for _, log := range must(filepath.Glob(filepath.Join(testdata, "stored", "*", "*", deltalog.Dir))) {
		store, s := openSnapshot(t, filepath.Dir(log))
		table := must(datafile.NewStored(s.Protocol, s.Metadata))
		source := rows.Source{Table: store}
		o := datafile.ReadOptions{Positions: true, Tracking: true}
		var got, want []string
		for add, err := range s.Adds(t.Context()) {
			want = appendRows(want, table.Read(t.Context(), source, must(add, err), o))
		}
		for _, file := range list(t, s, predicate.Env{}, "true") {
			got = appendRows(got, table.ReadListed(t.Context(), source, file, o))
			withVector = withVector || file.DeletionVector != nil
			partitioned = partitioned || len(file.PartitionValues) > 0
			tracked = tracked || file.BaseRowID != nil
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got\n%s\nwant\n%s", log, got, want)
		}
	}
	if !withVector || !partitioned || !tracked {
		t.Errorf("found a vector: %t, a partition: %t, row ids: %t", withVector, partitioned, tracked)
	}
}

// appendRows appends a text for each batch.
func appendRows(texts []string, batches iter.Seq2[*datafile.Rows, error]) []string {
	for batch, err := range batches {
		r := must(batch, err)
		texts = append(texts, fmt.Sprint(r.Columns(), r.Positions, r.IDs, r.CommitVersions))
	}
	return texts
}
