package table

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
)

// The tests in this file compare with Spark and delta-rs, which testdata/engines.py serves. See CONTRIBUTING.md.

// A foreign is a table in a folder, which other engines use, too.
type foreign struct {
	stock
	dir string
}

func newForeign(t *testing.T, d deltaskip.Definition) foreign {
	if os.Getenv("DELTASKIP_ENGINES") == "" {
		t.Skip("set DELTASKIP_ENGINES to the port of testdata/engines.py")
	}
	dir := t.TempDir()
	return foreign{stockAt(t, dir, d), dir}
}

func (f foreign) ask(engine, body string) ([]map[string]any, error) {
	address := "http://127.0.0.1:" + os.Getenv("DELTASKIP_ENGINES") + "/" + engine
	answer, err := http.Post(address, "text/plain", strings.NewReader(body))
	f.ok(nil, err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(answer.Body)
		return nil, errors.New(engine + ": " + body + ": " + string(text))
	}
	return jsonRows(f.t, answer.Body), nil
}

// spark runs a statement, in which {t} is the table.
func (f foreign) spark(format string, args ...any) []map[string]any {
	f.t.Helper()
	rows, err := f.ask("spark", strings.ReplaceAll(fmt.Sprintf(format, args...), "{t}", "delta.`"+f.dir+"`"))
	f.ok(nil, err)
	return rows
}

func sorted(rows []map[string]any) (texts []string) {
	for _, row := range rows {
		texts = append(texts, canonical(row))
	}
	slices.Sort(texts)
	return texts
}

// sparkChange is like randomChange.
func (f foreign) sparkChange(random *rand.Rand, step int) {
	rows := func(first, by int) string {
		return fmt.Sprintf("SELECT id, array('a', 'b c/ä%%', NULL)[int(id %% 3)] AS part, %dL AS v, "+
			"named_struct('a', id, 'b', 1L) AS s FROM range(%d, %d, %d, 1)", step, first, first+6*by, by)
	}
	where := fmt.Sprintf("id %% 7 = %d", random.IntN(7))
	const columns = "(id, part, v)"
	switch random.IntN(12) {
	case 0:
		f.spark("INSERT INTO {t} %s SELECT id, part, v FROM (%s)", columns, rows(100+step*10, 1))
	case 1, 2, 3:
		f.spark("MERGE INTO {t} t USING (%s) n ON t.id = n.id WHEN MATCHED AND n.id %% 4 = 0 THEN DELETE "+
			"WHEN MATCHED THEN UPDATE SET v = n.v WHEN NOT MATCHED THEN INSERT %s VALUES (n.id, n.part, n.v)",
			rows(random.IntN(4), 1+random.IntN(3)), columns)
	case 4:
		f.spark("MERGE INTO {t} t USING (%s) n ON t.id = n.id WHEN MATCHED AND t.v < n.v - 99 THEN DELETE", rows(0, 2))
	case 5, 6:
		f.spark("DELETE FROM {t} WHERE %s", []string{where, where, "part IS NULL"}[random.IntN(3)])
	case 7, 8:
		f.spark("UPDATE {t} SET v = %d, part = 'a' WHERE %s", step, where)
	case 9:
		f.spark("OPTIMIZE {t}")
	case 10:
		f.spark("INSERT OVERWRITE {t} %s SELECT id, part, v FROM (%s)", columns, rows(0, 2))
	default:
		if version := *f.restorable(random); version < f.newest().Version {
			f.spark("RESTORE TABLE {t} TO VERSION AS OF %d", version)
		}
	}
}

// sameChanges compares a range of changes, given to Spark as the arguments of table_changes. It returns them.
func (f foreign) sameChanges(q deltaskip.ChangeQuery, arguments string) (want []changed) {
	f.t.Helper()
	got, err := f.changes(q)
	f.ok(nil, err)
	for _, row := range f.spark("SELECT *, unix_millis(_commit_timestamp) AS millis FROM table_changes('{t}', %s)",
		arguments) {
		want = append(want, changeOf(row))
	}
	texts := func(changes []changed) (texts []string) {
		for _, c := range changes {
			texts = append(texts, fmt.Sprint(c))
		}
		return slices.Sorted(slices.Values(texts))
	}
	f.expect(texts(got), texts(want)...)
	return want
}

