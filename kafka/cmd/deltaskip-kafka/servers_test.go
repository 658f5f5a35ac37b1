//go:build linux

package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A server is a program that can be killed and started again. It ends with the test.
type server struct {
	t    *testing.T
	args []string
	env  []string
	user *syscall.Credential // nil for the test's own
	log  string

	cmd  *exec.Cmd
	done chan struct{}
}

func newServer(t *testing.T, name string, args ...string) *server {
	s := &server{t: t, args: args, log: filepath.Join(t.ArtifactDir(), name+".log")}
	t.Cleanup(func() {
		s.end(syscall.SIGKILL)
		if t.Failed() {
			text, _ := os.ReadFile(s.log)
			t.Logf("the end of the log of %s:\n%s", name, text[max(len(text)-4000, 0):])
		}
	})
	return s
}

func (s *server) start() {
	log := must(os.OpenFile(s.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666))
	defer log.Close()
	cmd := exec.Command(s.args[0], s.args[1:]...)
	cmd.Dir = "/"
	cmd.Env = append(os.Environ(), s.env...)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.user}
	check(cmd.Start())
	done := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(done)
	}()
	s.cmd = cmd
	s.done = done
}

func (s *server) end(signal os.Signal) {
	if s.cmd != nil {
		_ = s.cmd.Process.Signal(signal)
		<-s.done
	}
}

func (s *server) expectAlive() {
	select {
	case <-s.done:
		s.t.Fatalf("%s has ended: %s", filepath.Base(s.log), s.cmd.ProcessState)
	default:
	}
}

// await waits until the server passes a check.
func (s *server) await(answers func() error) {
	for polls := 0; answers() != nil; polls++ {
		if polls == 1500 {
			s.t.Fatalf("%s doesn't answer: %v", filepath.Base(s.log), answers())
		}
		s.expectAlive()
		time.Sleep(200 * time.Millisecond)
	}
}

func (s *server) hasLogged(pattern string) bool {
	return regexp.MustCompile(pattern).Match(must(os.ReadFile(s.log)))
}

func (s *server) awaitLog(pattern string) {
	s.await(func() error {
		if !s.hasLogged(pattern) {
			return fmt.Errorf("no line has %q", pattern)
		}
		return nil
	})
}

// freePorts returns different ports of the loopback interface.
func freePorts(n int) (ports []string) {
	for range n {
		listener := must(net.Listen("tcp", "127.0.0.1:0"))
		defer listener.Close()
		ports = append(ports, fmt.Sprint(listener.Addr().(*net.TCPAddr).Port))
	}
	return ports
}

// A database is PostgreSQL, as Debian and Ubuntu install it.
type database struct {
	t    *testing.T
	bin  string
	port string
}

func startDatabase(t *testing.T, port string) *database {
	versions := must(filepath.Glob("/usr/lib/postgresql/*/bin/initdb"))
	if len(versions) == 0 {
		t.Fatal("PostgreSQL is not in /usr/lib/postgresql")
	}
	d := &database{t: t, bin: filepath.Dir(versions[len(versions)-1]), port: port}
	dir := must(os.MkdirTemp("", "postgres")) // another user can't enter the folders of t.TempDir
	t.Cleanup(func() { os.RemoveAll(dir) })
	var user *syscall.Credential
	if os.Getuid() == 0 { // PostgreSQL refuses to run as root
		const nobody = 65534
		user = &syscall.Credential{Uid: nobody, Gid: nobody}
		check(os.Chown(dir, nobody, nobody))
	}

	initdb := newServer(t, "initdb", d.bin+"/initdb", "--no-sync", "--auth=trust", "--username=postgres",
		"--encoding=UTF8", "--locale=C", dir)
	initdb.user = user
	initdb.start()
	<-initdb.done
	postgres := newServer(t, "postgres", d.bin+"/postgres", "-D", dir, "--listen_addresses=127.0.0.1", "--port="+port,
		"--unix_socket_directories=", "--wal_level=logical", "--fsync=off", "--timezone=UTC")
	postgres.user = user
	postgres.start()
	t.Cleanup(func() { postgres.end(syscall.SIGQUIT) }) // unlike a kill, this ends its children
	postgres.await(func() error { return d.client("pg_isready").Run() })
	return d
}

// client returns one of PostgreSQL's programs, connected to the database.
func (d *database) client(program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(d.t.Context(), filepath.Join(d.bin, program), args...)
	cmd.Env = []string{"PGHOST=127.0.0.1", "PGPORT=" + d.port, "PGUSER=postgres", "PGDATABASE=postgres"}
	return cmd
}

func (d *database) run(program string, args ...string) string {
	return outputOf(d.t, d.client(program, args...))
}

func outputOf(t *testing.T, cmd *exec.Cmd) string {
	var errors strings.Builder
	cmd.Stderr = &errors
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v: %s", cmd, err, &errors)
	}
	return string(out)
}

