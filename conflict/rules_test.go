package conflict

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// listing returns a protocol line. Its features in both are for readers and writers, and those in writers are for
// writers only.
func listing(both, writers string) string {
	quoted := func(names string) string {
		if names = strings.TrimSpace(names); names == "" {
			return ""
		}
		return `"` + strings.Join(strings.Fields(names), `","`) + `"`
	}
	return fmt.Sprintf(
		`{"protocol":{"minReaderVersion":3,"minWriterVersion":7,"readerFeatures":[%s],"writerFeatures":[%s]}}`,
		quoted(both), quoted(both+" "+writers))
}

// partitionedBy returns the metaData line of a table that is partitioned by a column. column has the JSON members of
// that column in the schema.
func partitionedBy(column string, properties ...string) string {
	name := strings.Split(column, `"`)[3]
	const id = `{"name":"id","type":"long","nullable":true,"metadata":{"delta.columnMapping.id":1,` +
		`"delta.columnMapping.physicalName":"id"}}`
	m := metadataLine(`{"type":"struct","fields":[`+id+`,{`+column+`}]}`, properties...)
	return strings.Replace(m, `"partitionColumns":[]`, fmt.Sprintf(`"partitionColumns":[%q]`, name), 1)
}

func addTo(partitionValues string) string {
	return strings.Replace(add("bad"), `"partitionValues":{}`, `"partitionValues":`+partitionValues, 1)
}

const (
	inlineVector = `"deletionVector":{"storageType":"i","pathOrInlineDv":"^Bg9^0rr910000000000iXQKl0rr91000005c8Xg0rr` +
		`91","sizeInBytes":34,"cardinality":1}`
	intColumn = `"name":"p","type":"integer","nullable":true,"metadata":{}`
	mapped    = `"name":"p","type":"integer","nullable":true,"metadata":{"delta.columnMapping.id":2,` +
		`"delta.columnMapping.physicalName":"col-1"}`
)

