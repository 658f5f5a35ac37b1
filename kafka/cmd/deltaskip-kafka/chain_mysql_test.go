//go:build linux

package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestChainOfMySQL is like TestChain, with and without GTIDs. Some migrations change rows without events. After each
// round, exactly the tables that differ from the database have drift. Then a snapshot repairs them.
func TestChainOfMySQL(t *testing.T) {
	duration, random := chainSettings(t)
	for _, gtids := range []string{"OFF", "ON"} {
		t.Run("GTIDs="+gtids, func(t *testing.T) {
			ports := freePorts(5)
			s := &shop{mysql: startMySQL(t, ports[0], gtids), random: random, migrations: map[string]int{}}
			s.createTables()
			broker := startBroker(t, ports[1], ports[2])
			connect := startConnect(t, ports[3], broker, fmt.Sprintf(mysqlSettings, s.port, broker))
			s.lake = t.TempDir()
			s.metrics = &sink{address: "127.0.0.1:" + ports[4]}
			mirror := startMirror(t, broker, s.lake, `--topic=shop\.shop\.t_.*`, "--listen", s.metrics.address)
			s.awaitVerdicts(mirror)

			const rounds = 2
			for round := range rounds {
				kills := disturb(duration/rounds, 500*time.Millisecond, random, mirror, connect, s.step)
				for _, table := range s.tables {
					s.sql("UPDATE %s SET n = n + 1 WHERE id = %d", table.name, witness)
				}
				t.Logf("kills: %v; drift: %v", kills, s.awaitVerdicts(mirror))

				s.sql(askForSnapshot, round, "shop.t_.*")
				for _, table := range s.tables {
					table.differs = false
				}
				s.awaitVerdicts(mirror)
				s.awaitStreaming(mirror)
			}
			if mirror.hasLogged("level=ERROR|" + driftWarning + ".*t_open") {
				t.Error("a table has stopped, or has had drift without a reason")
			}
			t.Logf("migrations: %v", s.migrations)
		})
	}
}

// A shop changes the rows and the columns of its tables at random.
type shop struct {
	*mysql
	random     *rand.Rand
	tables     []*shopTable
	migrations map[string]int // by kind
	lake       string
	metrics    *sink
}

type shopTable struct {
	sourceTable
	differs bool // the source has changed rows without events
}

// Random statements leave the rows from this id on alone. So after a change without events, the first of them can
// prove the drift, and the second one stays wrong.
const witness = 1000

// mysqlValues is like values.
var mysqlValues = map[string]string{
	"integer":       "floor(rand() * 1e9)",
	"bigint":        "floor(rand() * 9e15)",
	"numeric(8,2)":  "round(rand() * 1e5, 2)",
	"numeric(20,4)": "round(rand() * 1e10, 4)",
	"varchar(9)":    "nullif(left(md5(rand()), 1), 'a')",
	"enum('a','b')": "if(rand() < 0.5, 'a', 'b')",
	"date":          "date '2020-01-01' + interval rand() * 3000 day",
	"datetime(6)":   "now(6)",
	"timestamp(3)":  "now(3)",
}

var mysqlDefaults = map[string]string{"integer": "7", "varchar(9)": "'none'", "numeric(8,2)": "1.50"}

// respelledColumns have values that a snapshot and the log may spell differently. Only the sink compares them.
const respelledColumns = "f float DEFAULT (rand()), j json DEFAULT (json_object('b', rand(), 'aa', json_array(1))), " +
	"b binary(3) DEFAULT 'a', bits bit(12) DEFAULT 5, s set('x','y') DEFAULT 'y,x', tm time(3) DEFAULT '-1:02:03.4'"

// createTables makes tables that hide some changes, and others that are open about all. Wide ones get partitions.
func (s *shop) createTables() {
	s.sql(createSignals)
	for _, name := range []string{"t_open", "t_open_wide", "t_hiding", "t_hiding_wide"} {
		t := &shopTable{name: name, columns: map[string]string{"n": "integer"}}
		s.tables = append(s.tables, t)
		s.sql("CREATE TABLE %s (id integer PRIMARY KEY, n integer DEFAULT 0, %s)", name, respelledColumns)
		s.addWitnesses(t)
	}
}

func (s *shop) addWitnesses(t *shopTable) {
	s.sql("INSERT INTO %s (id) VALUES (%d), (%[2]d + 1)", t.name, witness)
}

