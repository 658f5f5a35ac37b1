package cloud

import (
	"bufio"
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
)

const (
	stormWriter = "DELTASKIP_TEST_STORM" // the table's URL, the number of the process, and whether it pauses
	stormLives  = 1000                   // at most this many processes are started
	stormKeys   = 4                      // each has this many rows in the table's first file
	// Other engines need a quiet moment to commit. Beside them, the processes write for a gust and pause for another.
	gust = 2 * time.Second
)

// A stormRow is a row of the table. The first rows have the value -1. Every write has a value of its own.
type stormRow struct{ id, v int64 }

// stormWrite returns the n-th row that a process writes. Every third one is appended, and the others are upserted.
func stormWrite(process, n int64) (r stormRow, appended bool) {
	v := (process+1)<<20 + n
	if n%3 == 2 {
		return stormRow{v, v}, true
	}
	return stormRow{process*stormKeys + n%stormKeys, v}, false
}

var stormSchema = arrow.NewSchema([]arrow.Field{
	{Name: "id", Type: arrow.PrimitiveTypes.Int64, Nullable: true},
	{Name: "v", Type: arrow.PrimitiveTypes.Int64, Nullable: true},
}, nil)

func stormBatch(rows ...stormRow) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.DefaultAllocator, stormSchema)
	defer b.Release()
	for _, r := range rows {
		b.Field(0).(*array.Int64Builder).Append(r.id)
		b.Field(1).(*array.Int64Builder).Append(r.v)
	}
	return b.NewRecordBatch()
}

// TestStormProcess is the program that TestStormOnMinIO starts and kills. It prints the version of each write.
func TestStormProcess(t *testing.T) {
	var address string
	var process int64
	var pauses bool
	if _, err := fmt.Sscan(os.Getenv(stormWriter), &address, &process, &pauses); err != nil {
		t.Skip("SKIPPED: it is a process that another test starts")
	}
	table := openStorm(t, address)
	for n := int64(0); ; n++ {
		if phase := time.Duration(time.Now().UnixNano()) % (2 * gust); pauses && phase > gust {
			time.Sleep(2*gust - phase)
		}
		var result deltaskip.ChangeResult
		var err error
		if row, appended := stormWrite(process, n); appended {
			result.Committed, err = table.Append(t.Context(), stormBatch(row))
		} else {
			result, err = table.Upsert(t.Context(), stormBatch(row), "id")
		}
		if err != nil {
			t.Fatal(err)
		}
		fmt.Println(result.Committed.Version)
	}
}