// TestCommitRefusesWhatBreaksATablesRules has a valid commit beside each invalid one. Invariant 9.
func TestCommitRefusesWhatBreaksATablesRules(t *testing.T) {
	vectors := listing("deletionVectors", "")
	const reserved = `{"type":"struct","fields":[{"name":"_change_type","type":"string"}]}`
	tests := []struct {
		name      string
		files     []string // of the table
		protocol  string   // empty means basicProtocol
		table     string   // empty means table()
		bad, good []string
		want      TransactionError // except for Reason
		says      string
	}{
		{name: "a writer feature that nobody honours", protocol: listing("", "futureRule"), bad: []string{add("bad")},
			want: TransactionError{Feature: "futureRule"}, says: "Options.Features"},
		{name: "a writer version that is not known",
			protocol: `{"protocol":{"minReaderVersion":1,"minWriterVersion":8}}`, bad: []string{add("bad")},
			says: "writer version 8"},
		{name: "a table that has moved", protocol: listing("", "redirectWriterOnly-preview"),
			table: table("delta.redirectWriterOnly-preview={}"), bad: []string{add("bad")},
			want: TransactionError{Feature: "redirectWriterOnly-preview"}, says: "redirected"},

		{name: "an invalid property", bad: []string{table("delta.checkpointInterval=abc")},
			good: []string{table("delta.checkpointInterval=5")}, want: TransactionError{Action: "metaData"},
			says: "at least 1"},
		{name: "a property in another spelling", bad: []string{table("delta.appendonly=true")},
			want: TransactionError{Action: "metaData"}, says: "did you mean delta.appendOnly"},
		{name: "a removal where append-only is in doubt", table: table("delta.appendOnly=yes"),
			bad: []string{remove("bad")}, good: []string{add("good")}, says: "must be true or false"},
		{name: "a file where timestamps are in doubt", table: table("delta.enableInCommitTimestamps=1"),
			bad: []string{add("bad")}, good: []string{table()}, says: "correct it first"},
		{name: "a symlink manifest", table: table("delta.compatibility.symlinkFormatManifest.enabled=true"),
			bad: []string{add("bad")}, good: []string{table(), add("good")},
			want: TransactionError{Feature: "symlinkFormatManifest"}, says: "GENERATE"},
		{name: "a change data feed beside a reserved name", protocol: listing("", "changeDataFeed"),
			table: metadataLine(reserved),
			bad:   []string{metadataLine(reserved, "delta.enableChangeDataFeed=true")},
			good:  []string{metadataLine(reserved, "a=b")},
			want:  TransactionError{Action: "metaData"}, says: "column _change_type"},

		{name: "a deletion vector", bad: []string{remove("bad"), add("bad", stats(3), inlineVector)},
			good: []string{add("good", stats(3))},
			want: TransactionError{Path: "bad", Action: "add", Feature: "deletionVectors"},
			says: "deletionVector needs table feature"},
		{name: "a new deletion vector where the property is off", protocol: vectors,
			bad:   []string{remove("bad"), add("bad", stats(3), inlineVector)},
			files: []string{add("good", stats(3), inlineVector)}, // the file has this vector already
			good:  []string{add("good", stats(3), inlineVector, `"dataChange":false`)},
			want:  TransactionError{Path: "bad", Action: "add", Feature: "deletionVectors"},
			says:  "delta.enableDeletionVectors"},
		{name: "a deletion vector without the number of rows", protocol: vectors,
			table: table("delta.enableDeletionVectors=true"), bad: []string{remove("bad"), add("bad", inlineVector)},
			good: []string{remove("good"), add("good", stats(3), inlineVector)},
			want: TransactionError{Path: "bad", Action: "add", Feature: "deletionVectors"}, says: "numRecords"},
		{name: "Iceberg compatibility without the number of rows",
			protocol: listing("columnMapping", "icebergCompatV2"), table: table("delta.enableIcebergCompatV2=true"),
			bad: []string{add("bad")}, good: []string{add("good", stats(3))},
			want: TransactionError{Path: "bad", Action: "add", Feature: "icebergCompatV2"}, says: "numRecords"},
		{name: "a metadata domain", bad: []string{domain("app.x", "1")},
			want: TransactionError{Action: "domainMetadata", Feature: "domainMetadata"}, says: "app.x"},
		{name: "a clustering domain", protocol: listing("", "domainMetadata"),
			bad: []string{domain("delta.clustering", "{}")}, good: []string{domain("app.x", "1")},
			want: TransactionError{Action: "domainMetadata", Feature: "clustering"}},
		{name: "a row id", protocol: vectors, table: table("delta.enableDeletionVectors=true"),
			bad: []string{add("bad", `"baseRowId":1`)},
			// From the time before the feature was dropped:
			good: []string{remove("good"),
				add("good", stats(3), inlineVector, `"baseRowId":1`, `"defaultRowCommitVersion":1`,
					`"clusteringProvider":"liquid"`)},
			want: TransactionError{Path: "bad", Action: "add", Feature: "rowTracking"}, says: "baseRowId"},
		{name: "a row commit version", bad: []string{add("bad", `"defaultRowCommitVersion":1`)},
			want: TransactionError{Path: "bad", Action: "add", Feature: "rowTracking"}},
		{name: "a clustering provider", bad: []string{add("bad", `"clusteringProvider":"liquid"`)},
			want: TransactionError{Path: "bad", Action: "add", Feature: "clustering"}},
		{name: "a change data file",
			bad:  []string{`{"cdc":{"path":"bad","partitionValues":{},"size":1,"dataChange":false}}`},
			want: TransactionError{Path: "bad", Action: "cdc", Feature: "changeDataFeed"}},
		{name: "an in-commit timestamp", bad: []string{add("bad"), `{"commitInfo":{"inCommitTimestamp":5}}`},
			want: TransactionError{Action: "commitInfo", Feature: "inCommitTimestamp"}},

		{name: "column mapping", bad: []string{table("delta.columnMapping.mode=name")},
			good: []string{table("delta.appendOnly=true")},
			want: TransactionError{Action: "metaData", Feature: "columnMapping"}},
		{name: "a widened type", bad: []string{
			metadataLine(
				`{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,` +
					`"metadata":{"delta.typeChanges":[{"fromType":"integer","toType":"long"}]}}]}`),
		},
			want: TransactionError{Action: "metaData", Feature: "typeWidening"}, says: "column id"},
		{name: "a type inside an array",
			bad: []string{
				metadataLine(
					`{"type":"struct","fields":[{"name":"id","type":{"type":"array","elementType":"timestamp_ntz",` +
						`"containsNull":true},"nullable":true,"metadata":{}}]}`),
			},
			want: TransactionError{Action: "metaData", Feature: "timestampNtz"}},
		{name: "a constraint", bad: []string{table("delta.constraints.c=id > 1")},
			want: TransactionError{Action: "metaData", Feature: "checkConstraints"}},
		{name: "a protocol without what the table needs", protocol: vectors,
			table: table("delta.enableDeletionVectors=true"), bad: []string{listing("", "appendOnly")},
			want: TransactionError{Action: "protocol", Feature: "deletionVectors"}},
		{name: "a protocol that hides a feature from readers", bad: []string{listing("", "deletionVectors")},
			good: []string{vectors, table("delta.enableDeletionVectors=true")},
			want: TransactionError{Action: "protocol", Feature: "deletionVectors"}, says: "readerFeatures"},

		{name: "data of an append-only table", table: table("delta.appendOnly=true"), bad: []string{remove("bad")},
			files: []string{add("good")},
			good:  []string{remove("good", `"dataChange":false`), add("good2", `"dataChange":false`)},
			want:  TransactionError{Path: "bad", Action: "remove", Feature: "appendOnly"}, says: "delta.appendOnly"},
		{name: "data of a table that was append-only", table: table("delta.appendOnly=true"),
			bad: []string{table(), remove("bad")}, good: []string{table()},
			want: TransactionError{Path: "bad", Action: "remove", Feature: "appendOnly"}},

		{name: "a partition value is missing", table: partitionedBy(intColumn), bad: []string{addTo(`{}`)},
			good: []string{addTo(`{"p":null}`)},
			want: TransactionError{Path: "bad", Action: "add", Column: "p"}, says: "missing"},
		{name: "a partition value too many", table: partitionedBy(intColumn), bad: []string{addTo(`{"p":"1","q":"1"}`)},
			want: TransactionError{Path: "bad", Action: "add", Column: "q"}},
		{name: "a partition value without partitions", bad: []string{addTo(`{"id":"1"}`)},
			want: TransactionError{Path: "bad", Action: "add", Column: "id"}},
		{name: "a partition value by its logical name",
			protocol: `{"protocol":{"minReaderVersion":2,"minWriterVersion":5}}`,
			table:    partitionedBy(mapped, "delta.columnMapping.mode=name"),
			bad:      []string{addTo(`{"p":"1"}`)}, good: []string{addTo(`{"col-1":"1"}`)},
			want: TransactionError{Path: "bad", Action: "add", Column: "p"}, says: "physical name"},
		{name: "NULL in a NOT NULL partition column",
			table: partitionedBy(strings.Replace(intColumn, "true", "false", 1)), bad: []string{addTo(`{"p":null}`)},
			good: []string{addTo(`{"p":"1"}`)},
			want: TransactionError{Path: "bad", Action: "add", Column: "p"}, says: "NOT NULL"},
		{name: "a partition value of another type", table: partitionedBy(intColumn), bad: []string{addTo(`{"p":"x"}`)},
			good: []string{addTo(`{"p":""}`)},
			want: TransactionError{Path: "bad", Action: "add", Column: "p"}, says: `"x" is no`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			protocol, metadata := basicProtocol, table()
			if tt.protocol != "" {
				protocol = tt.protocol
			}
			if tt.table != "" {
				metadata = tt.table
			}
			check := func(how string, err error) {
				var got *TransactionError
				if !errors.As(err, &got) || got.Path != tt.want.Path || got.Action != tt.want.Action ||
					got.Column != tt.want.Column || got.Feature != tt.want.Feature ||
					!strings.Contains(err.Error(), tt.says) {
					t.Errorf("%s: %+v\nwant %+v, saying %q", how, err, tt.want, tt.says)
				}
			}
			store := tableOf(t, append([]string{protocol, metadata}, tt.files...)...)
			c := newCommitter(t, store, CommitOptions{})
			_, err := c.Commit(t.Context(), readTxn(t, store, tt.bad...))
			check("alone", err)

			g := newGroup(t, store, GroupOptions{})
			defer g.Close()
			_, err = g.Commit(t.Context(), readTxn(t, store, tt.bad...))
			check("in a group", err)
			if tt.good != nil {
				if _, err := g.Commit(t.Context(), readTxn(t, store, tt.good...)); err != nil {
					t.Errorf("a good commit: %v", err)
				}
			}
		})
	}
}