// sql runs statements in one transaction, and returns a line for each row.
func (d *database) sql(format string, args ...any) string {
	return d.run("psql", "--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "-c", fmt.Sprintf(format, args...))
}

// A mysql is a server of MySQL from the folder .mysql, with the database shop.
type mysql struct {
	t    *testing.T
	bin  string
	port string
}

// startMySQL starts a server. gtids is ON or OFF.
func startMySQL(t *testing.T, port, gtids string) *mysql {
	m := &mysql{t: t, bin: must(filepath.Abs("../../.mysql/bin")), port: port}
	args := []string{
		m.bin + "/mysqld", "--no-defaults", fmt.Sprint("--user=", os.Getuid()), "--datadir=" + t.TempDir(),
		"--performance-schema=OFF", "--innodb-buffer-pool-size=64M", "--innodb-redo-log-capacity=32M",
		"--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=OFF", "--sync-binlog=0",
	}
	initialize := newServer(t, "initialize", append(args, "--initialize-insecure")...)
	initialize.start()
	<-initialize.done
	server := newServer(t, "mysql", append(args, "--bind-address=127.0.0.1", "--port="+port, "--socket=",
		"--mysqlx=OFF", "--gtid-mode="+gtids, "--enforce-gtid-consistency="+gtids, "--default-time-zone=+00:00")...)
	server.start()
	server.await(func() error { return m.client("CREATE DATABASE IF NOT EXISTS shop").Run() })
	return m
}

func (m *mysql) client(statements string) *exec.Cmd {
	return exec.CommandContext(m.t.Context(), m.bin+"/mysql", "--no-defaults", "--host=127.0.0.1", "--port="+m.port,
		"--user=root", "--ssl-mode=DISABLED", "--batch", "--raw", "--skip-column-names", "--execute", statements)
}

// sql runs statements, and returns a line for each row.
func (m *mysql) sql(format string, args ...any) string {
	return outputOf(m.t, m.client("USE shop; "+fmt.Sprintf(format, args...)))
}

// startBroker starts Apache Kafka, and returns its address.
func startBroker(t *testing.T, port, controllerPort string) string {
	broker := newServer(t, "broker", must(filepath.Abs("../../broker.sh")), t.TempDir(), port, controllerPort)
	broker.start()
	address := "127.0.0.1:" + port
	broker.await(func() error {
		connection, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return connection.Close()
	})
	return address
}

const workerSettings = `
bootstrap.servers=%s
listeners=http://127.0.0.1:%s
rest.advertised.host.name=127.0.0.1
offset.storage.file.filename=%s/offsets
offset.flush.interval.ms=10000
plugin.discovery=service_load
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
value.converter.replace.null.with.default=false
`

// The tables of pgbench get three partitions. The others get one, so that TRUNCATE has a known place in their order.
const postgresSettings = `
name=shop
connector.class=io.debezium.connector.postgresql.PostgresConnector
plugin.name=pgoutput
database.hostname=127.0.0.1
database.port=%s
database.user=postgres
database.password=unused
database.dbname=postgres
topic.prefix=shop
skipped.operations=none
signal.data.collection=public.debezium_signal
topic.creation.default.replication.factor=1
topic.creation.default.partitions=1
topic.creation.groups=wide
topic.creation.wide.include=.*pgbench.*
topic.creation.wide.partitions=3
`

const mysqlSettings = `
name=shop
connector.class=io.debezium.connector.mysql.MySqlConnector
database.hostname=127.0.0.1
database.port=%s
database.user=root
database.password=
database.server.id=99
database.include.list=shop
table.exclude.list=shop.shadow.*
schema.history.internal.kafka.bootstrap.servers=%s
schema.history.internal.kafka.topic=history
topic.prefix=shop
skipped.operations=none
signal.data.collection=shop.debezium_signal
topic.creation.default.replication.factor=1
topic.creation.default.partitions=1
topic.creation.groups=wide
topic.creation.wide.include=.*wide.*
topic.creation.wide.partitions=3
`

// These statements are those of the manual. The second one takes an id, and a pattern for the tables.
const (
	createSignals = "CREATE TABLE debezium_signal " +
		"(id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, data varchar(2048))"
	askForSnapshot = "INSERT INTO debezium_signal VALUES " +
		`('%v', 'execute-snapshot', '{"type": "blocking", "data-collections": ["%s"]}')`
)

// startConnect starts Kafka Connect with Debezium. settings are those of the connector.
func startConnect(t *testing.T, port, broker, settings string) *server {
	dir := t.TempDir()
	worker := filepath.Join(dir, "worker.properties")
	connector := filepath.Join(dir, "connector.properties")
	check(os.WriteFile(worker, fmt.Appendf(nil, workerSettings, broker, port, dir), 0o666))
	check(os.WriteFile(connector, []byte(settings), 0o666))
	connect := newServer(t, "connect", "java", "-Xmx768m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-Djava.net.preferIPv4Stack=true", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"-cp", must(filepath.Abs("../../.connect"))+"/*",
		"org.apache.kafka.connect.cli.ConnectStandalone", worker, connector)
	connect.start()
	return connect
}
