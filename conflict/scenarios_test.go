package conflict

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/deltaskip/deltaskip/action"
)

// TestScenarios runs the races in testdata/scenarios. testdata/README.md explains how to read, add and rewrite them.
func TestScenarios(t *testing.T) {
	datadriven.Walk(t, "testdata/scenarios", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			var answers [2][2]string // by mode and isolation level
			for l, level := range []Level{Serializable, WriteSerializable} {
				r := parseScenario(t, d.Input, level)
				answers[0][l], answers[1][l] = outcome(t, r, Off), outcome(t, r, Stats)
				// There are no data files, so mode Exact can't rule out more.
				if exact := outcome(t, r, Exact); strings.HasPrefix(exact,
					"clear") != strings.HasPrefix(answers[1][l], "clear") {
					d.Fatalf(t, "in mode exact: %s", exact)
				}
			}
			out := sideBySide(answers)
			if d.HasArg("message") {
				result, _ := checkRace(t, parseScenario(t, d.Input, Serializable), Stats)
				out += "message:\n  " + strings.ReplaceAll(result.Conflict.Error(), ". ", ".\n  ") + "\n"
			}
			return out
		})
	})
}

// sideBySide lists the answers by mode and isolation level, and omits the mode or the level if it makes no difference.
func sideBySide(answers [2][2]string) string {
	off, stats := answers[0], answers[1]
	switch {
	case off == stats && off[0] == off[1]:
		return "always: " + off[0] + "\n"
	case off == stats:
		return fmt.Sprintf("Serializable: %s\nWriteSerializable: %s\n", off[0], off[1])
	case off[0] == off[1] && stats[0] == stats[1]:
		return fmt.Sprintf("off: %s\nstats: %s\n", off[0], stats[0])
	}
	return fmt.Sprintf(
		"off, Serializable: %s\noff, WriteSerializable: %s\nstats, Serializable: %s\nstats, WriteSerializable: %s\n",
		off[0], off[1], stats[0], stats[1])
}

func checkRace(t *testing.T, r race, mode Mode) (Result, error) {
	read := []string{r.protocol, r.table}
	log := logOf(t, 1, append([][]string{read}, r.winners...)...)
	txn := r.transaction(t)
	txn.Txns = map[string]*action.Txn{} // the log lacks version 0
	return checker(t, log, Options{Mode: mode}).Check(context.Background(), txn, Newest)
}

// outcome returns the outcome of a race as text, with the rebased actions if they differ from those of the loser.
func outcome(t *testing.T, r race, mode Mode) string {
	result, err := checkRace(t, r, mode)
	if err != nil {
		if result.Outcome != Undetermined || !errors.Is(err, ErrTransaction) {
			t.Errorf("%s: %v", result.Outcome, err)
		}
		return "error: " + err.Error()
	}
	if c := result.Conflict; c != nil {
		if result.Outcome != Conflicting || !errors.Is(c, ErrConflict) || !errors.Is(c, c.Kind) ||
			errors.Is(c, Kind(0)) {
			t.Errorf("%s: %v does not match its sentinels", result.Outcome, c)
		}
		file := ""
		if c.Path != "" {
			file = ", file " + c.Path
		}
		return fmt.Sprintf("conflict: %s with version %d%s (%s)", c.Kind.Exception(), c.Winner.Version, file, c.Reason)
	}
	if want := int64(len(r.winners)) + 2; result.Outcome != Clear || result.Version != want {
		t.Errorf("%s to commit version %d, want clear and %d", result.Outcome, result.Version, want)
	}
	before := r.transaction(t)
	if before.CommitInfo == nil {
		before.CommitInfo = &action.CommitInfo{}
	}
	if rebased := text(result.Actions); rebased != text(append([]action.Action{before.CommitInfo}, before.Actions...)) {
		level := `"` + isolationProperty + `":"WriteSerializable"` // the same answer on both kinds of tables
		rebased = strings.NewReplacer(","+level, "", level+",", "", "\n", "\n  ").Replace(rebased)
		return "clear, rebased to\n  " + rebased
	}
	return "clear"
}