// Row tracking can be dropped while older versions remain, whose files have row ids.
func TestRestoreBringsBackFilesWithRowIDs(t *testing.T) {
	store := newTable(t)
	txn := readTxn(t, store, `{"commitInfo":{"operation":"RESTORE"}}`,
		add("f", `"baseRowId":1`, `"defaultRowCommitVersion":1`))
	if err := store.Put(t.Context(), "f", nil); err != nil {
		t.Fatal(err)
	}
	if _, err := newCommitter(t, store, CommitOptions{}).Commit(t.Context(), txn); err != nil {
		t.Error(err)
	}
}

func TestCallersMayHonourFeatures(t *testing.T) {
	store := tableOf(t, listing("", "futureRule"), table())
	c := newCommitter(t, store, CommitOptions{Features: []string{"futureRule"}})
	if _, err := c.Commit(t.Context(), readTxn(t, store, add("a"))); err != nil {
		t.Error(err)
	}
}

func TestATransactionIsJudgedByTheProtocolThatItBrings(t *testing.T) {
	store := newTable(t)
	c := newCommitter(t, store, CommitOptions{})
	txn := readTxn(t, store, listing("deletionVectors", "domainMetadata"), table("delta.enableDeletionVectors=true"),
		domain("app.x", "1"), remove("f"), add("f", stats(3), inlineVector))
	if _, err := c.Commit(t.Context(), txn); err != nil {
		t.Error(err)
	}
}

