package upkeep_test

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
)

var (
	fullSize  = flag.Bool("full", false, "run the loads of TestMonth at their full size")
	retention = flag.Duration("retention", time.Hour, "of the log and the files in TestMonth, in whole hours")
	saveTo    = flag.String("save", "", "a folder for the tables of TestMonth, so that other engines can read them")
)

const (
	day       = 24 * time.Hour
	roundTrip = 50 * time.Millisecond
)

// A load is a number of processes, each of which commits a batch of rows at a fixed interval.
type load struct {
	processes int
	interval  time.Duration
	rows      int // of a batch
	keys      int // the rows of the table, among which upserts choose at random; 0 means appends
}

// TestMonth runs loads past their retention, in simulated time, on tables with the properties that the Kafka sink gives
// them. Files, bytes and requests must level off, near the forecast from the first ten minutes.
//
// A month takes too long, so the retention is an hour. [figures.month] has the arithmetic for the sink's retention. The
// manual has its results for
//
//	go test ./internal/commit/upkeep -v -timeout 0 -run TestMonth -full
//
// Without -full, the other two loads are smaller.
func TestMonth(t *testing.T) {
	if !*fullSize && *saveTo == "" {
		allcases.SkipUnlessWanted(t)
	}
	for _, tt := range []struct {
		name        string
		full, small load
	}{
		{"quiet sink", load{1, 5 * time.Second, 100, 0}, load{1, 5 * time.Second, 100, 0}},
		{"upserts", load{1, 5 * time.Second, 5000, 1_000_000}, load{1, 20 * time.Second, 50, 10_000}},
		{"appending processes", load{50, time.Minute, 100, 0}, load{6, 2 * time.Minute, 10, 0}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := tt.small
			if *fullSize {
				l = tt.full
			}
			synctest.Test(t, func(t *testing.T) {
				month, forecast := l.check(t)
				if l == tt.full { // in the small ones, the fixed part of a checkpoint spoils the arithmetic
					compare(t, "the forecast for a month", forecast, month, 2)
				}
				modest := month.logFiles <= 150_000 && month.overhead() <= 10e9 && month.dollars() <= 15
				if tt.name == "quiet sink" && !modest {
					t.Errorf("after a month: %v", month)
				}
			})
		})
	}
}

// check runs a load, and returns its figures for a month with the sink's retention, and their forecast.
func (l load) check(t *testing.T) (month, forecast figures) {
	r := l.start(t)
	defer r.stop()
	time.Sleep(10 * time.Minute)
	log := r.log()
	head := must(log.Head(t.Context()))
	sample := must(upkeep.Measure(t.Context(), log, head))

	// A round of deleting follows a checkpoint, and reaches only to another one. So the level comes a little late.
	const settling, period = 30 * time.Minute, 40 * time.Minute
	time.Sleep(*retention + settling - 10*time.Minute)
	first := r.observe(t, max(period, *retention/10))
	second := r.observe(t, max(period, *retention/10))
	t.Logf("first period:  %v", first)
	t.Logf("second period: %v", second)
	// Without deletions, what is stored would have grown by more than a third.
	compare(t, "the second period", second, first, 1.25)

	forecast = forecastOf(sample.Forecast(head.Metadata))
	t.Logf("forecast:      %v", forecast)
	compare(t, "the forecast", forecast, second, 2)

	logKept, filesKept := l.sinkRetention()
	lasting := *head.Metadata
	lasting.Configuration = l.properties(logKept, filesKept)
	month = second.month(logKept, filesKept)
	t.Logf("a month:       %v", month)
	forecast = forecastOf(sample.Forecast(&lasting))
	t.Logf("its forecast:  %v", forecast)

	r.stop()
	r.verify(t)
	if *saveTo != "" {
		r.save(t, filepath.Join(*saveTo, path.Base(t.Name())))
	}
	return month, forecast
}

func (l load) sinkRetention() (log, files time.Duration) {
	if l.keys > 0 {
		return 3 * day, day
	}
	return 3 * day, 3 * day
}

