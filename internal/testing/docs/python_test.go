package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// afterPythonPage checks what the code of the page has done. It also sends other types of Polars through a table, and
// fails in the middle of a stream.
const afterPythonPage = `
import datetime, decimal
assert back.sort("id").to_dict(as_series=False) == {"id": [1, 2], "name": ["Ann", "Bo"]}, back
assert count == 12, count

def read(table):
    return pl.read_ipc_stream(subprocess.check_output(["deltaskip", "read", table, "--format", "arrow"]))

table = pa.table({"id": [2, 3], "name": ["Bob", None]})
try:
    with subprocess.Popen(["deltaskip", "append", "people"], stdin=subprocess.PIPE) as command:
        writer = pa.ipc.new_stream(command.stdin, table.schema)
        writer.write(table)
        raise KeyError
except KeyError:
    assert command.returncode == 1 and len(read("people")) == 12

frame = pl.DataFrame({
    "id": pl.Series([1, 2], dtype=pl.UInt32), "small": pl.Series([-1, None], dtype=pl.Int8),
    "text": ["longer than the twelve bytes of a view", ""], "bytes": [b"\x00" * 20, None],
    "kind": pl.Series(["a", None], dtype=pl.Categorical), "lists": [["a", None], []],
    "struct": [{"a": "x", "b": [1]}, None], "price": [decimal.Decimal("1.50"), None],
    "at": [datetime.datetime(2026, 1, 2, tzinfo=datetime.timezone.utc), None], "day": [datetime.date.min, None],
})
for name, write in [("stream", frame.write_ipc_stream), ("file", frame.write_ipc), ("parquet", frame.write_parquet)]:
    write(name + ".rows")
    for words in [["append", "--create"], ["upsert", "--key", "id"]]:
        subprocess.run(["deltaskip", *words, name, name + ".rows"], check=True)
        assert read(name).sort("id").to_dicts() == frame.to_dicts(), read(name)
`

// TestPythonPageRuns runs the Python blocks of docs/command.md as one program.
func TestPythonPageRuns(t *testing.T) {
	python := os.Getenv("DELTASKIP_PYTHON")
	if python == "" && os.Getenv("CI") != "" {
		t.Fatal("DELTASKIP_PYTHON does not say which Python is to run the page")
	}
	if python == "" {
		t.Skip("needs DELTASKIP_PYTHON, a Python with checkpoint/testdata/requirements.txt")
	}
	var program string
	for _, s := range snippets(t) {
		if s.file == "docs/command.md" && s.language == "python" {
			program += s.code
		}
	}
	cmd := exec.Command(python, "-c", program+afterPythonPage)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "PATH="+buildCommand(t)+string(filepath.ListSeparator)+os.Getenv("PATH"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}
