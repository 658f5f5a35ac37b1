package cli

import (
	"bytes"
	"compress/gzip"
	"testing"
)

func TestDirectoriesAboveTheInputFillColumns(t *testing.T) {
	s := newSandbox(t, map[string]string{"first.csv": "id,year,site\n0,2025,bonn\n"})
	s.write("in/year=2026/site=oslo/a.csv", []byte("id\n1\n"))
	s.write("in/year=2026/site=rome/a.csv", []byte("id\n2\n"))
	s.write("in/year=2027/site=oslo/a.json", []byte(`{"id":3}`))
	s.write("in/year=2027/site=rome/a.csv", []byte("id,site\n4,Roma\n"))
	s.write("in/year=2028/site=__HIVE_DEFAULT_PARTITION__/a.csv", []byte("id\n5\n"))
	s.write("in/year=next/site=oslo/a.csv", []byte("id\n6\n"))
	s.quietly("append t first.csv --create --partition-by year")

	s.quietly("append t in/year=2026 --format csv")
	s.quietly("append t in/year=2027/site=oslo/a.json")
	s.quietly("append t in/year=2027/site=rome --format csv")
	s.quietly("append t in/year=2026/../year=2028/site=__HIVE_DEFAULT_PARTITION__/a.csv --ignore-extra")
	const all = "id,year,site 0,2025,bonn 1,2026,oslo 2,2026,rome 3,2027,oslo 4,2027,Roma 5,2028,"
	s.has(all)

	s.run("upsert t in/year=2026/site=oslo --format csv --key year,id", exitDone, "inserted 0 rows, updated 1")
	s.run("overwrite t in/year=2026 --format csv --where year=2026 --yes", exitDone, "replaced 2 rows with 2")
	s.run("append t in/year=next --format csv", exitError, "its directory for column year")
	s.has(all)
}

func TestDirectoriesAboveTheInputAddOnlyNeededColumns(t *testing.T) {
	s := newSandbox(t, nil)
	s.write("run=7/site=oslo/a.csv", []byte("id\n1\n"))
	s.write("run=7/site=rome/a.csv", []byte("id\n2\n"))
	const oslo = " run=7/site=oslo/a.csv"
	const both = oslo + " run=7/site=rome/a.csv"
	s.run("append t --create"+both, exitDone, "The column run is only in the names of directories")
	s.has("id,site 1,oslo 2,rome")
	s.run("append parts --create --partition-by site"+oslo, exitDone, "site string")
	s.run("append named --create --schema 'run int'"+oslo, exitDone, "run int")
	s.run("read named --format csv", exitDone, "1,7")

	s.run("append left --create --ignore-extra"+both, exitDone, "with the columns id bigint appended")
	s.run("append left"+both, exitDone, "The column site is only in the names of directories")
	s.run("append left --add-columns"+both, exitDone)
	s.run("read left --where \"site = 'rome'\" --format csv", exitDone, "id,site 2,rome")
}

func TestEmptyPartsOfAFinishedExportHaveNoRows(t *testing.T) {
	var packed bytes.Buffer
	if err := gzip.NewWriter(&packed).Close(); err != nil {
		t.Fatal(err)
	}
	s := newSandbox(t, nil)
	s.write("json/part-0.json", nil)
	s.write("json/part-1.json", []byte(`{"id":1}`))
	s.write("json/part-2.json.gz", packed.Bytes())
	s.run("append t json --format jsonl --create", exitError, "part-0.json: it is empty", "remove the file")
	s.write("json/_SUCCESS", nil)
	s.run("append t json --format jsonl --create", exitDone, "appended 1 row")
	s.run("upsert t json/part-0.json json/part-1.json --key id", exitDone, "updated 1")
	s.run("append t json/part-0.json", exitError, "it is empty")

	s.write("csv/_SUCCESS", nil)
	s.write("csv/id=2/part-0.csv", nil)
	s.write("csv/id=2/part-1.csv", []byte("id\n"))
	s.write("csv/id=2/part-2.csv", []byte("id\n2\n"))
	s.run("append t csv/id=2 --format csv", exitDone, "appended 1 row")

	s.write("parquet/_SUCCESS", nil)
	s.write("parquet/part-0.parquet", nil)
	s.run("append t parquet", exitError, "it is empty")
	s.run("append t parquet/part-0.parquet json/part-1.json", exitError, "it is empty")

	s.write("empty/_SUCCESS", nil)
	s.write("empty/part-0.json", nil)
	s.write("none/_SUCCESS", nil)
	for _, input := range []string{" empty --format jsonl", " none"} {
		s.run("append t"+input, exitDone, "appended 0 rows")
		s.run("upsert t --key id"+input, exitDone, "inserted 0 rows")
		s.run("overwrite t --yes"+input, exitError, "--allow-empty")
		s.run("append new --create"+input, exitError, "give --schema")
	}
	s.has("id 1 2")
}

func TestWholeDoublesFitColumnsOfIntegers(t *testing.T) {
	s := newSandbox(t, map[string]string{"first.csv": "id,n\n1,1\n2,2\n"})
	export := func(name, types, rows string) {
		s.write("rows.csv", []byte("id,n\n"+rows))
		s.run("append "+name+" rows.csv --create --schema '"+types+"'", exitDone)
		s.run("read "+name+" -o "+name+".parquet", exitDone)
	}
	export("gaps", "id double, n double", "1,7\n3,\n")
	export("full", "id bigint, n bigint", "4,8\n")
	export("half", "id double, n double", "5,1\n6,1.5\n")
	export("large", "id double, n double", "9007199254740992,1\n")
	s.quietly("append t first.csv --create")
	s.run("upsert t gaps.parquet full.parquet --key id", exitDone, "inserted 2 rows, updated 1")
	s.run("append t half.parquet", exitError, "half.parquet: row 2", "column n", "1.5")
	s.run("upsert t large.parquet --key id", exitError, "9.007199254740992e+15")
	s.has("id,n 1,7 2,2 3, 4,8")
}

func TestExportFromWithinItsDirectory(t *testing.T) {
	s := newSandbox(t, map[string]string{"old.csv": "id,day\n1,a\n"})
	s.quietly("append t old.csv --create")
	s.write("export/_SUCCESS", nil)
	s.write("export/day=b/part-0.csv", nil)
	s.write("export/day=b/part-1.csv", []byte("id\n2\n"))
	t.Chdir("export/day=b")
	s.run("append ../../t .", exitError, "part-0.csv", "add --format")
	s.run("append ../../t . --format csv", exitDone)
	t.Chdir("../..")
	s.has("id,day 1,a 2,b")
}
