//go:build linux

package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/records"
)

// TestChain mirrors PostgreSQL through Debezium, Kafka Connect and Apache Kafka with one process. pgbench and random
// migrations change the database, while the sink and Connect are killed. In the end, the tables equal the database.
// Then a migration makes one of them drift, and a snapshot repairs it.
//
// DELTASKIP_CHAIN sets the duration, and RAPID_SEED the seed.
func TestChain(t *testing.T) {
	duration, random := chainSettings(t)
	ports := freePorts(4)
	source := startDatabase(t, ports[0])
	source.run("pgbench", "--initialize", "--quiet")
	source.sql("ALTER TABLE pgbench_history ADD COLUMN id bigserial PRIMARY KEY")
	source.sql(createSignals)
	app := &application{database: source, random: random}
	app.createTable()
	broker := startBroker(t, ports[1], ports[2])
	connect := startConnect(t, ports[3], broker, fmt.Sprintf(postgresSettings, source.port))

	lake := t.TempDir()
	sink := startMirror(t, broker, lake, `--topic=shop\.public\..*`)
	awaitEquality(t, source, lake, sink, connect) // the snapshot

	seconds := fmt.Sprint(int(duration.Seconds()))
	pgbench := source.client("pgbench", "--no-vacuum", "--client=2", "--rate=100", "--time", seconds)
	check(pgbench.Start())
	kills := disturb(duration, 250*time.Millisecond, random, sink, connect, app.step)
	check(pgbench.Wait())
	awaitEquality(t, source, lake, sink, connect)
	if sink.hasLogged(driftWarning) {
		t.Error("an equal table has drift")
	}

	source.sql("ALTER TABLE pgbench_tellers REPLICA IDENTITY FULL, ALTER tbalance TYPE integer USING tbalance + 1")
	source.sql("UPDATE pgbench_tellers SET tbalance = 0 WHERE tid = 1")
	sink.awaitLog(driftWarning)
	source.sql(askForSnapshot, 1, "public.pgbench_tellers")
	sink.awaitLog("the drift has ended")
	awaitEquality(t, source, lake, sink, connect)

	sink.end(syscall.SIGTERM)
	if sink.hasLogged("level=ERROR") {
		t.Error("a table has stopped")
	}
	t.Logf("kills: %v; migrations: %v", kills, app.migrations)
}

const driftWarning = "has drifted from its source"

func chainSettings(t *testing.T) (time.Duration, *rand.Rand) {
	if os.Getenv("DELTASKIP_CHAIN") == "" {
		t.Skip("NOT TESTED: the databases and Debezium themselves. Run .ci/run chain.")
	}
	seed := must(strconv.ParseUint(cmp.Or(os.Getenv("RAPID_SEED"), "1"), 10, 64))
	return must(time.ParseDuration(os.Getenv("DELTASKIP_CHAIN"))), rand.New(rand.NewPCG(seed, 0))
}

// startMirror starts the sink, with a table in the folder lake for each topic.
func startMirror(t *testing.T, broker, lake string, flags ...string) *server {
	sink := newServer(t, "sink", must(os.Executable()), "--brokers", broker, "--table", lake+"/{table}",
		"--format=debezium", "--new-fields=add", "--key-from-message", "--prune-by-snapshot",
		"--interval=500ms", "--session-timeout=5s")
	sink.args = append(sink.args, flags...)
	sink.env = []string{programVariable + "=1"}
	sink.start()
	return sink
}

// disturb takes steps with a pause between them, and kills the sink and Connect meanwhile. It returns how often.
func disturb(duration, pause time.Duration, random *rand.Rand, sink, connect *server, step func()) map[string]int {
	const stepsBetweenConnects = 160 // it takes many seconds to start
	firstConnect := min(int(duration/pause), stepsBetweenConnects) / 2
	kills := map[string]int{}
	end := time.Now().Add(duration)
	for i := 0; time.Now().Before(end); i++ {
		time.Sleep(pause)
		step()
		sink.expectAlive()
		connect.expectAlive()
		if random.IntN(25) == 0 {
			sink.end(syscall.SIGKILL)
			sink.start()
			kills["sink"]++
		}
		if i%stepsBetweenConnects == firstConnect {
			connect.end(syscall.SIGKILL)
			connect.start()
			kills["Connect"]++
		}
	}
	return kills
}