func TestChangesEqualSparks(t *testing.T) {
	for i, d := range stockKinds() {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			f, random := newForeign(t, d), rand.New(rand.NewPCG(uint64(i), 4))
			f.add(stockRow(0, -1), stockRow(1, -1), stockRow(2, -1), stockRow(3, -1), stockRow(6, -1), stockRow(9, -1))
			for step := 0; step < 24; step += 2 {
				f.sparkChange(random, step)
				f.randomChange(random, step+1)
			}
			f.checkReplay()
			all, history := f.sameChanges(deltaskip.ChangeQuery{}, "0"), f.history()
			f.sameChanges(deltaskip.ChangeQuery{From: 3, To: new(int64(9))}, "3, 9")
			const layout = "'2006-01-02 15:04:05.000'"
			from, to := history[12].Time.Add(time.Millisecond), history[3].Time
			f.sameChanges(deltaskip.ChangeQuery{FromTime: from, ToTime: to}, from.Format(layout)+", "+to.Format(layout))
			for k, row := range f.spark("DESCRIBE HISTORY {t}") {
				e := history[k]
				at, err := time.Parse(time.DateTime, row["timestamp"].(string))
				f.ok(nil, err)
				metrics, _ := row["operationMetrics"].(map[string]any)
				f.expect([]string{fmt.Sprintln(e.Version, e.Time, e.Operation, e.Metrics)},
					fmt.Sprintln(row["version"], at, row["operation"], metrics))
			}
			t.Logf("%d versions, %d changes", len(history), len(all))
			if keep := os.Getenv("DELTASKIP_KEEP"); keep != "" {
				f.keep(filepath.Join(keep, fmt.Sprint(i)), all)
			}
		})
	}
}

// keep copies the table to a folder, with Spark's changes.
func (f foreign) keep(dir string, changes []changed) {
	f.ok(nil, os.CopyFS(dir, os.DirFS(f.dir)))
	var text strings.Builder
	for _, c := range changes {
		fmt.Fprintln(&text, c.Version, c.Millis, c.Type, c.Row)
	}
	lines := slices.Sorted(strings.Lines(text.String()))
	f.ok(nil, os.WriteFile(filepath.Join(dir, "changes.txt"), []byte(strings.Join(lines, "")), 0o666))
}

// lastOperation returns the newest commit's operation and parameters, with JSON in one spelling.
func (f foreign) lastOperation() string {
	e := f.history()[0]
	for name, text := range e.Parameters {
		var value any
		if json.Unmarshal([]byte(text), &value) == nil {
			e.Parameters[name] = fmt.Sprint(value)
		}
	}
	return fmt.Sprint(e.Operation, e.Parameters, slices.Sorted(maps.Keys(e.Metrics)))
}

