package conflict

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

// adopts reports whether an append is cleared of a winner that changes only the metadata.
func adopts(t *testing.T, protocol, before string, winner ...string) bool {
	t.Helper()
	loser := []string{infoLine("timestamp=1"), add("n", stats(1))}
	result, err := checkRace(t, race{protocol: protocol, table: before, loser: loser, winners: [][]string{winner}}, Off)
	if err != nil {
		t.Fatal(err)
	}
	return result.Outcome == Clear
}

// The test tries each change between the values of a property, with and without its table feature. "-" means unset.
func TestWhichChangesOfAPropertyAreAdopted(t *testing.T) {
	// A change is written as old>new.
	const (
		turnOn = "->true false>true"
		set    = "->1 ->2"
	)
	columns := tableText{columns: "id long " + mappingTo("id")}
	for _, tt := range []struct {
		property, values, feature string
		with, without             string // the changes that are adopted
	}{
		{propRowTracking, "- false true", "rowTracking", turnOn, ""},
		{propDeletionVectors, "- false true", "deletionVectors", turnOn, ""},
		{propInCommitTimestamps, "- false true", "inCommitTimestamp", turnOn, ""},
		{propCheckpointPolicy, "- classic v2", "v2Checkpoint", "->v2 classic>v2", ""},
		{propColumnMappingMode, "- none id name", "columnMapping", "->name none>name", ""},
		{propColumnMappingMaxID, "- 1", "columnMapping", "->1", "->1"},
		{propTimestampsVersion, "- 1 2", "inCommitTimestamp", set, set},
		{propTimestampsTimestamp, "- 1 2", "inCommitTimestamp", set, set},
		{propCatalogTableID, "- 1 2", "catalogManaged", set, set + " 1>2 2>1"},
		{propRowIDColumn, "- a b", "rowTracking", "", ""},
		{propAppendOnly, "- false true", "appendOnly", "", ""},
	} {
		tableWith := func(value string) string {
			if value == "-" {
				return columns.line("")
			}
			return columns.line(tt.property + "=" + value)
		}
		for protocol, want := range map[string]string{listing(tt.feature, ""): tt.with, listing("", ""): tt.without} {
			var got []string
			for was := range strings.FieldsSeq(tt.values) {
				for now := range strings.FieldsSeq(tt.values) {
					if was != now && adopts(t, protocol, tableWith(was), tableWith(now)) {
						got = append(got, was+">"+now)
					}
				}
			}
			if !slices.Equal(got, strings.Fields(want)) {
				t.Errorf("%s under %s: %q are adopted, want %q", tt.property, protocol, got, want)
			}
		}
	}
}

// mappingTo returns the metadata of a field with a physical name.
func mappingTo(physical string) string {
	return fmt.Sprintf(`{"delta.columnMapping.id":1,"delta.columnMapping.physicalName":%q}`, physical)
}

// The schema stays the same, so only the mode shows that its physical names begin to count.
func TestMappingIsAdoptedOnlyIfAllFieldsKeepTheirNames(t *testing.T) {
	structOf := func(typ, metadata string) string {
		return `{"type":"struct","fields":[{"name":"a","type":` + typ + `,"metadata":` + metadata + `}]}`
	}
	for _, outer := range []string{
		`%s`,
		structOf(`%s`, mappingTo("a")),
		structOf(`{"type":"array","elementType":%s}`, mappingTo("a")),
		structOf(`{"type":"map","keyType":%s,"valueType":"long"}`, mappingTo("a")),
		structOf(`{"type":"map","keyType":"long","valueType":%s}`, mappingTo("a")),
	} {
		for _, metadata := range []string{mappingTo("a"), mappingTo("A"), mappingTo("col-1"), "{}"} {
			schema := fmt.Sprintf(outer, structOf(`"long"`, metadata))
			winner := metadataLine(schema, propColumnMappingMode+"=name")
			got := adopts(t, listing("columnMapping", ""), metadataLine(schema), winner)
			if want := metadata == mappingTo("a"); got != want {
				t.Errorf("%s: adopted is %t", schema, got)
			}
		}
	}
}

func TestNoOtherChangeHidesBehindOneThatIsAdopted(t *testing.T) {
	const column = `{"name":"id","type":"long","nullable":true,"metadata":{"comment":"a"}}`
	protocol := listing("columnMapping", "")
	before := metadataLine(`{"type":"struct","fields":[` + column + `]}`)
	tagged := infoLine(`tags={"` + identityOnlyTag + `":"true"}`)
	inSchema := func(old, now string) func(*action.Metadata) {
		return func(m *action.Metadata) { m.SchemaString = strings.Replace(m.SchemaString, old, now, 1) }
	}
	nothing := func(*action.Metadata) {}
	harmless := map[string]func(*action.Metadata){
		"nothing":          nothing,
		"an identity mark": inSchema(`"comment"`, `"`+identityMarkKey+`":4,"comment"`),
		"column mapping": func(m *action.Metadata) {
			inSchema(`"comment"`, `"delta.columnMapping.id":1,"delta.columnMapping.physicalName":"id","comment"`)(m)
			put(&m.Configuration, propColumnMappingMode, "name")
		},
	}
	others := map[string]func(*action.Metadata){
		"nothing":           nothing,
		"a column's name":   inSchema(`"name":"id"`, `"name":"key"`),
		"a column's type":   inSchema(`"long"`, `"string"`),
		"NOT NULL":          inSchema(`true`, `false`),
		"column metadata":   inSchema(`"comment":"a"`, `"comment":"b"`),
		"a new column":      inSchema(`]`, `,{"name":"x","type":"long"}]`),
		"the table's id":    func(m *action.Metadata) { m.ID = "other" },
		"the table's name":  func(m *action.Metadata) { m.TableName = new("other") },
		"the description":   func(m *action.Metadata) { m.Description = new("other") },
		"the format":        func(m *action.Metadata) { m.Format.Provider = "orc" },
		"the partitioning":  func(m *action.Metadata) { m.PartitionColumns = []string{"id"} },
		"the creation time": func(m *action.Metadata) { m.CreatedTime = new(int64(1)) },
		"a property":        func(m *action.Metadata) { put(&m.Configuration, "x", "1") },
	}
	for name, change := range harmless {
		for other, changeMore := range others {
			m := first[*action.Metadata](parse(t, before))
			change(m)
			changeMore(m)
			if got := adopts(t, protocol, before, tagged, text([]action.Action{m})); got != (other == "nothing") {
				t.Errorf("%s and %s: adopted is %t", name, other, got)
			}
		}
	}
}

func TestAWriterThatKeepsRowIDsMustKnowOfRowTracking(t *testing.T) {
	for line, want := range map[string]string{add("n", stats(1)): "clear", remove("f"): string(MetadataChange)} {
		txn := trackingRace(19, line).transaction(t)
		txn.KeepsRowIDs = true
		txn.Metadata.Configuration = nil
		winner := mustParseWinner(t, 2, table(propRowTracking+"=true"))
		if got := outcomeOf(Check(t.Context(), txn, winner)); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func TestNilAndEmptyPartitionColumnsAreAlike(t *testing.T) {
	if diffs := tableDifferences(&action.Metadata{}, &action.Metadata{PartitionColumns: []string{}}); len(diffs) > 0 {
		t.Errorf("the differences are %v", diffs)
	}
}