// An application changes the rows and the columns of its tables at random.
type application struct {
	*database
	random     *rand.Rand
	tables     []*sourceTable
	names      int            // counts the names that were given, so that none is used twice
	migrations map[string]int // by kind
}

type sourceTable struct {
	name    string
	columns map[string]string // the type of each column but id and body
}

// values has an expression that gives a random value of each type. Those of wide types don't fit the narrow ones.
var values = map[string]string{
	"integer":       "(random() * 2e9)::integer",
	"bigint":        "(random() * 9e15)::bigint",
	"numeric(8,2)":  "round((random() * 1e5)::numeric, 2)",
	"numeric(20,4)": "round((random() * 1e10)::numeric, 4)",
	"text":          "nullif(left(md5(random()::text), 1), 'a')",
	"boolean":       "random() < 0.5",
	"date":          "date '2020-01-01' + (random() * 3000)::integer",
	"timestamptz":   "clock_timestamp()",
}

var (
	wider    = map[string]string{"integer": "bigint", "numeric(8,2)": "numeric(20,4)"}
	defaults = map[string]string{"integer": "7", "text": "'none'", "boolean": "true", "numeric(8,2)": "1.50"}
)

const (
	keys      = 200
	maxTables = 20
	// PostgreSQL stores a value of this size apart from its row, and doesn't send it with updates of other columns.
	largeText = "(SELECT string_agg(md5(random()::text), '') FROM generate_series(1, 200))"
)

func pick(random *rand.Rand, choices map[string]string) string {
	return slices.Sorted(maps.Keys(choices))[random.IntN(len(choices))]
}

func (a *application) newName(prefix string) string {
	a.names++
	return fmt.Sprint(prefix, a.names)
}

func (a *application) createTable() {
	t := &sourceTable{name: a.newName("things"), columns: map[string]string{"n": "integer"}}
	a.sql("CREATE TABLE %s (id integer PRIMARY KEY, body text, n integer)", t.name)
	if len(a.tables)%2 == 1 {
		a.sql("ALTER TABLE %s REPLICA IDENTITY FULL", t.name)
	}
	a.tables = append(a.tables, t)
	a.insert(t)
}

func (a *application) step() {
	t := a.tables[a.random.IntN(len(a.tables))]
	if a.random.IntN(8) == 0 {
		a.migrate(t)
	}
	a.insert(t) // only an event tells of a migration

	column := pick(a.random, t.columns)
	a.sql("UPDATE %s SET %s = %s WHERE id %% 5 = %d", t.name, column, values[t.columns[column]], a.random.IntN(5))
	a.sql("DELETE FROM %s WHERE id = %d", t.name, a.random.IntN(keys))
	a.sql("UPDATE %[1]s SET id = %[2]d WHERE id = (SELECT min(id) FROM %[1]s WHERE id >= %[3]d) "+
		"AND NOT EXISTS (SELECT FROM %[1]s WHERE id = %[2]d)", t.name, a.random.IntN(keys), a.random.IntN(keys))
}

func (a *application) insert(t *sourceTable) {
	a.sql("INSERT INTO %s (id, body) VALUES (%d, %s) ON CONFLICT (id) DO UPDATE SET body = excluded.body",
		t.name, a.random.IntN(keys), largeText)
}

