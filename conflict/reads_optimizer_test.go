package conflict

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/predicate"
)

// The values are those of predicate/testdata/optimizer.tsv, which has Spark's answers.

// Invariant 1.
func TestPartitionsCountInBothMeanings(t *testing.T) {
	for _, tt := range []struct{ column, zone, sql, plain, inSpark, neither string }{
		{"string", "UTC", "lower(upper(k)) IN ('gießen', 'oslo')", "Oslo", "Gießen", "Bern"},
		{"string", "UTC", "NOT (upper(k) ILIKE 'giess%')", "Oslo", "Gießen", "Giessen"},
		{"string", "UTC", "id > 0 AND k NOT LIKE '😀%😀'", "a", "😀😀", "😀ab😀"},
		{"integer", "UTC", "CAST(k AS FLOAT) > 16777216", "16777218", "16777217", "16777216"},
		{"integer", "UTC", "try_add(try_add(k, 1), -1) > 5", "6", "2147483647", "5"},
		{"timestamp_ntz", "Europe/Berlin", "k < TIMESTAMP '2024-03-31 03:15:00'",
			"2024-03-31 01:00:00", "2024-03-31 02:30:00", "2024-03-31 03:30:00"},
	} {
		txn := keyedBy(t, tt.column)
		txn.Env.Zone, _ = civil.LoadZone(tt.zone)
		parsed, _ := predicate.Parse(tt.sql, predicate.ParseOptions{})
		reads := map[string][]Read{
			"SQL":      {{SQL: tt.sql}},
			"Expr":     {{Expr: parsed}},
			"prepared": {mustPrepare(t, txn.Metadata, tt.sql).With()},
		}
		for id := range 100 {
			reads["many"] = append(reads["many"], Read{SQL: fmt.Sprintf("%s AND id = %d", tt.sql, id)})
		}
		for name, list := range reads {
			txn.Reads = list
			for k, want := range map[string]Outcome{tt.plain: Conflicting, tt.inSpark: Conflicting, tt.neither: Clear} {
				winner := mustParseWinner(t, 2, addTo(fmt.Sprintf(`{"k":%q}`, k)))
				for _, e := range []Engine{{}, {PartitionsOnly: true}, {ForeignReads: true}} {
					if r, err := e.Check(t.Context(), txn, winner); r.Outcome != want {
						t.Errorf("%s as %s, for %s: %s, %v", tt.sql, name, k, r.Outcome, err)
					}
				}
			}
		}
	}
}

// Invariant 1.
func TestBatchesOfReadsCountInBothMeanings(t *testing.T) {
	afterTheGap := fmt.Sprint(time.Date(2024, time.March, 31, 1, 15, 0, 0, time.UTC).Unix())
	for _, tt := range []struct {
		column, zone, sql string
		typ               arrow.DataType
		value, hit, miss  string
	}{
		{"string", "UTC", "lower(upper(k)) = ?", arrow.BinaryTypes.String, `"gießen"`, "Gießen", "Oslo"},
		{"string", "UTC", "upper(k) ILIKE ?", arrow.BinaryTypes.String, `"gieß%"`, "Gießen", "Oslo"},
		{"integer", "UTC", "CAST(k AS FLOAT) = ?", arrow.PrimitiveTypes.Float64, "16777217", "16777217", "5"},
		{"timestamp_ntz", "Europe/Berlin", "k < ?", arrow.FixedWidthTypes.Timestamp_s, afterTheGap,
			"2024-03-31 02:30:00", "2024-03-31 03:30:00"},
		{"timestamp", "America/St_Johns", "CAST(k AS DATE) = ?", arrow.FixedWidthTypes.Date32, `"2010-11-07"`,
			"2010-11-07T03:00:00Z", ""},
	} {
		txn := keyedBy(t, tt.column)
		txn.Env.Zone, _ = civil.LoadZone(tt.zone)
		p := mustPrepare(t, txn.Metadata, tt.sql+" AND id = ?")
		for _, n := range []int{1, 200} {
			values := arrayOf(t, tt.typ, strings.Repeat(tt.value+",", n-1)+tt.value)
			read := p.WithBatch(batchOf(t, goMemory, values, numbersOf(goMemory, n, func(i int64) int64 { return i })))
			if got := outcomeForKey(t, txn, read, tt.hit); got != Conflicting {
				t.Errorf("%d rows of %s, for %s: %s", n, p, tt.hit, got)
			}
			if tt.miss != "" && outcomeForKey(t, txn, read, tt.miss) != Clear {
				t.Errorf("%d rows of %s conflict with %s", n, p, tt.miss)
			}
		}
	}
}

// Invariants 1 and 8.
func TestStatisticsAndRowsCountInBothMeanings(t *testing.T) {
	const rounded, largest = 1<<24 + 1, 1<<63 - 1
	for sql, id := range map[string]int64{
		"CAST(id AS FLOAT) = 16777217":                          rounded,
		"NOT (CAST(id AS FLOAT) <> 16777217)":                   rounded,
		"try_add(try_add(id, 1), -1) = 9223372036854775807":     largest,
		"(id + 1) + (0 * id + -1) = 9223372036854775807":        largest,
		"id > 0 AND if(id > 9, float(id), 0F) IN (16777217, 1)": rounded,
	} {
		for _, o := range []Options{{Mode: Stats}, allRowOptions} {
			r := newRowTable(t)
			txn := r.txn("WRITE", []string{sql}, newFile("n"))
			r.commit(infoOf("UPDATE"), r.file("other", 5))
			if o.Mode == Exact {
				wantClear(t, r.check(o, txn))
			}
			r.commit(infoOf("UPDATE"), r.file("read", id))
			if result := r.check(o, txn); result.Outcome != Conflicting {
				t.Errorf("%s in mode %s: %s", sql, o.Mode, result.Outcome)
			}
		}
	}
}

func TestSelectionsCoverBothMeanings(t *testing.T) {
	store := tableOf(t, basicProtocol, table(), add("read", ids(1<<24+1, 1<<24+1)), add("other", ids(0, 9)))
	committer, err := OpenCommitter(t.Context(), store, GroupOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer committer.Close()
	index := committer.Index()
	txn, err := index.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	files, err := index.SelectFiles(t.Context(), txn, Read{SQL: "CAST(id AS FLOAT) = 16777217"})
	if err != nil || len(files) != 1 || files[0].Path != "read" {
		t.Errorf("%v, %v", files, err)
	}
}