// parseScenario parses a race. A line that is not indented begins the description of the table, the loser or a winner.
func parseScenario(t testing.TB, input string, level Level) race {
	table := tableText{level: level}
	r := race{protocol: basicProtocol, table: table.line("")}
	var read Transaction
	r.reads = func(txn *Transaction) {
		txn.Reads, txn.ReadFiles, txn.ReadWholeTable = read.Reads, read.ReadFiles, read.ReadWholeTable
		txn.ReadAppIDs, txn.ReadDomains = read.ReadAppIDs, read.ReadDomains
	}
	var section *[]string // lines of the log; nil in the description of the table
	var columns tableText // of the metadata that the section writes
	for line := range strings.Lines(input) {
		line = strings.TrimSuffix(line, "\n")
		words, indented := strings.CutPrefix(line, "  ")
		verb, rest, _ := strings.Cut(words, " ")
		if !indented {
			columns = table
			switch verb {
			case "table":
				section = nil
				continue
			case "loser":
				section = &r.loser
			case "winner":
				r.winners = append(r.winners, nil)
				section = &r.winners[len(r.winners)-1]
			default:
				t.Fatalf("%q begins neither the table, the loser nor a winner", line)
			}
			if rest != "" {
				*section = append(*section, infoLine(rest))
			}
			continue
		}
		switch {
		case verb == "columns":
			columns.columns = rest
		case verb == "partitioned":
			columns.partition = strings.TrimPrefix(rest, "by ")
		case verb == "reads":
			readLine(t, &read, rest)
		case section != nil:
			*section = append(*section, parseLine(t, columns, verb, rest))
		case verb == "protocol":
			r.protocol = parseLine(t, columns, verb, rest)
		case verb == "highest":
			r.mark = new(int64(highestRowID(t, rest)))
		case verb == "metadata":
			r.table = columns.line(rest)
			continue
		default:
			t.Fatalf("%q does not describe a table", line)
		}
		if section == nil && columns != table {
			table, r.table = columns, columns.line("")
		}
	}
	return r
}

func readLine(t testing.TB, txn *Transaction, rest string) {
	what, name, _ := strings.Cut(rest, " ")
	switch what {
	case "where":
		txn.Reads = append(txn.Reads, Read{SQL: name})
	case "file":
		txn.ReadFiles = append(txn.ReadFiles, ReadFile{Path: name})
	case "everything":
		txn.ReadWholeTable = true
	case "application":
		txn.ReadAppIDs = append(txn.ReadAppIDs, name)
	case "domain":
		txn.ReadDomains = append(txn.ReadDomains, name)
	default:
		t.Fatalf("reads %s: want where, file, everything, application or domain", rest)
	}
}

// infoLine returns the commitInfo for a text such as "MERGE, isBlindAppend=false".
func infoLine(heading string) string {
	var members []string
	for i, part := range strings.Split(heading, ", ") {
		name, value, found := strings.Cut(part, "=")
		if i == 0 && !found {
			name, value = "operation", strconv.Quote(part)
		}
		members = append(members, fmt.Sprintf("%q:%s", name, value))
	}
	return `{"commitInfo":{` + strings.Join(members, ",") + `}}`
}

// parseLine returns the action that a line of the loser or a winner describes, as in the log.
func parseLine(t testing.TB, columns tableText, verb, rest string) string {
	first, more, _ := strings.Cut(rest, " ")
	switch verb {
	case "adds", "removes":
		return fileLine(t, verb, first, strings.Fields(more))
	case "metadata":
		return columns.line(rest)
	case "protocol":
		fields := strings.Fields(more)
		line := `{"protocol":{"minReaderVersion":` + first + `,"minWriterVersion":` + fields[0]
		for _, f := range fields[1:] {
			name, value, _ := strings.Cut(f, "=")
			list, _ := json.Marshal(strings.FieldsFunc(value, func(r rune) bool { return r == ',' }))
			line += fmt.Sprintf(",%q:%s", name, list)
		}
		return line + "}}"
	case "application":
		return fmt.Sprintf(`{"txn":{"appId":%q,"version":%s}}`, first, strings.TrimPrefix(more, "at "))
	case "domain":
		return domain(first, more)
	case "highest":
		return mark(highestRowID(t, rest))
	case "action":
		return rest
	}
	t.Fatalf("unknown verb %q", verb)
	return ""
}

