//go:build unix

package kafka_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka/internal/command"
	"github.com/deltaskip/deltaskip/kafka/internal/feed"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// instanceVariable makes the test binary run the command. Its value seeds the faults of the store.
const instanceVariable = "DELTASKIP_TEST_INSTANCE"

func init() {
	if os.Getenv(instanceVariable) != "" {
		os.Exit(runInstance())
	}
}

// runInstance runs the command, in which the URL faulty://PATH is a folder that fails now and then.
func runInstance() int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	random := rand.New(rand.NewPCG(must(strconv.ParseUint(os.Getenv(instanceVariable), 10, 64)), 0))
	unknown, began := fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, errStore), time.Now()
	var mu sync.Mutex
	var outage time.Time
	plan := func(c storetest.Call) storetest.Fault {
		mu.Lock()
		defer mu.Unlock()
		n, delay := random.IntN(1000), time.Duration(random.IntN(1500))*time.Millisecond
		writes := c.Op == storetest.PutIfAbsent || c.Op == storetest.Put
		switch {
		case time.Since(began) < 300*time.Millisecond: // most instances get past their start
		case time.Now().Before(outage): // reads fail only then, because object stores repeat a read that fails
			return storetest.Fail(errStore)
		case writes && n < 5:
			outage = time.Now().Add(delay / 2)
			return storetest.Fail(errStore)
		case writes && n < 20:
			return storetest.LoseAnswer(unknown)
		case writes && n < 30:
			return storetest.Fail(unknown)
		case isCommit(c) && n < 45: // arrives late, while the sink can't find out
			outage = time.Now().Add(delay / 2)
			return func(_ context.Context, do func() error) error {
				time.AfterFunc(delay, func() { _ = do() })
				return unknown
			}
		case writes && n < 60:
			return func(_ context.Context, do func() error) error { time.Sleep(delay / 4); return do() }
		}
		return nil
	}
	logged := func(c storetest.Call) storetest.Fault {
		fault := plan(c)
		if fault != nil {
			fmt.Fprintln(os.Stderr, "injected a fault:", c.Name)
		}
		return fault
	}
	open := func(_ context.Context, url string) (command.Store, error) {
		local, err := logstore.CreateLocal(strings.TrimPrefix(url, "faulty://"))
		return faultyFolder{storetest.Faulty(local, logged), local}, err
	}
	return command.Command{Open: open, Getenv: os.Getenv, Stdout: os.Stdout, Stderr: os.Stderr}.Run(ctx, os.Args[1:])
}

type faultyFolder struct {
	deltaskip.Store
	local *logstore.Local
}

func (f faultyFolder) Close() error { return f.local.Close() }

// A process is a program that can be killed and started again.
type process struct {
	args []string
	log  *os.File
	cmd  *exec.Cmd
	done chan struct{}
}

func newProcess(t *testing.T, log string, args ...string) *process {
	p := &process{args: args, log: must(os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666))}
	t.Cleanup(func() { p.end(syscall.SIGKILL); p.log.Close() })
	return p
}

func (p *process) start(env ...string) {
	cmd, done := exec.Command(p.args[0], p.args[1:]...), make(chan struct{})
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), p.log, p.log
	check(cmd.Start())
	p.cmd, p.done = cmd, done
	go func() { _ = cmd.Wait(); close(done) }()
}

