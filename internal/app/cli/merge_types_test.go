package cli

import (
	"os"
	"strings"
	"testing"
)

const onID = "MERGE INTO t USING s ON t.id = s.id "

// withAccount has one row, in a table with a string, a decimal and a timestamp.
func withAccount(t *testing.T, files map[string]string) sandbox {
	files["account.csv"] = "id,owner,balance,at\n1,007,,\n"
	s := newSandbox(t, files)
	s.run("append t account.csv --create --schema 'balance decimal(9,2), at timestamp'", exitDone)
	return s
}

// merge runs a statement on the table t, without a question.
func (s sandbox) merge(arguments, sql string, code int, says ...string) {
	s.Helper()
	if err := os.WriteFile("merge.sql", []byte(sql), 0o666); err != nil {
		s.Fatal(err)
	}
	if !strings.Contains(arguments, "--dry-run") {
		arguments += " --yes"
	}
	s.run("merge t --sql-file merge.sql "+arguments, code, says...)
}

func TestMergeKeepsTheSpellingOfText(t *testing.T) {
	files := map[string]string{}
	texts := map[string]string{}
	add := func(name, text, content string) {
		files[name] = content
		texts[name] = text
	}
	for i, text := range []string{"1.10", "007", "1e3", "+1", "TRUE", "2027-01-09T05:00:00+01:00", "01/02/2027"} {
		add(string(rune('a'+i))+".csv", text, "id,code\n1,"+text+"\n")
	}
	for i, text := range []string{"1.10", "1e3", "true"} {
		add(string(rune('a'+i))+".jsonl", text, `{"id":1,"code":`+text+"}\n")
	}
	s := withAccount(t, files)
	for name, text := range texts {
		for _, value := range []string{"s.code", "code", "coalesce(s.code, t.owner)", "if(t.id = 1, S.Code, 'x')"} {
			s.merge(name, onID+"WHEN MATCHED THEN UPDATE SET owner = "+value, exitDone, "updated 1")
			if got := s.run("read t --columns owner --format jsonl", exitDone); got != `{"owner":"`+text+"\"}\n" {
				t.Errorf("%s of %s: got %s, want %s", value, name, got, text)
			}
		}
	}
}

func TestMergeComputesNoDecimalFromAGuessedDouble(t *testing.T) {
	s := withAccount(t, map[string]string{"in.csv": "id,rate\n1,1.15\n"})
	const sql = onID + "WHEN MATCHED THEN UPDATE SET id = 100 * s.rate"
	s.merge("in.csv", sql, exitError, "the new value of id is computed from rate", "--schema")
	s.merge("in.csv --schema 'rate decimal(18,6)'", sql, exitDone, "updated 1")
	if got := s.run("read t --columns id --format jsonl", exitDone); got != `{"id":115}`+"\n" {
		t.Errorf("got %s, want 115", got)
	}
}

func TestMergeComparesTextAsText(t *testing.T) {
	s := withAccount(t, map[string]string{"in.csv": "id,code\n7,7\n"})
	for _, on := range []string{
		"t.owner = s.code", "t.owner = s.id", "t.owner >= s.code", "trim(t.owner) <=> s.code", "s.code IN ('007', 'x')",
	} {
		s.merge("in.csv", "MERGE INTO t USING s ON "+on+" WHEN MATCHED THEN DELETE", exitDone, "deleted 0")
	}
}

