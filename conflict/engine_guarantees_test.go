package conflict

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

const ownID = `{"commitInfo":{"txnId":"mine"}}`

func endedContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// Invariant 6.
func TestNoFailureHidesTheOwnCommit(t *testing.T) {
	ctx := t.Context()
	var txn *Transaction
	var attempt Result
	var own *Winner
	later := mustParseWinner(t, 9, add("w"))
	for name, call := range map[string]func() (Result, error){
		"Resume, ended context": func() (Result, error) { return attempt.Resume(endedContext(), own) },
		"Check, ended context":  func() (Result, error) { return Check(endedContext(), txn, own) },
		"Resume, nil winner":    func() (Result, error) { return attempt.Resume(ctx, own, nil) },
		"Check, gap":            func() (Result, error) { return Check(ctx, txn, own, later) },
		"second Resume": func() (Result, error) {
			_, _ = attempt.Resume(ctx, own)
			return attempt.Resume(ctx, own)
		},
		"invalid read": func() (Result, error) {
			txn.Reads = []Read{{SQL: "missing = 1"}}
			return Check(ctx, txn, own)
		},
		"the table has the batch": func() (Result, error) {
			txn.Txns = map[string]*action.Txn{"a": {AppID: "a", Version: 1}}
			return Check(ctx, txn, own)
		},
		"reused transaction": func() (Result, error) {
			txn.CommitInfo.SetString("txnId", "next")
			clear(txn.Actions)
			return attempt.Resume(ctx, own)
		},
	} {
		txn = race{loser: []string{ownID, add("n"), `{"txn":{"appId":"a","version":1}}`}}.transaction(t)
		txn.Txns = map[string]*action.Txn{}
		attempt = mustBeClear(t)(Check(ctx, txn))
		own = mustParseWinner(t, 2, string(attempt.Commit()))
		r, err := call()
		if r.Outcome != AlreadyCommitted || r.Version != 2 || errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("%s: %s as version %d, %v", name, r.Outcome, r.Version, err)
		}
	}
}

