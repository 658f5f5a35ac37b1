//go:build linux

package main

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// programVariable makes the test binary run the program, so that the sink is a process of its own.
const programVariable = "DELTASKIP_TEST_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(programVariable) != "" {
		main()
	}
	m.Run()
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// A rig is an embedded broker, and a place for tables. DELTASKIP_BENCH_STORE may name one, with NAME for the table.
type rig struct {
	b        *testing.B
	broker   *kfake.Cluster
	producer *kgo.Client
	store    string
	key      string // of the tables; empty for appends
}

func newRig(b *testing.B, partitions int32, topics ...string) *rig {
	broker := must(kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, topics...)))
	b.Cleanup(broker.Close)
	producer := must(kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...)))
	b.Cleanup(producer.Close)
	store := cmp.Or(os.Getenv("DELTASKIP_BENCH_STORE"), "file://"+b.TempDir()+"/NAME")
	return &rig{b: b, broker: broker, producer: producer, store: store, key: "id"}
}

func (r *rig) urlOf(table string) string { return strings.Replace(r.store, "NAME", table, 1) }

func (r *rig) send(topic string, m *kgo.Record) {
	m.Topic = topic
	r.producer.Produce(r.b.Context(), m, func(_ *kgo.Record, err error) { check(err) })
}

func (r *rig) flush() { check(r.producer.Flush(r.b.Context())) }

// A sink is the running program.
type sink struct {
	b       *testing.B
	cmd     *exec.Cmd
	address string
	log     string
}

// start starts the program for Debezium's events.
func (r *rig) start(args ...string) *sink {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	s := &sink{b: r.b, address: listener.Addr().String(), log: r.b.TempDir() + "/log"}
	check(listener.Close())
	log := must(os.Create(s.log))
	defer log.Close()
	args = append(args, "--format=debezium", "--key="+r.key)
	args = append(args, "--brokers", r.broker.ListenAddrs()[0], "--listen", s.address)
	s.cmd = exec.Command(must(os.Executable()), args...)
	s.cmd.Env = append(os.Environ(), programVariable+"=1", "AWS_EC2_METADATA_DISABLED=true")
	s.cmd.Stderr = log
	check(s.cmd.Start())
	r.b.Cleanup(func() { _ = s.cmd.Process.Kill() })
	return s
}

func (s *sink) stop() {
	check(s.cmd.Process.Signal(syscall.SIGTERM))
	if err := s.cmd.Wait(); err != nil {
		s.b.Fatalf("%v:\n%s", err, must(os.ReadFile(s.log)))
	}
}

// metric returns the sum of the metrics whose lines have a prefix, or 0 while the program doesn't answer.
func (s *sink) metric(prefix string) float64 {
	answer, err := http.Get("http://" + s.address + "/metrics")
	if err != nil {
		return 0
	}
	defer answer.Body.Close()
	var sum float64
	for line := range strings.Lines(string(must(io.ReadAll(answer.Body)))) {
		if strings.HasPrefix(line, prefix) {
			fields := strings.Fields(line)
			sum += must(strconv.ParseFloat(fields[len(fields)-1], 64))
		}
	}
	return sum
}

func (s *sink) processorSeconds() float64 { return s.metric("process_cpu_seconds_total ") }
func (s *sink) peakMiB() float64          { return s.metric("process_resident_memory_peak_bytes ") / (1 << 20) }

// await waits until the program has committed a number of messages.
func (s *sink) await(messages int) {
	const patience = 5 * time.Minute // without progress
	var done float64
	for moved := time.Now(); done < float64(messages); time.Sleep(250 * time.Millisecond) {
		if now := s.metric("deltaskip_kafka_messages_total{"); now > done {
			done = now
			moved = time.Now()
		}
		log := string(must(os.ReadFile(s.log)))
		if time.Since(moved) > patience || strings.Contains(log, "level=ERROR") {
			s.b.Fatalf("the sink has committed %.0f of %d messages:\n%s", done, messages, log)
		}
	}
}

// newID returns a name that no earlier run has used.
func newID() string { return fmt.Sprint("run", time.Now().UnixNano()) }