func TestMergeRefusesToRespellText(t *testing.T) {
	s := withAccount(t, map[string]string{
		"odd.csv":    "id,code,balance\n2,,\n,,\n3,2.5,2.50\n1,1.10,1.1\n",
		"odd.jsonl":  `{"id":1,"code":1.10,"part":{"code":1.10},"codes":[1.10]}`,
		"plain.csv":  "id,code\n2,\n,\n1,1.5\n",
		"plain.json": `{"id":1,"code":1.5}`,
	})
	const update = onID + "WHEN MATCHED THEN UPDATE SET "
	for _, sql := range []string{
		update + "owner = concat(s.code, 'x')",
		update + "owner = s.code || 'x'",
		update + "owner = concat_ws('-', s.code, 'x')",
		update + "owner = greatest(s.code, 0)",
		update + "owner = s.code, balance = s.code",
		update + "balance = length(s.code)",
		update + "owner = transform(array('x'), x -> concat(s.code, x))[0]",
		onID + "WHEN MATCHED AND s.code LIKE '1._' THEN DELETE",
	} {
		s.merge("odd.csv", sql, exitError, "odd.csv: row 3", `"1.10" would become "1.1"`, "code string")
		s.merge("odd.jsonl", sql, exitError, `"1.10" would become "1.1"`, "code string")
	}
	s.merge("odd.csv", update+"owner = s.balance", exitError, `"1.1" would become "1.10"`, "balance string")
	s.merge("odd.jsonl", update+"owner = s.part.code", exitError, "part struct<code:string>")
	s.merge("odd.jsonl", update+"owner = s.codes[0]", exitError, "codes array<string>")
	s.has("id,owner,balance,at 1,007,,")

	s.merge("odd.csv --schema 'balance string, code double'", update+"owner = s.balance, balance = s.code * 2",
		exitDone)
	s.has("id,owner,balance,at 1,1.1,2.20,")
	s.merge("odd.csv --schema 'code string'", update+"owner = concat(s.code, 'x')", exitDone)
	s.has("id,owner,balance,at 1,1.10x,2.20,")
	for _, name := range []string{"plain.csv", "plain.json"} {
		s.merge(name, update+"owner = concat(s.id, '/', s.code), balance = s.code", exitError, `become "1.50"`)
		s.merge(name, update+"owner = concat(s.id, '/', s.code), balance = 2.5", exitDone)
		s.has("id,owner,balance,at 1,1/1.5,2.50,")
	}
}

func TestMergeReadsAColumnAsItsTarget(t *testing.T) {
	s := withAccount(t, map[string]string{
		"time.jsonl": `{"key":1,"changed":"2027-01-09T05:00:00+01:00"}`,
		"cent.csv":   "id,amount\n1,1.005\n",
	})
	s.merge("time.jsonl", "MERGE INTO t USING s ON id = key WHEN MATCHED THEN UPDATE SET at = changed", exitDone)
	s.run("read t --where \"at = TIMESTAMP '2027-01-09 04:00:00Z'\" --format csv", exitDone, "1,007")
	const update = onID + "WHEN MATCHED THEN UPDATE SET balance = s.amount"
	s.merge("cent.csv", update, exitError, "1.005")
	s.merge("cent.csv --schema 'amount double'", update, exitDone)
	s.run("read t --format csv", exitDone, "1,007,1.01")
}

func TestMergeAddsToADecimalExactly(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"large.csv": "id,n\n1,12345678901234567.89\n",
		"cent.csv":  "id,plus,minus\n1,0.03,0.01\n",
		"tiny.csv":  "id,plus,minus\n1,0.001,0\n",
	})
	s.run("append t large.csv --create --schema 'n decimal(20,2)'", exitDone)
	const add = onID + "WHEN MATCHED THEN UPDATE SET n = coalesce(t.n, 0) + s.plus - s.minus"
	s.merge("cent.csv", add, exitDone)
	s.merge("tiny.csv", add, exitError, "0.001")
	s.has("id,n 1,12345678901234567.91")
}

func TestMergeRoundsNothingForANamesake(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"rows.csv":  "id,f,d\n9007199254740992,0,0\n9007199254740993,0,0\n",
		"key.csv":   "d\n9007199254740992\n",
		"tenth.csv": "id,f\n9007199254740993,0.1\n",
	})
	s.run("append t rows.csv --create --schema 'f float, d double'", exitDone)
	s.merge("key.csv", "MERGE INTO t USING s ON t.id = s.d WHEN MATCHED THEN DELETE", exitDone)
	s.merge("tenth.csv", onID+"WHEN MATCHED THEN UPDATE SET d = s.f", exitDone)
	s.has("id,f,d 9007199254740993,0.0,0.1")
}

func TestMergeKeepsTheTypesOfParquet(t *testing.T) {
	s := withAccount(t, map[string]string{"in.csv": "key,x\n1,2.0\n"})
	s.run("append u in.csv --create", exitDone)
	s.run("read u -o in.parquet", exitDone)
	s.merge("in.parquet", "MERGE INTO t USING s ON id = key WHEN MATCHED THEN UPDATE SET id = x, owner = x || 'x'",
		exitDone)
	s.merge("in.parquet", "MERGE INTO t USING s ON id = x WHEN MATCHED THEN UPDATE SET balance = length(x)", exitDone)
	s.has("id,owner,balance,at 2,2.0x,3.00,")
}