func (s *shop) step() {
	t := s.tables[s.random.IntN(len(s.tables))]
	if s.random.IntN(10) == 0 {
		// The migration waits for this transaction, whose second statement then has a later time than it has.
		// Both statements write the same row, so that there is no deadlock.
		id := s.random.IntN(keys)
		slow := s.client(fmt.Sprintf("USE shop; BEGIN; REPLACE INTO %s (id) VALUES (%d); DO sleep(1.5); "+
			"UPDATE %[1]s SET n = n + 1 WHERE id = %[2]d; COMMIT", t.name, id))
		slow.Stderr = s.t.Output()
		check(slow.Start())
		time.Sleep(200 * time.Millisecond)
		s.migrations[s.migrate(t)]++
		check(slow.Wait())
	}
	column := pick(s.random, t.columns)
	s.sql("%s", strings.Join([]string{
		fmt.Sprintf("REPLACE INTO %s (id) VALUES (%d), (%d)", t.name, s.random.IntN(keys), s.random.IntN(keys)),
		fmt.Sprintf("UPDATE %s SET %s = %s WHERE id %% 5 = %d AND id < %d",
			t.name, column, mysqlValues[t.columns[column]], s.random.IntN(5), witness),
		fmt.Sprintf("DELETE FROM %s WHERE id = %d", t.name, s.random.IntN(keys)),
		fmt.Sprintf("UPDATE IGNORE %s SET id = %d WHERE id BETWEEN %d AND %d ORDER BY id LIMIT 1",
			t.name, s.random.IntN(keys), s.random.IntN(keys), keys),
	}, ";"))
}

// migrate makes a change at which the sink doesn't stop, and returns its kind.
func (s *shop) migrate(t *shopTable) string {
	column := pick(s.random, t.columns)
	added := fmt.Sprint("c", len(t.columns))
	switch n := s.random.IntN(10); {
	case n < 2:
		s.sql("TRUNCATE %s", t.name)
		s.addWitnesses(t)
		t.differs = false
		return "truncation"
	case n < 6 && strings.Contains(t.name, "hiding"):
		t.differs = true
		return s.changeWithoutEvents(t, added)
	case n < 7 && wider[t.columns[column]] != "":
		t.columns[column] = wider[t.columns[column]]
		s.sql("ALTER TABLE %s MODIFY %s %s DEFAULT 0", t.name, column, t.columns[column])
		return "wider type"
	case n%2 == 0:
		kind := pick(s.random, mysqlDefaults)
		t.columns[added] = kind
		s.sql("ALTER TABLE %s ADD %s %s DEFAULT %s", t.name, added, kind, mysqlDefaults[kind])
		return "column with a default"
	}
	t.columns[added] = pick(s.random, mysqlValues)
	s.sql("ALTER TABLE %s ADD %s %s AFTER %s", t.name, added, t.columns[added], column)
	return "column"
}

func (s *shop) changeWithoutEvents(t *shopTable, added string) string {
	switch s.random.IntN(3) {
	case 0:
		s.sql("SET sql_log_bin = 0; UPDATE %s SET n = n + 1", t.name)
		return "update outside the log"
	case 1:
		s.sql("CREATE TABLE shadow LIKE %s; INSERT INTO shadow SELECT * FROM %[1]s; UPDATE shadow SET n = n + 1; "+
			"RENAME TABLE %[1]s TO shadow_old, shadow TO %[1]s; DROP TABLE shadow_old", t.name)
		return "swapped table"
	}
	unknown := map[string]string{"varchar(9)": "'it''s'", "timestamp(3)": "now(3)"}
	kind := pick(s.random, unknown)
	t.columns[added] = kind
	s.sql("ALTER TABLE %s ADD %s %s DEFAULT %s", t.name, added, kind, unknown[kind])
	return "unknown default"
}

// awaitStreaming waits until a snapshot has ended. Debezium allows no migrations before that.
func (s *shop) awaitStreaming(mirror *server) {
	const rounds = 2 // the first change may be part of the snapshot
	for range rounds {
		s.sql("UPDATE %s SET n = n + 1", s.tables[0].name)
		s.awaitVerdicts(mirror)
	}
}

// awaitVerdicts waits until each table either equals the database, or differs and has drift. It returns the latter.
func (s *shop) awaitVerdicts(mirror *server) (drifted []string) {
	for _, t := range s.tables {
		columns := append(slices.Collect(maps.Keys(t.columns)), "id")
		var members []string
		for _, name := range columns {
			members = append(members, fmt.Sprintf("'%s', %[1]s", name))
		}
		want := canonicalRows(s.sql("SELECT json_object(%s) FROM %s", strings.Join(members, ", "), t.name))

		const patience = 120 // comparisons
		for tries := 0; ; tries++ {
			err := compare(s.t, filepath.Join(s.lake, t.name), columns, want)
			hasDrift := s.metrics.metric(`deltaskip_kafka_drift{topic="shop.shop.`+t.name+`"}`) == 1
			if hasDrift == t.differs && (err != nil) == t.differs {
				break
			}
			if tries == patience {
				s.t.Fatalf("%s should differ: %t, has drift: %t, difference: %v", t.name, t.differs, hasDrift, err)
			}
			mirror.expectAlive()
			time.Sleep(2 * time.Second)
		}
		if t.differs {
			drifted = append(drifted, t.name)
		}
	}
	return drifted
}