func (l load) properties(log, files time.Duration) map[string]string {
	p := map[string]string{
		conflict.IntervalProperty:        "2s",
		"deltaskip.sharedVersions":       "true",
		"delta.autoOptimize.autoCompact": "true",
		"delta.enableDeletionVectors":    fmt.Sprint(l.keys > 0),
		property.AutoVacuum:              "true",
		property.LogRetention:            fmt.Sprintf("%d hours", log/time.Hour),
		property.FileRetention:           fmt.Sprintf("%d hours", files/time.Hour),
	}
	if l.keys > 0 {
		p["deltaskip.keys"] = "id"
	}
	return p
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A run is a load on its way.
type run struct {
	load
	bucket   bucket.Bucket
	appended atomic.Int64 // rows
	stop     func()
}

// log returns the table's log, over a line that takes no time.
func (r *run) log() *deltalog.Log {
	return deltalog.Open(r.bucket.Store(bucket.Line{}), deltalog.Options{})
}

var events = arrow.NewSchema([]arrow.Field{
	{Name: "id", Type: arrow.PrimitiveTypes.Int64}, {Name: "payload", Type: arrow.BinaryTypes.String},
}, nil)

// batch returns rows of about 100 bytes, which compress to half of that.
func batch(random *rand.Rand, ids []int64) arrow.RecordBatch {
	const letters = "0123456789abcdef"
	b := array.NewRecordBuilder(memory.DefaultAllocator, events)
	defer b.Release()
	payload := make([]byte, 92)
	for _, id := range ids {
		for i := range payload {
			payload[i] = letters[random.Uint32()%16]
		}
		b.Field(0).(*array.Int64Builder).Append(id)
		b.Field(1).(*array.StringBuilder).BinaryBuilder.Append(payload)
	}
	return b.NewRecordBatch()
}

// ids returns the different ids of a batch.
func (l load) ids(random *rand.Rand) []int64 {
	ids := map[int64]bool{}
	for len(ids) < l.rows {
		ids[random.Int64N(cmp.Or(int64(l.keys), math.MaxInt64))] = true
	}
	return slices.Sorted(maps.Keys(ids))
}

func (l load) start(t *testing.T) *run {
	r := &run{load: l}
	d := deltaskip.Definition{Properties: l.properties(*retention, *retention)}
	table := must(deltaskip.Create(t.Context(), r.bucket.Store(bucket.Line{}), events, d, deltaskip.Options{}))
	if l.keys > 0 {
		ids := make([]int64, l.keys)
		for i := range ids {
			ids[i] = int64(i)
		}
		rows := batch(rand.New(rand.NewPCG(0, 0)), ids)
		must(table.Append(t.Context(), rows))
		rows.Release()
		r.appended.Add(int64(l.keys))
	}
	table.Close()
	done := make(chan struct{})
	var processes sync.WaitGroup
	for process := range uint64(l.processes) {
		processes.Go(func() { r.write(t, process+1, done) })
	}
	r.stop = sync.OnceFunc(func() {
		close(done)
		processes.Wait()
	})
	return r
}

// write is one process. Each commits at a random moment of each interval.
func (r *run) write(t *testing.T, process uint64, done <-chan struct{}) {
	ctx, random := t.Context(), rand.New(rand.NewPCG(process, 0))
	store := r.bucket.Store(bucket.Line{Trip: roundTrip, Seed: process})
	table := must(deltaskip.Open(ctx, store, deltaskip.Options{OnError: func(err error) { t.Error(err) }}))
	defer table.Close()
	for n, began := int64(0), time.Now(); ; n++ {
		due := began.Add(time.Duration(n) * r.interval)
		if r.processes > 1 {
			due = due.Add(time.Duration(random.Int64N(int64(r.interval))))
		}
		select {
		case <-done:
			return
		case <-time.After(time.Until(due)):
		}
		rows := batch(random, r.ids(random))
		offset := []action.Action{&action.Txn{AppID: fmt.Sprint(process), Version: n}}
		var err error
		if r.keys > 0 {
			_, err = table.UpsertWith(ctx, deltaskip.UpsertOptions{Keys: []string{"id"}, Actions: offset}, rows)
		} else {
			_, err = table.AppendWith(ctx, deltaskip.AppendOptions{Actions: offset}, rows)
			r.appended.Add(int64(r.rows))
		}
		rows.Release()
		if err != nil {
			t.Error(err)
			return
		}
	}
}

// verify checks that the table has all rows, and that the oldest version within the retention can be read.
func (r *run) verify(t *testing.T) {
	table := must(deltaskip.Open(t.Context(), r.bucket.Store(bucket.Line{}), deltaskip.Options{}))
	defer table.Close()
	read := func(q deltaskip.Query) (rows int64) {
		q.Columns = []string{"id"}
		for batch, err := range table.Scan(t.Context(), q) {
			if err != nil {
				t.Fatal(err)
			}
			rows += batch.NumRows()
		}
		return rows
	}
	if rows := read(deltaskip.Query{}); rows != r.appended.Load() {
		t.Errorf("%d rows, want %d", rows, r.appended.Load())
	}
	if read(deltaskip.Query{Time: time.Now().Add(-*retention)}) == 0 {
		t.Error("the oldest version has no rows")
	}
}

// files returns all files of the bucket, without a request.
func (r *run) files() map[string]logstore.Entry {
	files := map[string]logstore.Entry{}
	r.bucket.Drop(func(e logstore.Entry) bool {
		files[e.Name] = e
		return false
	})
	return files
}

// save copies the table to a folder.
func (r *run) save(t *testing.T, dir string) {
	store := r.bucket.Store(bucket.Line{})
	for name, e := range r.files() {
		data, _, err := store.Get(t.Context(), name, e.Size)
		file := filepath.Join(dir, name)
		if err == nil {
			err = os.MkdirAll(filepath.Dir(file), 0o777)
		}
		if err == nil {
			err = os.WriteFile(file, data, 0o666)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// figures are what a table stores on average, and the requests of a month at its rate.
type figures struct {
	logFiles                  float64
	logBytes, unusedBytes     float64
	writes, reads             float64
	checkpointBytes, lastSize float64 // of all checkpoints, which logBytes includes, and of the newest
	tombstoneBytes            float64 // in the newest
}

func (f figures) overhead() float64 { return f.logBytes + f.unusedBytes }
func (f figures) dollars() float64  { return f.writes*upkeep.WritePrice + f.reads*upkeep.ReadPrice }

func (f figures) String() string {
	return fmt.Sprintf("%.0f files and %.1f MB in the log, newest checkpoint %.0f kB, %.1f MB unused, "+
		"%.2f million PUT or LIST and %.2f million GET for $%.2f", f.logFiles, f.logBytes/1e6, f.lastSize/1e3,
		f.unusedBytes/1e6, f.writes/1e6, f.reads/1e6, f.dollars())
}

func forecastOf(f *upkeep.Forecast) figures {
	return figures{
		logFiles: float64(f.LogFiles), logBytes: float64(f.LogBytes), unusedBytes: float64(f.UnusedBytes),
		writes: float64(f.Writes), reads: float64(f.Reads), lastSize: float64(f.CheckpointBytes),
	}
}

// compare reports the figures that differ from the wanted ones by more than a factor.
func compare(t *testing.T, what string, got, want figures, factor float64) {
	t.Helper()
	for name, ratio := range map[string]float64{
		"files": got.logFiles / want.logFiles, "bytes": got.overhead() / want.overhead(),
		"dollars": got.dollars() / want.dollars(),
	} {
		if !(ratio <= factor && ratio >= 1/factor) {
			t.Errorf("%s has %.2f times the %s", what, ratio, name)
		}
	}
}

// month scales figures to longer retentions. Requests stay as they are. The files of the log grow with its retention.
// Unused files, and the number of checkpoints, grow with the retention of files, and so do the tombstones in each
// checkpoint. Checkpoints stop growing where they no longer pay off: at the size of the commits, plus 32 KiB for each.
func (f figures) month(log, files time.Duration) figures {
	longerLog, longerFiles := float64(log)/float64(*retention), float64(files)/float64(*retention)
	month := f
	month.logFiles *= longerLog
	month.unusedBytes *= longerFiles
	month.lastSize += f.tombstoneBytes * (longerFiles - 1)
	commitBytes := f.logBytes - f.checkpointBytes
	paying := commitBytes + f.logFiles*(32<<10)
	month.checkpointBytes = min(f.checkpointBytes*month.lastSize/f.lastSize, paying) * longerFiles
	month.logBytes = commitBytes*longerLog + month.checkpointBytes
	return month
}

// observe lets a period pass, and returns its figures.
func (r *run) observe(t *testing.T, period time.Duration) (f figures) {
	const looks = 16
	for range looks {
		writes, reads := r.bucket.Requests()
		time.Sleep(period / looks)
		laterWrites, laterReads := r.bucket.Requests()
		f.writes += float64(laterWrites-writes) * float64(upkeep.Month) / float64(period)
		f.reads += float64(laterReads-reads) * float64(upkeep.Month) / float64(period)

		files := r.files()
		r.dropLive(t, files)
		for e := range maps.Values(files) {
			share := float64(e.Size) / looks
			if !strings.HasPrefix(e.Name, deltalog.Dir) {
				f.unusedBytes += share
				continue
			}
			f.logFiles += 1.0 / looks
			f.logBytes += share
			if strings.Contains(e.Name, ".checkpoint.") {
				f.checkpointBytes += share
			}
		}
	}
	f.lastSize = float64(upkeep.ReadLast(t.Context(), r.log()).Bytes)
	f.tombstoneBytes = r.tombstoneBytes(t)
	return f
}

// tombstoneBytes estimates the size of the tombstones in a checkpoint. Each has an id that doesn't compress, and its
// deletion vector has another.
func (r *run) tombstoneBytes(t *testing.T) (bytes float64) {
	s := must(r.log().Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	for tombstone, err := range s.Removes(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		bytes += 40
		if tombstone.DeletionVector != nil {
			bytes += 30
		}
	}
	return bytes
}

// dropLive removes the files of the newest version from a set.
func (r *run) dropLive(t *testing.T, files map[string]logstore.Entry) {
	s := must(r.log().Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	for a, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		delete(files, a.Path)
		if a.DeletionVector != nil {
			name, _, _ := deletionvector.Path(a.DeletionVector) // an inline vector has none
			delete(files, name)
		}
	}
}