func TestMergeOnAQuietNight(t *testing.T) {
	s := withAccount(t, map[string]string{
		"deletes.jsonl": `{"id":1,"op":"D"}`,
		"header.csv":    "id,closes,n,day\n",
		"nulls.csv":     "id,closes,n,day\n1,,,\n",
		"nulls.jsonl":   `{"id":1,"closes":null,"n":null,"day":null}`,
	})
	for _, name := range []string{"header.csv", "nulls.csv", "nulls.jsonl"} {
		s.merge(name, onID+`AND s.closes = NOT (t.owner <=> 'x')
			WHEN MATCHED AND s.closes THEN DELETE
			WHEN MATCHED AND s.day > t.at THEN UPDATE SET balance = greatest(s.n, 0) + s.n`, exitDone, "version 1")
	}
	const feed = onID + "WHEN MATCHED AND s.op = 'D' THEN DELETE WHEN MATCHED THEN UPDATE SET "
	const all = "owner string, balance decimal(9,2), at timestamp"
	s.merge("deletes.jsonl", feed+"*", exitUsage, "the source lacks owner", "--schema", all)
	s.merge("deletes.jsonl", feed+"balance = s.amount", exitUsage, "no column amount", "amount decimal(9,2)")
	s.merge("deletes.jsonl --dry-run --schema 'amount double'", feed+"balance = s.amount", exitDone, "delete 1")
	s.merge("deletes.jsonl --schema '"+all+"'", feed+"*", exitDone, "deleted 1")
}

func TestMergeShowsNewColumns(t *testing.T) {
	s := withAccount(t, map[string]string{"typo.csv": "id,owner,balanse,at\n1,Bo,5,\n"})
	const update = " INTO t USING s ON t.id = s.id WHEN MATCHED THEN UPDATE SET *"
	s.merge("typo.csv", "MERGE"+update, exitUsage, "lacks balance: if balanse is meant, rename it")
	const evolve = "MERGE WITH SCHEMA EVOLUTION" + update
	s.merge("typo.csv --dry-run", evolve, exitDone, "would add to the table's columns: balanse bigint")
	s.merge("typo.csv --dry-run --json", evolve, exitDone, `"sourceRows":1,"addedColumns":["balanse bigint"]`)
	s.answer(strings.NewReader("y\n"), "merge t typo.csv --sql-file merge.sql", exitDone,
		"This adds to the table's columns: balanse bigint. Insert 0", "added to the table's columns: balanse bigint")
	s.has("id,owner,balance,at,balanse 1,Bo,,,5")
}

func TestMergeExplainsItsStatement(t *testing.T) {
	s := withAccount(t, map[string]string{})
	const remove = onID + "WHEN MATCHED THEN DELETE"
	for sql, says := range map[string]string{
		remove + ";\n" + remove:                         "the statement: syntax error at line 2, column 1: only one",
		remove + "\n" + remove:                          "only one statement is taken",
		remove + " -- ge\xe4ndert":                      "not valid UTF-8: save it in that encoding",
		onID + "WHEN MATCHED AND t.id = ? THEN DELETE":  "the command has no parameters",
		strings.Replace(remove, "s.id", "source.id", 1): "the target is t, and the source is s",
	} {
		s.merge("account.csv", sql, exitUsage, says)
	}
	s.run("merge t account.csv --yes --sql merge.sql", exitUsage, "use --sql-file")
}

func TestColumnsWithRulesAreRefused(t *testing.T) {
	s := withAccount(t, map[string]string{})
	s.run("alter t --add-column 'sk bigint GENERATED ALWAYS AS IDENTITY'", exitUsage,
		`only NOT NULL may follow the type of sk, but GENERATED does in "sk bigint`, "can't create identity columns")
	s.run("append u account.csv --create --schema 'sk string default uuid()'", exitUsage, "or defaults")
	s.run("append u account.csv --create --schema 'a int; b int'", exitUsage, "a comma is expected after the type of a")
}