func (p *process) end(signal os.Signal) {
	if p.cmd != nil {
		_ = p.cmd.Process.Signal(signal)
		<-p.done
	}
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

func freePorts() (ports [2]string) {
	for i := range ports {
		listener := must(net.Listen("tcp", "127.0.0.1:0"))
		defer listener.Close()
		_, ports[i], _ = net.SplitHostPort(listener.Addr().String())
	}
	return ports
}

// TestStorm runs the command against Apache Kafka. Three instances upsert a change feed into one table, and three
// append it to another, where a repeated message would show. Instances are killed, stopped, and frozen until they have
// lost their partitions. Some are rivals of all others. Their stores fail, and the broker is restarted. Invariants 1
// and 2.
//
// DELTASKIP_STORM sets the duration (10s), and DELTASKIP_STORM_SEED the seed.
func TestStorm(t *testing.T) {
	if _, err := os.Stat(".broker"); err != nil || testing.Short() {
		t.Skip("NOT TESTED: Apache Kafka itself. Run broker.sh, and the test without -short.")
	}
	duration, seed := 10*time.Second, uint64(1)
	if text := os.Getenv("DELTASKIP_STORM"); text != "" {
		duration = must(time.ParseDuration(text))
	}
	if text := os.Getenv("DELTASKIP_STORM_SEED"); text != "" {
		seed = must(strconv.ParseUint(text, 10, 64))
	}
	random, dir, ports, ctx := rand.New(rand.NewPCG(seed, 1)), t.ArtifactDir(), freePorts(), t.Context()
	address, log := "127.0.0.1:"+ports[0], filepath.Join(dir, "sinks.log")
	broker := newProcess(t, filepath.Join(dir, "broker.log"), "./broker.sh", dir+"/broker", ports[0], ports[1])
	broker.start()
	producer := must(kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic(topic),
		kgo.UnknownTopicRetries(-1),
		kgo.MaxBufferedRecords(1<<20), kgo.MetadataMinAge(time.Second), kgo.RetryTimeout(time.Second)))
	defer producer.Close()
	admin := kadm.NewClient(producer)
	eventually(t, "the broker answers", func() bool {
		if broker.ended() {
			t.Fatalf("the broker has ended:\n%s", must(os.ReadFile(broker.log.Name())))
		}
		_, _ = admin.CreateTopic(ctx, 6, 1, nil, topic)
		ends, err := admin.ListEndOffsets(ctx, topic)
		return err == nil && ends.Error() == nil && len(ends[topic]) == 6
	})

	var instances []*process
	start := func(p *process) {
		env := []string{fmt.Sprint(instanceVariable, "=", random.Uint64())}
		if random.IntN(6) == 0 { // alone in a group, it believes that it owns all partitions
			env = append(env, fmt.Sprint("DELTASKIP_KAFKA_GROUP=rival", random.Uint64()))
		}
		p.start(env...)
	}
	for i := range 6 {
		name, more := "upserts", "--key=id"
		if i >= 3 {
			name, more = "appends", "--kafka-columns"
		}
		instances = append(instances, newProcess(t, log, must(os.Executable()), "--brokers", address, "--topic", topic,
			"--format=debezium", more, "--table", "faulty://"+dir+"/"+name, "--dead-letters",
			"faulty://"+dir+"/"+name+"-dead", "--app-id=app", "--interval=300ms", "--session-timeout=2s"))
		start(instances[i])
	}
	// An instance ends if it starts while the broker or the store is down. A supervisor would start it again.
	restarts := 0
	supervise := func() {
		for _, p := range instances {
			if p.ended() {
				start(p)
				restarts++
			}
		}
	}

	orders, counts := feed.New(seed, 5000), map[string]int{}
	var mu sync.Mutex
	var appended, dead []string
	send := func(m *kgo.Record, list *[]string) {
		producer.Produce(ctx, m, func(m *kgo.Record, err error) {
			mu.Lock()
			defer mu.Unlock()
			if counts["messages"]++; err != nil {
				t.Errorf("producing: %v", err)
			} else if m.Value != nil {
				*list = append(*list, fmt.Sprint(m.Partition, "|", m.Offset))
			}
		})
	}
	count := func(what string) { mu.Lock(); counts[what]++; mu.Unlock() }
	const step = 100 * time.Millisecond
	thaw, steps := map[*process]int{}, int(duration/step)
	for i := range steps {
		time.Sleep(step)
		for range 30 {
			for _, m := range orders.Next() {
				send(m, &appended)
			}
		}
		if random.IntN(4) == 0 {
			send(&kgo.Record{Key: fmt.Append(nil, i), Value: []byte("garbage")}, &dead)
		}
		switch p, n := instances[random.IntN(len(instances))], random.IntN(100); {
		case thaw[p] > 0:
		case n < 5:
			p.end(syscall.SIGKILL)
			count("kills")
		case n < 6:
			_ = p.cmd.Process.Signal(syscall.SIGTERM)
			count("stops")
		case n < 8:
			_ = p.cmd.Process.Signal(syscall.SIGSTOP)
			thaw[p] = i + 30 + random.IntN(30)
			count("freezes")
		}
		for p, at := range thaw {
			if i >= min(at, steps-1) {
				_ = p.cmd.Process.Signal(syscall.SIGCONT)
				delete(thaw, p)
			}
		}
		if i == steps/2 {
			broker.end(syscall.SIGKILL)
			broker.start()
			count("broker restarts")
		}
		if i%5 == 0 {
			supervise()
		}
	}
	check(producer.Flush(ctx))

	folder := func(name string) deltaskip.Store {
		store := must(logstore.CreateLocal(filepath.Join(dir, name)))
		t.Cleanup(func() { store.Close() })
		return store
	}
	upserts, appends := folder("upserts"), folder("appends")
	letters := []deltaskip.Store{folder("upserts-dead"), folder("appends-dead")}
	eventually(t, "the tables have all messages", func() bool {
		time.Sleep(200 * time.Millisecond)
		supervise()
		ends, err := admin.ListEndOffsets(ctx, topic)
		return err == nil && ends.Error() == nil && hasOffsets(upserts, "app", ends[topic]) &&
			hasOffsets(appends, "app", ends[topic]) &&
			len(lettersOf(t, letters[0])) >= len(dead) && len(lettersOf(t, letters[1])) >= len(dead)
	})
	for _, p := range append(instances, broker) {
		p.end(syscall.SIGKILL)
	}
	text := string(must(os.ReadFile(log)))
	for line := range strings.SplitSeq(text, "\n") {
		atStart := slices.ContainsFunc([]string{errStore.Error(), "asking the brokers"}, func(s string) bool {
			return strings.Contains(line, s)
		})
		if strings.Contains(line, "level=ERROR") && !atStart || strings.HasPrefix(line, "panic") {
			t.Errorf("an instance ended: %s", line)
		}
	}
	t.Logf("%v; %d restarts, %d faults of the stores", counts, restarts, strings.Count(text, "injected a fault"))
	t.Logf("%d conflicts and %d failures in the log; %d orders, %d dead letters; versions %d and %d",
		strings.Count(text, "another writer was first"), strings.Count(text, "failed: retrying"),
		len(orders.Orders), len(dead), open(t, upserts).Head().Version, open(t, appends).Head().Version)

	places := func(store deltaskip.Store, names ...string) (lines []string) {
		for _, row := range rowsOf(t, store, names...) {
			var values map[string]int64
			check(json.Unmarshal([]byte(row), &values))
			lines = append(lines, fmt.Sprint(values[names[0]], "|", values[names[1]]))
		}
		return lines
	}
	want := [][]string{orderLines(orders.Orders), appended, dead, dead}
	expect(t, ordersOf(t, upserts), want[0]...)
	expect(t, places(appends, "kafka_partition", "kafka_offset"), appended...)
	for _, store := range letters {
		expect(t, places(store, "partition", "offset"), dead...)
	}
	readWithOthers(t, dir, want)
}

