package checkpoint_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/base/storedadds"
)

func TestMeasuresTakeRecordsFromTheStructOrElseFromTheText(t *testing.T) {
	kinds := []string{ // two in each row group
		`"size":1,"stats":"unread","stats_parsed":{"numRecords":10}`,
		tombstone,
		`"size":2,"stats":"{\"numRecords\":20}"`,
		`"size":3,"stats_parsed":{"numRecords":30}`,
		`"size":4`,
	}
	want := []string{`0 1 {"numRecords":10}`, `2 2 {"numRecords":20}`, `3 3 {"numRecords":30}`, `4 4 `}
	long, text := arrow.PrimitiveTypes.Int64, arrow.BinaryTypes.String
	for _, size := range []arrow.DataType{long, arrow.PrimitiveTypes.Int32} { // the second takes the way through JSON
		add := group("path", text, "size", size, "stats", text, "stats_parsed", group("numRecords", long))
		c := opened(t, byArrow(t, storeOfKinds(t, add, kinds), 2))
		var got []string
		err := replayOps.MeasureAdds(c, t.Context(), nil, func(m *storedadds.Measure) {
			got = append(got, fmt.Sprintf("%s %d %s", m.Path, m.Bytes, m.Stats))
		})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("sizes of type %v: got %q, %v, want %q", size, got, err, want)
		}
	}
}
