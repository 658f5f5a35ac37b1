package cli

import (
	"strings"
	"testing"
)

// spelled returns a text with the name in two encodings in place of ONE and TWO.
func spelled(text, one, two string) string {
	return strings.NewReplacer("ONE", one, "TWO", two).Replace(text)
}

const composed, decomposed = "caf\u00e9", "cafe\u0301"

// loads are the commands that find the columns of their input in different ways.
var loads = []string{
	"append t", "append t --add-columns", "append t --ignore-extra",
	"upsert t --key id", "upsert t --key id --add-columns", "upsert t --key id --ignore-extra",
}

func TestAccentsMatchInEitherEncoding(t *testing.T) {
	for _, names := range [][2]string{{composed, decomposed}, {decomposed, strings.ToUpper(composed)}} {
		spell := func(text string) string { return spelled(text, names[0], names[1]) }
		for _, load := range loads {
			s := newSandbox(t, map[string]string{
				"first.jsonl": spell(`{"id":1,"ONE":1,"s":{"ONE":1}}` + "\n" + `{"id":2,"TWO":2,"s":{"TWO":3}}`),
				"a.jsonl":     spell(`{"id":3,"TWO":4,"s":{"TWO":5}}`),
				"b.csv":       spell("id,TWO,s\n" + `4,6,"{""TWO"":7}"` + "\n"),
				"twice.jsonl": spell(`{"id":5,"ONE":1,"TWO":2}`),
				"twice.csv":   spell("id,ONE,TWO\n5,1,2\n"),
			})
			s.run("append t first.jsonl --create", exitDone)
			s.run(load+" a.jsonl b.csv", exitDone)
			s.run(load+" twice.jsonl", exitError, "twice")
			s.run(load+" twice.csv", exitError, "twice")
			s.run("read t --format jsonl", exitDone,
				spell(`{"id":2,"ONE":2,"s":{"ONE":3}}`),
				spell(`{"id":3,"ONE":4,"s":{"ONE":5}}`),
				spell(`{"id":4,"ONE":6,"s":{"ONE":7}}`))
		}
	}
}

func TestColumnsThatDifferOnlyInEncodingKeepTheirValues(t *testing.T) {
	for _, names := range [][2]string{{composed, decomposed}, {decomposed, composed}} {
		spell := func(text string) string { return spelled(text, names[0], names[1]) }
		for _, load := range loads {
			s := newSandbox(t, map[string]string{
				"first.jsonl": `{"id":0}`,
				"a.jsonl":     spell(`{"id":1,"ONE":1}` + "\n" + `{"id":2,"TWO":2}`),
				"b.csv":       spell("id,TWO,ONE\n3,4,3\n"),
			})
			s.run(spell("append t first.jsonl --create --schema 'id int, `ONE` int, `TWO` int'"), exitDone)
			s.run(load+" a.jsonl b.csv", exitDone)
			s.has(spell("id,ONE,TWO 0,, 1,1, 2,,2 3,3,4"))
		}
	}
}