func TestAWinnerThatMakesATableAppendOnlyIsAMetadataConflict(t *testing.T) {
	store := newTable(t)
	c := newCommitter(t, store, CommitOptions{})
	txn := readTxn(t, store, remove("f"))
	if _, err := c.Commit(t.Context(), readTxn(t, store, table("delta.appendOnly=true"))); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Commit(t.Context(), txn); !errors.Is(err, MetadataChanged) {
		t.Errorf("%v, want %v", err, MetadataChanged)
	}
}

// TestAMemberThatBreaksARuleByNowSinksNobody has a member that is valid when it arrives. It then breaks a rule because
// of what it adopted since.
func TestAMemberThatBreaksARuleByNowSinksNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newTable(t)
		c := newCommitter(t, store, CommitOptions{})
		var members []*member
		for _, path := range []string{"a", "b", "c"} {
			m, err := c.prepare(t.Context(), readTxn(t, store, add(path)))
			if err != nil {
				t.Fatal(err)
			}
			members = append(members, m)
		}
		members[1].candidate.protocol = parse(t, listing("", "futureRule"))[0].(*action.Protocol)
		c.newCommitGroup("group", members...).commit(t.Context())
		if members[0].err != nil || members[2].err != nil || !errors.Is(members[1].err, ErrTransaction) {
			t.Errorf("%v, %v, %v; want only the second one refused", members[0].err, members[1].err, members[2].err)
		}
		if got := paths(t, store, 1); len(got) != 2 {
			t.Errorf("committed %v", got)
		}
	})
}

func batch(app string, n int) string { return fmt.Sprintf(`{"txn":{"appId":%q,"version":%d}}`, app, n) }

func TestABatchThatTheTableHasIsAConflict(t *testing.T) {
	store := newTable(t)
	g := newGroup(t, store, GroupOptions{})
	defer g.Close()
	if _, err := g.Commit(t.Context(), readTxn(t, store, batch("s", 5), add("b5"))); err != nil {
		t.Fatal(err)
	}
	c := newCommitter(t, store, CommitOptions{})
	for name, commit := range map[string]func(context.Context, *Transaction) (Committed, error){"alone": c.Commit,
		"in a group": g.Commit} {
		for _, fromSnapshot := range []bool{true, false} {
			for _, n := range []int{4, 5} {
				txn := readTxn(t, store, batch("s", n), add("again"))
				if !fromSnapshot {
					txn.Txns = nil // like a caller that fills in the rest by hand
				}
				_, err := commit(t.Context(), txn)
				var f *Conflict
				if !errors.As(err, &f) || f.Kind != ConcurrentTransaction || f.Reason != BatchCommitted ||
					f.App != "s" || f.AppVersion == nil || *f.AppVersion != 5 {
					t.Errorf("%s, batch %d, from a snapshot %t: %v; want %s at 5",
						name, n, fromSnapshot, err, BatchCommitted)
				}
			}
		}
	}
	if _, err := c.Commit(t.Context(), readTxn(t, store, batch("other", 5), add("other"))); err != nil {
		t.Errorf("another application: %v", err)
	}
	if _, err := c.Commit(t.Context(), readTxn(t, store, batch("s", 6), add("b6"))); err != nil {
		t.Errorf("the next batch: %v", err)
	}
	asDelta := newCommitter(t, store, CommitOptions{IgnoreWrittenAppIDs: true})
	if _, err := asDelta.Commit(t.Context(), readTxn(t, store, batch("s", 5), add("as-Delta-does"))); err != nil {
		t.Errorf("IgnoreWrittenAppIDs: %v", err)
	}
}