// TestEnginesUseAlteredTables alters one table, and lets Spark alter its twin. Both must be logged alike. Spark must
// read and write the first, and delta-rs must do so whenever it can use the twin.
func TestEnginesUseAlteredTables(t *testing.T) {
	ctx := t.Context()
	type step struct {
		sql string // after ALTER TABLE {t}, unless it has {t}
		do  func(f foreign) (any, error)
	}
	set := func(key, value string) step {
		return step{fmt.Sprintf("SET TBLPROPERTIES ('%s' = '%s')", key, value),
			func(f foreign) (any, error) { return f.SetProperties(ctx, properties{key: value}) }}
	}
	restore := func(version int64) step {
		return step{fmt.Sprint("RESTORE TABLE {t} TO VERSION AS OF ", version),
			func(f foreign) (any, error) { return f.Restore(ctx, deltaskip.RestoreOptions{Version: &version}) }}
	}
	for name, steps := range map[string][]step{
		"plain": {
			set(feedOn, "true"),
			{"ADD COLUMNS (w BIGINT, s.c BIGINT)", func(f foreign) (any, error) {
				return f.AddColumns(ctx, longField("w"), structField("s", longField("c")))
			}},
			{"ADD CONSTRAINT Small CHECK (id < 99)",
				func(f foreign) (any, error) { return f.AddConstraint(ctx, "Small", "id < 99") }},
			{"DROP CONSTRAINT small", func(f foreign) (any, error) { return f.DropConstraint(ctx, "small") }},
			{"UNSET TBLPROPERTIES IF EXISTS ('" + feedOn + "')",
				func(f foreign) (any, error) { return f.UnsetProperties(ctx, feedOn) }},
			set(vectorsOn, "true"), restore(1), set("delta.checkpointPolicy", "v2"), set(stampsOn, "true"),
		},
		"mapped": {
			set("delta.dataSkippingStatsColumns", "v"), set(mapping, "name"),
			{"RENAME COLUMN part TO `sales area`",
				func(f foreign) (any, error) { return f.RenameColumn(ctx, "part", "sales area") }},
			{"RENAME COLUMN s.a TO c", func(f foreign) (any, error) { return f.RenameColumn(ctx, "s.a", "c") }},
			{"DROP COLUMNS (v, s.b)", func(f foreign) (any, error) { return f.DropColumns(ctx, "v", "s.b") }},
			{"ADD COLUMNS (v BIGINT)", func(f foreign) (any, error) { return f.AddColumns(ctx, longField("v")) }},
			restore(1), set(mapping, "name"),
		},
		"clustered": {
			{"CLUSTER BY (id, s.a)", func(f foreign) (any, error) { return f.ClusterBy(ctx, "id", "s.a") }},
			set("delta.enableRowTracking", "true"),
			{"CLUSTER BY NONE", func(f foreign) (any, error) { return f.ClusterBy(ctx) }}, restore(1),
		},
	} {
		t.Run(name, func(t *testing.T) {
			var d deltaskip.Definition
			if name != "clustered" {
				d.PartitionBy = []string{"part"}
			}
			ours, twin := newForeign(t, d), newForeign(t, d)
			for _, f := range []foreign{ours, twin} {
				f.add(stockRow(0, 0), stockRow(1, 0), stockRow(2, 0), stockRow(3, 0))
			}
			for i, s := range steps {
				ours.ok(s.do(ours))
				if !strings.Contains(s.sql, "{t}") {
					s.sql = "ALTER TABLE {t} " + s.sql
				}
				twin.spark("%s", s.sql)
				if got, want := ours.lastOperation(), twin.lastOperation(); got != want {
					t.Errorf("logged\n%s\nwant\n%s", got, want)
				}
				ours.spark("INSERT INTO {t} (id) VALUES (%d)", 50+i)
				twin.add(fmt.Sprintf(`{"id":%d}`, 50+i))
				if i%3 == 2 || i == len(steps)-1 {
					ours.spark("UPDATE {t} SET id = id + 1 WHERE id = 3")
				}
				ours.expect(sorted(ours.spark("SELECT * FROM {t}")), ours.rows()...)
				_, cantWrite := twin.ask("delta-rs-append", twin.dir)
				_, writing := ours.ask("delta-rs-append", ours.dir)
				_, cantRead := twin.ask("delta-rs", twin.dir)
				rows, reading := ours.ask("delta-rs", ours.dir)
				if writing != nil && cantWrite == nil || reading != nil && cantRead == nil {
					t.Errorf("%s: %v", s.sql, cmp.Or(writing, reading))
				}
				if reading == nil {
					ours.expect(sorted(rows), ours.rows()...)
				}
				t.Logf("%s: delta-rs writes: %v; reads: %v", s.sql, writing, reading)
			}
			if name == "clustered" {
				ours.spark("OPTIMIZE {t}")
			}
		})
	}
}

// Transactions that touch the same rows share versions. Spark must read the net effect of each.
func TestChangesOfBatchesEqualSparks(t *testing.T) {
	const callers, callsEach, ids = 16, 3, 8
	for i, d := range stockKinds() {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			f, ctx := newForeign(t, d), t.Context()
			f.add(stockRow(0, -1), stockRow(1, -1), stockRow(2, -1), stockRow(3, -1), stockRow(40, -1))
			var shared atomic.Int64
			var all sync.WaitGroup
			for c := range callers {
				all.Go(func() {
					for n := c * callsEach; n < (c+1)*callsEach; n++ {
						upserted, appended := f.batch(stockRow(n%ids, n)), f.batch(stockRow(100+n, n))
						result, err := f.Transact(ctx, func(tx *deltaskip.Tx) error {
							_, upserting := tx.Upsert(ctx, upserted, "id")
							_, deleting := tx.Delete(ctx, "id IN (?, ?)", n*5%ids, 100+n/2)
							_, updating := tx.Update(ctx, "id = 40", deltaskip.Set(struct{ V int64 }{int64(n)}))
							return errors.Join(upserting, deleting, updating, tx.Append(ctx, appended))
						})
						if err != nil {
							t.Error(err)
						}
						shared.Add(int64(min(result.Shared, 1)))
					}
				})
			}
			all.Wait()
			if shared.Load() == 0 {
				t.Error("no transactions have shared a version")
			}
			f.checkReplay()
			changes := f.sameChanges(deltaskip.ChangeQuery{}, "0")
			f.expect(sorted(f.spark("SELECT * FROM {t}")), f.rows()...)
			t.Logf("%d calls shared %d versions, with %d changes", shared.Load(), f.newest().Version-1, len(changes))
		})
	}
}