func highestRowID(t testing.TB, rest string) int {
	n, err := strconv.Atoi(strings.TrimPrefix(rest, "row id "))
	if err != nil {
		t.Fatalf("highest %s: %v", rest, err)
	}
	return n
}

// fileLine returns an add or a remove. The details are members of the action, except for these: col=low..high and
// rows=n are statistics, and any other name is that of the partition column.
func fileLine(t testing.TB, verb, path string, details []string) string {
	rows, nulls := 10, "0"
	var lows, highs, nullCounts, members []string
	statistics, partition := "", "{}"
	for _, d := range details {
		name, value, _ := strings.Cut(d, "=")
		low, high, ranged := strings.Cut(value, "..")
		switch {
		case ranged:
			lows = append(lows, fmt.Sprintf("%q:%s", name, low))
			highs = append(highs, fmt.Sprintf("%q:%s", name, high))
			nullCounts = append(nullCounts, fmt.Sprintf("%q:%s", name, nulls))
		case name == "rows":
			n, err := strconv.Atoi(value)
			if err != nil {
				t.Fatal(err)
			}
			rows, statistics = n, fmt.Sprintf(`{"numRecords":%d}`, n)
		case name == "nulls":
			nulls = value
		case name == "stats":
			statistics = value
		case slices.Contains([]string{
			"dataChange", "baseRowId", "defaultRowCommitVersion", "deletionVector", "partitionValues",
		}, name):
			if name == "deletionVector" {
				value = fmt.Sprintf(`{"storageType":"i","pathOrInlineDv":%q,"sizeInBytes":1,"cardinality":1}`, value)
			}
			members = append(members, fmt.Sprintf("%q:%s", name, value))
		case value == "null":
			partition = fmt.Sprintf("{%q:null}", name)
		default:
			partition = fmt.Sprintf("{%q:%q}", name, value)
		}
	}
	if lows != nil {
		statistics = fmt.Sprintf(`{"numRecords":%d,"minValues":{%s},"maxValues":{%s},"nullCount":{%s}}`,
			rows, strings.Join(lows, ","), strings.Join(highs, ","), strings.Join(nullCounts, ","))
	}
	if statistics != "" {
		members = append(members, fmt.Sprintf(`"stats":%q`, statistics))
	}
	if verb == "removes" {
		return remove(path, members...)
	}
	return strings.Replace(add(path, members...), `"partitionValues":{}`, `"partitionValues":`+partition, 1)
}

// tableText has the columns of a table as in a scenario.
type tableText struct {
	columns, partition string
	level              Level
}

// line returns the metaData line of the table with the given properties.
func (m tableText) line(properties string) string {
	columns := m.columns
	if columns == "" {
		columns = "id long"
		if m.partition != "" {
			columns = "id long, x integer, p integer"
		}
	}
	var fields []string
	for c := range strings.SplitSeq(columns, ", ") {
		words := append(strings.Fields(c), "{}")
		fields = append(fields, fmt.Sprintf(`{"name":%q,"type":%q,"nullable":true,"metadata":%s}`,
			words[0], words[1], words[2]))
	}
	list := strings.FieldsFunc(properties, func(r rune) bool { return r == ',' })
	for i := range list {
		list[i] = strings.TrimSpace(list[i])
	}
	if m.level == WriteSerializable {
		list = append(list, isolationProperty+"="+m.level.String())
	}
	line := metadataLine(`{"type":"struct","fields":[`+strings.Join(fields, ",")+`]}`, list...)
	if m.partition != "" {
		line = strings.Replace(line, `"partitionColumns":[]`, fmt.Sprintf(`"partitionColumns":[%q]`, m.partition), 1)
	}
	return line
}