// TestBatchesAreLookedUpOnce commits many batches, by transactions that were not filled in from a snapshot.
func TestBatchesAreLookedUpOnce(t *testing.T) {
	store := newTable(t)
	reads := 0
	faulty := storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
		if c.Op == storetest.Get && c.Name == deltalog.CommitName(0) {
			reads++
		}
		return nil
	})
	c := newCommitter(t, faulty, CommitOptions{})
	txn := readTxn(t, store)
	txn.Txns, txn.head = nil, nil
	for i := range 20 {
		next := *txn
		next.Actions = parse(t, batch(fmt.Sprint("s", i), 1), add(fmt.Sprint("f", i)))
		if _, err := c.Commit(t.Context(), &next); err != nil {
			t.Fatal(err)
		}
	}
	if reads != 1 {
		t.Errorf("version 0 was read %d times", reads)
	}
}

// TestWhatPassesCanBeReadBack commits files with random partition values. It reads the accepted values back from the
// typed values in a checkpoint.
func TestWhatPassesCanBeReadBack(t *testing.T) {
	types := []string{
		"boolean", "byte", "short", "integer", "long", "float", "double", "decimal(9,2)", "decimal(38,0)", "string",
		"date", "timestamp", "timestamp_ntz",
	}
	samples := []string{"", "0", "-1", "+7", "007", "127", "128", "40000", "2147483648", "9223372036854775808", "1.5",
		"1.50", "1.555", "1e3", "1.0E-5", "NaN", "Infinity", "-0.0", "inf",
		"true", "False", "x", " 1", "1970-01-01", "2024-02-30", "0001-01-01", "10000-01-01", "2024-01-01 00:00:00",
		"2024-01-01 10:11:12.123456", "2024-01-01T10:11:12.5Z", "2024-01-01T00:00:00", "12345678.99", "1234567890.99"}
	r := rand.New(rand.NewPCG(1, 2))
	passed, refused := 0, 0
	for _, typ := range types {
		store := tableOf(t, listing("timestampNtz", ""),
			partitionedBy(`"name":"p","type":"`+typ+`","nullable":true,"metadata":{}`))
		c := newCommitter(t, store, CommitOptions{})
		for i := range 60 {
			text := samples[i%len(samples)]
			if i >= len(samples) && len(text) > 0 { // and a random change to it
				at := r.IntN(len(text))
				text = text[:at] + string("0123456789-+.:eETZ "[r.IntN(19)]) + text[at+1:]
			}
			a := &action.Add{
				Path: fmt.Sprint("f", i), PartitionValues: map[string]*string{"p": &text}, DataChange: true,
			}
			txn := readTxn(t, store)
			txn.Actions = []action.Action{a}
			if _, err := c.Commit(t.Context(), txn); errors.Is(err, ErrTransaction) {
				refused++
			} else if err != nil {
				t.Fatal(err)
			} else {
				passed++
			}
		}
		typedValuesAreThere(t, store, typ)
	}
	t.Logf("%d passed, %d refused", passed, refused)
	if passed < 100 || refused < 100 {
		t.Error("too few of one sort")
	}
}

// typedValuesAreThere writes a checkpoint and checks that partitionValues_parsed has a value for each partition value
// that is not NULL.
func typedValuesAreThere(t *testing.T, store *storetest.Mem, typ string) {
	t.Helper()
	s, err := deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	state, err := s.State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := checkpoint.Write(t.Context(), store, state,
		checkpoint.WriteOptions{Stats: checkpoint.StatsAsBoth, Zone: time.UTC}); err != nil {
		t.Fatal(err)
	}
	data, _, err := store.Get(t.Context(), fmt.Sprintf("%s/%020d.checkpoint.parquet", deltalog.Dir, s.Version), 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	file, err := pqarrow.ReadTable(t.Context(), bytes.NewReader(data),
		parquet.NewReaderProperties(memory.DefaultAllocator), pqarrow.ArrowReadProperties{}, memory.DefaultAllocator)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Release()
	adds := file.Column(file.Schema().FieldIndices("add")[0]).Data().Chunks()
	for _, chunk := range adds {
		chunk := chunk.(*array.Struct)
		member := func(name string) arrow.Array {
			i, _ := chunk.DataType().(*arrow.StructType).FieldIdx(name)
			return chunk.Field(i)
		}
		texts, typed := member("partitionValues").(*array.Map),
			member("partitionValues_parsed").(*array.Struct).Field(0)
		for i := range chunk.Len() {
			if chunk.IsNull(i) {
				continue
			}
			from, _ := texts.ValueOffsets(i)
			text := texts.Items().(*array.String).Value(int(from))
			if text != "" && typed.IsNull(i) {
				t.Errorf("%s: %q passes and is NULL in the checkpoint", typ, text)
			}
		}
	}
}