// migrate makes one of the changes that the sink follows without a person.
func (a *application) migrate(t *sourceTable) {
	column := pick(a.random, t.columns)
	var kind string
	switch n := a.random.IntN(10); {
	case n < 4 && wider[t.columns[column]] != "":
		kind = "wider type"
		t.columns[column] = wider[t.columns[column]]
		a.sql("ALTER TABLE %s ALTER %s TYPE %s", t.name, column, t.columns[column])
	case n < 6:
		kind = "column with a default"
		column = a.newName("c")
		t.columns[column] = pick(a.random, defaults)
		a.sql("ALTER TABLE %s ADD %s %s DEFAULT %s", t.name, column, t.columns[column], defaults[t.columns[column]])
	case n == 6:
		kind = "truncation"
		a.sql("TRUNCATE %s", t.name)
	case n == 7 && len(a.tables) < maxTables:
		kind = "table"
		a.createTable()
	default:
		kind = "column"
		column = a.newName("c")
		t.columns[column] = pick(a.random, values)
		a.sql("ALTER TABLE %s ADD %s %s", t.name, column, t.columns[column])
	}
	if a.migrations == nil {
		a.migrations = map[string]int{}
	}
	a.migrations[kind]++
}

// awaitEquality waits until each table of the database has the same rows in the lake. The database must be at rest.
func awaitEquality(t *testing.T, source *database, lake string, servers ...*server) {
	const patience = 150 // comparisons
	failures := 0
	for name := range strings.FieldsSeq(source.sql("SELECT tablename FROM pg_tables WHERE schemaname = 'public'")) {
		if name == "debezium_signal" {
			continue
		}
		rows := source.sql("SELECT row_to_json(t) FROM %s t", name)
		columns := strings.Fields(source.sql(
			"SELECT column_name FROM information_schema.columns WHERE table_name = '%s'", name))
		want := canonicalRows(rows)
		folder := filepath.Join(lake, name)
		if _, err := os.Stat(folder); err != nil && len(want) == 0 {
			continue // a table that has never had a row has no topic
		}
		for {
			err := compare(t, folder, columns, want)
			if err == nil {
				break
			}
			if failures++; failures == patience {
				t.Fatalf("%s: %v", name, err)
			}
			for _, s := range servers {
				s.expectAlive()
			}
			time.Sleep(2 * time.Second)
		}
	}
}

// compare returns the first difference between a table and the rows that it should have.
func compare(t *testing.T, folder string, columns, want []string) error {
	store, err := logstore.OpenLocal(folder)
	if err != nil {
		return err
	}
	defer store.Close()
	table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
	if err != nil {
		return err
	}
	defer table.Close()
	var text bytes.Buffer
	if err := records.WriteJSON(&text, table.Scan(t.Context(), deltaskip.Query{Columns: columns})); err != nil {
		return err
	}
	got := canonicalRows(text.String())
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("the table has\n%s\nand the database\n%s", got[i], want[i])
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("the table has %d rows, and the database %d", len(got), len(want))
	}
	return nil
}

// canonicalRows returns JSON lines sorted, and with one spelling for each value. NULLs are left out.
func canonicalRows(lines string) (rows []string) {
	decoder := json.NewDecoder(strings.NewReader(lines))
	decoder.UseNumber()
	for decoder.More() {
		var row map[string]any
		check(decoder.Decode(&row))
		maps.DeleteFunc(row, func(_ string, value any) bool { return value == nil })
		for name, value := range row {
			row[name] = canonicalValue(value)
		}
		rows = append(rows, fmt.Sprint(row))
	}
	slices.Sort(rows)
	return rows
}

func canonicalValue(value any) any {
	if number, ok := value.(json.Number); ok {
		exact, _ := new(big.Rat).SetString(number.String())
		return exact.RatString()
	}
	if text, ok := value.(string); ok && strings.Contains(text, ":") {
		for _, layout := range []string{time.RFC3339Nano, "2006-01-02T15:04:05", time.DateTime} {
			if at, err := time.Parse(layout, text); err == nil {
				return at.UTC().String()
			}
		}
	}
	return value
}