func openStorm(t *testing.T, address string) *deltaskip.Table {
	store, err := Open(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	d := deltaskip.Definition{Properties: map[string]string{
		conflict.SharedVersionsProperty: "true", "delta.enableDeletionVectors": "true",
		"delta.enableChangeDataFeed": "true", "delta.autoOptimize.autoCompact": "true",
		"delta.checkpointInterval": "50",
	}}
	table, err := deltaskip.Create(t.Context(), store, stormSchema, d, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

// A storm is a table with shared versions, and what its writers were told.
type storm struct {
	t       *testing.T
	address string
	lives   atomic.Int64

	mu sync.Mutex
	// written has the version of each acknowledged row. It is -1 if the writer doesn't tell the version.
	written  map[stormRow]int64
	inFlight []stormRow // the rows that processes may have been writing when they were killed
}

// Processes that share versions are killed by signal 9, collectors and compactors among them. Every acknowledged write
// must be in the rows and in the change data, once. With DELTASKIP_PYTHON delta-rs, and with -spark also Spark, append
// meanwhile, and must read the same. Spark also streams from the table.
func TestStormOnMinIO(t *testing.T) {
	credentials(t)
	minio := serverNamed(t, "MinIO")
	base, folder := minio.start(t), fmt.Sprintf("tables/%d/t", folders.Add(1))
	s := &storm{t: t, address: minio.table(base, folder) + "&use_path_style=true", written: map[stormRow]int64{}}
	table := openStorm(t, s.address)
	var first []stormRow
	for id := range int64(stormLives * stormKeys) {
		first, s.written[stormRow{id, -1}] = append(first, stormRow{id, -1}), 1
	}
	if _, err := table.Append(t.Context(), stormBatch(first...)); err != nil {
		t.Fatal(err)
	}

	engines := s.startEngines(base, folder)
	var over atomic.Bool
	var killing sync.WaitGroup
	for place := range uint64(6) {
		killing.Go(func() {
			random := rand.New(rand.NewPCG(*seed, place))
			for n := 0; (n < 3 || !over.Load()) && !t.Failed() && s.lives.Load() < stormLives-6; n++ {
				s.runAndKill(random, len(engines) > 0)
			}
		})
	}
	for _, e := range engines {
		<-e.wrote
	}
	over.Store(true)
	killing.Wait()

	if err := table.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	own := readStorm(t, table)
	s.check(own)
	for _, e := range engines {
		s.compare(e, own)
	}
	s.checkSharing(table)
}

// runAndKill starts a process, and kills it at a random time after some writes.
func (s *storm) runAndKill(random *rand.Rand, pauses bool) {
	process := s.lives.Add(1) - 1
	cmd := exec.Command(os.Args[0], "-test.run=^TestStormProcess$")
	cmd.Env = append(os.Environ(), fmt.Sprint(stormWriter, "=", s.address, " ", process, " ", pauses))
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		s.t.Error(err)
		return
	}
	var n, version int64
	for lines, fateful := bufio.NewScanner(out), random.Int64N(12); lines.Scan(); n++ {
		if _, err := fmt.Sscan(lines.Text(), &version); err != nil {
			s.t.Errorf("process %d: %s", process, lines.Text())
		}
		row, _ := stormWrite(process, n)
		if s.acknowledge(row, version); n == fateful {
			time.AfterFunc(time.Duration(random.Int64N(100))*time.Millisecond, func() { cmd.Process.Kill() })
		}
	}
	if _ = cmd.Wait(); cmd.ProcessState.Exited() {
		s.t.Errorf("process %d has ended by itself", process)
	}
	row, _ := stormWrite(process, n)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inFlight = append(s.inFlight, row)
}

func (s *storm) acknowledge(row stormRow, version int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.written[row] = version
}

// A stormView is what a reader sees, as sorted lines for each way of reading:
//
//	rows      ID V
//	changes   ID V VERSION TYPE
type stormView map[string][]string

func readStorm(t *testing.T, table *deltaskip.Table) stormView {
	view, newest := stormView{}, table.Head().Version
	read := func(way string, batches func(func(arrow.RecordBatch, error) bool), columns ...string) {
		for batch, err := range batches {
			if err != nil {
				t.Fatal(err)
			}
			for i := range int(batch.NumRows()) {
				var words []string
				for _, name := range columns {
					words = append(words, batch.Column(batch.Schema().FieldIndices(name)[0]).ValueStr(i))
				}
				view[way] = append(view[way], strings.Join(words, " "))
			}
		}
		slices.Sort(view[way])
	}
	read("rows", table.Scan(t.Context(), deltaskip.Query{}), "id", "v")
	read("changes", table.Changes(t.Context(), deltaskip.ChangeQuery{To: &newest}),
		"id", "v", "_commit_version", "_change_type")
	return view
}

// check compares the rows and the change data with what the writers were told.
func (s *storm) check(view stormView) {
	t, added, live := s.t, map[stormRow]int64{}, map[stormRow]int{}
	for _, line := range view["changes"] {
		var r stormRow
		var version int64
		var kind string
		fmt.Sscan(line, &r.id, &r.v, &version, &kind)
		if kind == "update_preimage" {
			live[r]--
			continue
		}
		_, acknowledged := s.written[r]
		if _, twice := added[r]; twice || kind == "delete" || !acknowledged && !slices.Contains(s.inFlight, r) {
			t.Errorf("the change data has %s", line)
		}
		added[r] = version
		live[r]++
	}
	for r, version := range s.written {
		if got, ok := added[r]; !ok || version >= 0 && got != version {
			t.Errorf("%v was acknowledged as version %d. In the change data: %t, as version %d", r, version, ok, got)
		}
	}
	last := map[int64]int64{} // the values of one id ascend
	for r := range added {
		if v, ok := last[r.id]; !ok || r.v > v {
			last[r.id] = r.v
		}
	}
	var want []string
	for r, n := range live {
		if n == 1 && r.v == last[r.id] {
			want = append(want, fmt.Sprint(r.id, r.v))
		} else if n != 0 || r.v == last[r.id] {
			t.Errorf("by the change data, %v is in the table %d times, and the last value is %d", r, n, last[r.id])
		}
	}
	slices.Sort(want)
	sameLines(t, "the rows", view["rows"], want)
	t.Logf("%d processes were killed. %d writes were acknowledged, and %d more were committed",
		s.lives.Load(), len(s.written)-stormLives*stormKeys, len(added)-len(s.written))
}

func sameLines(t *testing.T, what string, got, want []string) {
	t.Helper()
	for i := range max(len(got), len(want)) {
		if i >= min(len(got), len(want)) || got[i] != want[i] {
			t.Errorf("%s: %d lines, want %d. The first difference: %q, want %q",
				what, len(got), len(want), got[i:min(i+1, len(got))], want[i:min(i+1, len(want))])
			return
		}
	}
}

// checkSharing makes sure that the test has tested shared versions.
func (s *storm) checkSharing(table *deltaskip.Table) {
	log, shared, collectors := deltalog.Open(table.Store(), deltalog.Options{}), 0, map[string]bool{}
	for version := range table.Head().Version + 1 {
		commit, err := log.Commit(s.t.Context(), version)
		if err != nil {
			s.t.Fatal(err)
		}
		if v := conflict.SharedVersionOf(commit); v != nil && len(v.Accepted) > 1 {
			shared, collectors[v.Collector] = shared+1, true
		}
	}
	s.t.Logf("%d of %d versions are shared, by %d collectors", shared, table.Head().Version, len(collectors))
	if shared == 0 {
		s.t.Error("the processes have hardly met")
	}
}

// An engine is another program that appends to the table, and reads it when its input ends. ../spark/storm.py describes
// what it prints.
type engine struct {
	name  string
	wrote chan struct{}
	read  func() stormView
}

func (s *storm) startEngines(base *url.URL, folder string) (engines []engine) {
	if *sparkCommits > 0 {
		engines = append(engines, s.startEngine("Spark", sparkPath("venv", "bin", "python"), append(
			[]string{
				"../spark/storm.py", sparkPath("jars"), "s3a://" + bucketName + "/" + folder, fmt.Sprint(*sparkCommits),
				"spark.delta.logStore.s3a.impl=com.github.deltaskip.spark.S3ConditionalLogStore", idempotent,
			}, s3aSettings(base)...)...))
	}
	if python := os.Getenv("DELTASKIP_PYTHON"); python != "" {
		engines = append(engines, s.startEngine("delta-rs", python, "testdata/beside_storm.py",
			base.String(), "s3://"+bucketName+"/"+folder, fmt.Sprint(max(*sparkCommits, 3))))
	}
	return engines
}

// startEngine returns after the first append of an engine, because starting takes long.
func (s *storm) startEngine(name, python string, args ...string) engine {
	cmd := exec.CommandContext(s.t.Context(), python, args...)
	var stderr bytes.Buffer
	cmd.Env, cmd.Stderr = append(os.Environ(), "SPARK_LOCAL_IP=127.0.0.1"), &stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		s.t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	lines, wrote := bufio.NewScanner(out), make(chan struct{})
	next := func() (more bool) {
		var r stormRow
		more = lines.Scan() && lines.Text() != "done"
		if _, err := fmt.Sscanf(lines.Text(), "committed %d %d", &r.id, &r.v); err == nil {
			s.acknowledge(r, -1)
		}
		return more
	}
	more := next()
	go func() {
		defer close(wrote)
		for more && next() {
		}
	}()
	return engine{name, wrote, func() stormView {
		in.Close()
		view := stormView{}
		for lines.Scan() {
			way, line, _ := strings.Cut(lines.Text(), " ")
			view[way] = append(view[way], line)
		}
		if err := cmd.Wait(); err != nil {
			s.t.Errorf("%s: %v\n%s", name, err, &stderr)
		}
		return view
	}}
}

// compare compares what an engine reads with the view that was checked.
func (s *storm) compare(e engine, own stormView) {
	want := maps.Clone(own)
	if e.name == "Spark" {
		want["streamed-changes"] = own["changes"]
		for _, line := range own["changes"] {
			if words := strings.Fields(line); words[3] == "insert" {
				want["streamed-appends"] = append(want["streamed-appends"], words[0]+" "+words[1])
			}
		}
	}
	got := e.read()
	for way, lines := range want {
		sameLines(s.t, e.name+", "+way, slices.Sorted(slices.Values(got[way])), slices.Sorted(slices.Values(lines)))
		s.t.Logf("%s reads %d %s", e.name, len(got[way]), way)
	}
}
