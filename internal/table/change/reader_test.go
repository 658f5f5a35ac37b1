package change_test

import (
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestReleasedReaderIsNoEmptyStream(t *testing.T) {
	table := create(t, &storetest.Mem{}, ways["vectors"])
	appendRows(t, table, row{1, 1, 1})
	reader, err := table.Reader(t.Context(), deltaskip.Query{})
	if err != nil {
		t.Fatal(err)
	}
	for reader.Next() {
	}
	if reader.Next() || reader.Err() != nil { // Arrow's consumers may ask for the end twice
		t.Errorf("after the end: %v", reader.Err())
	}
	reader.Release()
	if reader.Err() != nil {
		t.Errorf("after the release: %v", reader.Err())
	}
	if reader.Next() || reader.Err() == nil {
		t.Error("a released reader reports a result without rows")
	}
}