// Invariant 6.
func TestWinnerThatMayBeTheOwnCommitIsAnUnknownOutcome(t *testing.T) {
	const vector = `"deletionVector":{"storageType":"u","pathOrInlineDv":"ab^-aqEH.-t@S}K{vb[*k^",` +
		`"offset":1,"sizeInBytes":34,"cardinality":1}`
	marks := []string{remove("f"), add("f", stats(5), vector)}
	for name, tt := range map[string]struct {
		lines  []string
		winner *Winner
	}{
		"without its commitInfo": {[]string{ownID, add("n")}, mustParseWinner(t, 2, add("n"))},
		"without its files":      {[]string{ownID, add("n")}, mustParseWinner(t, 2, ownID)},
		"left out":               {[]string{ownID, add("n")}, mustParseWinner(t, 3, add("w"))},
		"a delete without an id": {marks, mustParseWinner(t, 2, marks...)},
	} {
		txn := race{
			protocol: listing("deletionVectors", "deletionVectors"),
			table:    table(propDeletionVectors + "=true"),
			loser:    tt.lines,
		}.transaction(t)
		_, resumed := mustBeClear(t)(Check(t.Context(), txn)).Resume(t.Context(), tt.winner)
		_, checked := Check(t.Context(), txn, tt.winner)
		_, canceled := Check(endedContext(), txn, tt.winner)
		for _, err := range []error{resumed, checked, canceled} {
			if !errors.Is(err, ErrOutcomeUnknown) || errors.Is(err, ErrConflict) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestOnlyErrorsAfterAWriteAreUnknownOutcomes(t *testing.T) {
	txn := race{loser: []string{ownID, add("n")}}.transaction(t)
	other := mustParseWinner(t, 2, add("w"))
	if _, err := Check(endedContext(), txn, other); err != context.Canceled {
		t.Errorf("Check: %v", err)
	}
	_, err := mustBeClear(t)(Check(t.Context(), txn)).Resume(endedContext(), other)
	if !errors.Is(err, ErrOutcomeUnknown) || !errors.Is(err, context.Canceled) {
		t.Errorf("Resume: %v", err)
	}
}

// Invariant 1.
func TestChangesAfterCheckClearNoConflict(t *testing.T) {
	const modified = "modified after Check"
	matching := inPartition(1, "w", ids(0, 9))
	added := func(txn *Transaction) *action.Add { return first[*action.Add](txn.Actions) }
	for i, tt := range []struct {
		change       func(*Transaction)
		winner, want string
	}{
		{func(txn *Transaction) { *txn = Transaction{} }, matching, "RANGES_OVERLAP"},
		{func(txn *Transaction) { txn.Reads[0].SQL = "false" }, matching, "RANGES_OVERLAP"},
		{func(txn *Transaction) { clear(txn.ReadFiles) }, remove("read"), "FILE_REMOVED"},
		{func(txn *Transaction) { clear(txn.ReadAppIDs) }, `{"txn":{"appId":"a","version":1}}`, "APPLICATION_ADVANCED"},
		{func(txn *Transaction) { clear(txn.ReadDomains) },
			`{"domainMetadata":{"domain":"d","configuration":"","removed":false}}`, "DOMAIN_CHANGED"},
		{func(txn *Transaction) { clear(txn.Actions) }, remove("other"), "clear"},
		{func(txn *Transaction) { first[*action.Remove](txn.Actions).Path = "other" }, remove("other"), modified},
		{func(txn *Transaction) { added(txn).DataChange = false }, remove("other"), modified},
		{func(txn *Transaction) { *added(txn).PartitionValues["p"] = "x" }, remove("other"), modified},
		{func(txn *Transaction) { txn.Metadata.Configuration["k"] = "v" }, partitionedTable("k=v"), modified},
		{func(txn *Transaction) { txn.Metadata.SchemaString += " " }, remove("other"), modified},
		{func(txn *Transaction) { txn.Protocol.MinWriterVersion = 1 }, remove("other"), modified},
	} {
		txn := race{table: partitionedTable(), loser: []string{remove("f"), inPartition(1, "n")}}.transaction(t)
		txn.Reads = []Read{{SQL: "id < 5"}}
		txn.ReadFiles = []ReadFile{{Path: "read"}}
		txn.ReadAppIDs = []string{"a"}
		txn.ReadDomains = []string{"d"}
		attempt := mustBeClear(t)(Engine{ForeignReads: true}.Check(t.Context(), txn)) // compiles the reads later
		tt.change(txn)
		got := outcomeOf(attempt.Resume(t.Context(), mustParseWinner(t, 2, tt.winner)))
		if !strings.Contains(got, tt.want) {
			t.Errorf("change %d: %s, want %s", i, got, tt.want)
		}
	}
}

// Invariants 1 and 2.
func TestReadFilesWithoutReadsStandForTheirPartitions(t *testing.T) {
	const conflict, unproven = "EMPTY_READ_PREDICATES", "set Reads"
	for _, tt := range []struct{ column, read, added, want string }{
		{"long", `{"k":"1"}`, `"1"`, conflict},
		{"long", `{"k":"1"}`, `"2"`, unproven},
		{"long", `{"k":"1"}`, `null`, unproven},
		{"long", `{"k":""}`, `null`, conflict},
		{"long", `{}`, `"2"`, conflict},
		{"long", `{"k":"no number"}`, `"2"`, conflict},
		{"string", `{"k":null}`, `""`, conflict},
		{"string", `{"k":""}`, `null`, conflict},
		{"string", `{"other":"a"}`, `"b"`, conflict},
		{"binary", `{"k":"a"}`, `"b"`, conflict},
		{"string", `{"k":"a"}`, `"b"`, unproven},
		{"binary", `{"k":"\u00ff"}`, `"\u00ff"`, conflict},
		{"double", `{"k":"NaN"}`, `"NaN"`, conflict},
		{"decimal(5,2)", `{"k":"1.5"}`, `"1.50"`, conflict},
		{"timestamp", `{"k":"2026-01-01 09:00:00"}`, `"2026-01-01T00:00:00Z"`, conflict},
	} {
		file := parse(t, strings.Replace(add("f"), "{}", tt.read, 1))[0].(*action.Add)
		w := mustParseWinner(t, 2, strings.Replace(add("w"), "{}", `{"k":`+tt.added+"}", 1))
		reader := keyedBy(t, tt.column)
		reader.ReadFiles = []ReadFile{{Path: "f", PartitionValues: file.PartitionValues}}
		remover := keyedBy(t, tt.column)
		remover.ReadFiles = []ReadFile{{Path: "f"}}
		remover.Actions = []action.Action{file.Removal(nil, true)}
		onlyRemover := keyedBy(t, tt.column)
		onlyRemover.ReadFiles = nil
		onlyRemover.Actions = remover.Actions
		for _, txn := range []*Transaction{reader, remover, onlyRemover} {
			for _, e := range []Engine{{}, {PartitionsOnly: true}} {
				if got := outcomeOf(e.Check(t.Context(), txn, w)); !strings.Contains(got, tt.want) {
					t.Errorf("%+v: %s", tt, got)
				}
			}
		}
	}
}

// Invariant 1.
func TestPaddingDoesNotHideAPartitionThatWasRead(t *testing.T) {
	for _, read := range []string{"a", "a  "} {
		for _, added := range []string{"a", "a  "} {
			txn := keyedBy(t, "string")
			txn.Metadata.SchemaString = strings.Replace(txn.Metadata.SchemaString, `"string"`,
				`"string","metadata":{"__CHAR_VARCHAR_TYPE_STRING":"char(3)"}`, 1)
			txn.ReadFiles = []ReadFile{{Path: "f", PartitionValues: map[string]*string{"k": &read}}}
			w := mustParseWinner(t, 2, strings.Replace(add("w"), "{}", `{"k":"`+added+`"}`, 1))
			if got := outcomeOf(Check(t.Context(), txn, w)); got != "EMPTY_READ_PREDICATES" {
				t.Errorf("read %q, added %q: %s", read, added, got)
			}
		}
	}
}

func TestFeaturesThatOnlyBindMetadata(t *testing.T) {
	for _, name := range []string{
		"collations", "collations-preview", "columnMappingUsageTracking", "icebergWriterCompatV1",
		"icebergWriterCompatV3",
	} {
		protocol := listing("", name)
		appends := race{protocol: protocol, loser: []string{add("n")}}
		alters := race{protocol: protocol, loser: []string{table("delta.enableIcebergWriterCompatV3=false")}}
		mustBeClear(t)(Check(t.Context(), appends.transaction(t), mustParseWinner(t, 2, protocol)))
		mustBeClear(t)(Check(t.Context(), alters.transaction(t)))

		commit := func(r race, features ...string) error {
			var o CommitOptions
			o.Features = features
			c, err := NewCommitter(t.Context(), logOf(t, 0, []string{protocol, table()}, []string{add("f")}), o)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			_, err = c.Commit(t.Context(), r.transaction(t))
			return err
		}
		if err := errors.Join(commit(appends), commit(alters, name)); err != nil {
			t.Error(err)
		}
		if err := commit(alters); !strings.Contains(fmt.Sprint(err), "Options.Features") {
			t.Errorf("altering a table with %s: %v", name, err)
		}
	}
}

// Invariant 1.
func TestBoundsInNanosecondsProveNothing(t *testing.T) {
	txn := race{
		protocol: listing("timestampNanos", "timestampNanos"),
		table:    metadataLine(`{"type":"struct","fields":[{"name":"id","type":"timestamp_nanos"}]}`),
		loser:    []string{add("n")},
	}.transaction(t)
	txn.Reads = []Read{{SQL: "id > TIMESTAMP '2030-01-01'"}}
	if r, err := Check(t.Context(), txn, mustParseWinner(t, 2, add("w", ids(1, 2)))); r.Outcome != Conflicting {
		t.Error(r.Outcome, err)
	}
}

func TestCommitsThatDropFeaturesAreValid(t *testing.T) {
	const dropsMark = `{"domainMetadata":{"domain":"delta.rowTracking",` +
		`"configuration":"{\"rowIdHighWaterMark\":9}","removed":true}}`
	mustBeClear(t)(Check(t.Context(), race{
		protocol: listing("", "rowTracking domainMetadata"),
		table:    table(propRowTrackingSuspended + "=true"),
		loser:    []string{table(), listing("", "domainMetadata"), dropsMark},
	}.transaction(t)))

	const sameRows = `"dataChange":false`
	rewrites := race{loser: []string{table("k=v"), remove("f", sameRows), add("n", sameRows, stats(3))}}.transaction(t)
	rewrites.ReadWholeTable = true
	rewrites.Describe("REMOVE COLUMN MAPPING", "test")
	attempt := mustBeClear(t)(Check(t.Context(), rewrites))
	if got := outcomeOf(attempt.Resume(t.Context(), mustParseWinner(t, 2, add("w")))); got != "WHOLE_TABLE_READ" {
		t.Errorf("beside a file with the old column names: %s", got)
	}
}
