package diagnose

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/heap"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// joined returns n copies of a pattern in which each N is another number.
func joined(pattern, separator string, n, first int) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.ReplaceAll(pattern, "N", fmt.Sprint(first+i))
	}
	return strings.Join(parts, separator)
}

// TestFootprint: whatever their shape, the queries of a scan take at most twice the estimated memory. The margin
// is for what the first queries initialize.
func TestFootprint(t *testing.T) {
	field := func(name, typ string) string {
		return fmt.Sprintf(`{"name":%q,"type":%q,"nullable":true,"metadata":{}}`, name, typ)
	}
	fields := []string{field("id", "long"), field("s", "string"), field("ts", "timestamp"), field("p", "integer")}
	columns, err := schema.Parse(`{"type":"struct","fields":[`+strings.Join(fields, ",")+`]}`, []string{"p"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		around, pattern, separator string
		n                          int
	}{
		{"%s", "id = N", "", 1},
		{"%s", "p = N and id < N and s = 'N'", "", 1},
		{"%s", "(id >= N0 and id < N5)", " or ", 20},
		{"%s", "id between N0 and N5", " or ", 5},
		{"%s", "(p = N and s > 'N')", " or ", 5},
		{"%s", "id<>N", " and ", 20},
		{"id in (%s)", "N", ",", 5},
		{"id in (%s)", "N", ",", 50},
		{"id in (%s)", "N", ",", 1000},
		{"id in (%s)", "1", ",", 1000},
		{"s in (%s)", "'N'", ",", 300},
		{"id = %s", "1", "+", 100},
		{"%s", "id % N = 1", " or ", 10},
		{"%s", "s like 'N%a_'", " or ", 10},
		{"%s", "s like repeat('N%_', 100)", "", 1},
		{"%s", "year(ts) = N", " or ", 10},
		{"%s", "s = repeat('N', 5000)", "", 1},
		{"%s", "unknown(repeat('N', 5000))", "", 1},
		{"%s", "nullif(nullif(nullif(nullif(id, N), 2), 3), 4) = 5", "", 1},
	} {
		const queries = 20
		scan := &sharedScan{}
		var estimate int64
		before := heap.Live()
		for i := range queries {
			sql := fmt.Sprintf(tt.around, joined(tt.pattern, tt.separator, tt.n, 1+i*tt.n))
			e, err := predicate.Parse(sql, predicate.ParseOptions{})
			if err != nil {
				t.Fatal(err)
			}
			read, err := predicate.Bind(e, columns, predicate.Env{Zone: time.UTC})
			if err != nil {
				t.Fatal(err)
			}
			s, err := newSearch(&table{}, []*predicate.Predicate{read}, filesFlags{verdict: true})
			if err != nil {
				t.Fatal(err)
			}
			scan.searches = append(scan.searches, s)
			estimate += textFootprint(Query{Predicate: sql, length: len(sql)}) + treeFootprint(read.Root)
		}
		_, options := scan.plan(t.Context())
		live := heap.Live() - before
		runtime.KeepAlive(options)
		runtime.KeepAlive(scan)
		t.Logf("%s, %d times: %d bytes, estimated as %d", tt.pattern, tt.n, live/queries, estimate/queries)
		if live > 2*estimate {
			t.Errorf("%s, %d times: the estimate is too low", tt.pattern, tt.n)
		}
	}
}