// readWithOthers compares the four tables of TestStorm with the model, as delta-rs and Spark read them.
func readWithOthers(t *testing.T, dir string, want [][]string) {
	const orderSQL = "concat_ws('|', id, status, CAST(amount * 100 AS bigint), %s, note)"
	for _, reader := range []struct{ name, python, jars, millis, letter, setup string }{
		{"delta-rs", os.Getenv("DELTASKIP_PYTHON"), "", "CAST(updated AS bigint) / 1000", `"partition", "offset"`,
			"Set DELTASKIP_PYTHON"},
		{"Spark", "../spark/.venv/bin/python", "../spark/.jars", "unix_millis(updated)", "`partition`, `offset`",
			"Run spark/setup.sh"},
	} {
		if _, err := exec.LookPath(reader.python); err != nil {
			t.Logf("NOT TESTED: whether %s reads the tables. %s.", reader.name, reader.setup)
			continue
		}
		letter := "concat_ws('|', " + reader.letter + ")"
		cmd := exec.Command(reader.python, "-B", "testdata/read.py", reader.jars,
			dir+"/upserts", fmt.Sprintf(orderSQL, reader.millis),
			dir+"/appends", "concat_ws('|', kafka_partition, kafka_offset)",
			dir+"/upserts-dead", letter, dir+"/appends-dead", letter)
		var stderr bytes.Buffer
		cmd.Env, cmd.Stderr = append(os.Environ(), "SPARK_LOCAL_IP=127.0.0.1"), &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v: %s", reader.name, err, &stderr)
		}
		lines := json.NewDecoder(bytes.NewReader(out))
		for _, rows := range want {
			var got []string
			check(lines.Decode(&got))
			expect(t, got, rows...)
		}
		t.Logf("%s has read %d, %d, %d and %d rows", reader.name,
			len(want[0]), len(want[1]), len(want[2]), len(want[3]))
	}
}
