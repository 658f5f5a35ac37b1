package simulator

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/notice"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

const (
	// depotRetention is for how long the table of a depot keeps its files.
	depotRetention = time.Hour
	depotSteps     = 40
	// strangersFile lies in the table's folder, and belongs to someone else.
	strangersFile = "export/part-00000-0f8fad5b-d9cb-469f-a165-70867728950e.parquet"
)

type parcel struct {
	ID int64 `delta:"id"`
}

// A depot is a table whose processes write slowly, pause, restore and vacuum, all at once. Each step begins one such
// call, and lets some time pass. After each step, a new process reads every version that was the newest within the
// retention, and the changes of those that were committed within it. A version must have the rows that it had at first.
type depot struct {
	ctx       context.Context
	store     logstore.Store // without delays
	flaw      depotFlaw
	processes []*deltaskip.Table
	admin     *deltaskip.Table // pauses
	calls     sync.WaitGroup
	pausing   chan struct{} // has room for one pause
	ambush    atomic.Bool   // another engine begins a VACUUM right after the next data file

	times   []time.Time // of the commits, by version
	rows    map[int64][]int64
	named   map[string]bool           // the files that commits have added
	namedAt map[int64]map[string]bool // the same, up to each version

	mu       sync.Mutex
	d        dice
	appended map[int64][]int64 // the parcels that were acknowledged, by version
	counts   map[string]int
}

// A depotFlaw is a planted bug. It hides the chosen requests of the processes from the store, and lets them succeed.
type depotFlaw func(storetest.Call) bool

func (p *depot) draw(n int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.d.IntN(n)
}

// note counts the end of a call. Any call may fail, as long as the table stays whole.
func (p *depot) note(call string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case errors.Is(err, deltaskip.ErrFilesGone):
		call += ": files gone"
	case err != nil:
		call += ": failed"
	}
	p.counts[call]++
}

// slowStore is the store as a process sees it: commits and deletions take a while.
type slowStore struct {
	logstore.Store
	p *depot
}

func (s slowStore) Walk(ctx context.Context, skip func(string) bool) iter.Seq2[logstore.Entry, error] {
	return s.p.store.(logstore.Walker).Walk(ctx, skip)
}

func (p *depot) open() *deltaskip.Table {
	store := storetest.Faulty(p.store, func(c storetest.Call) storetest.Fault {
		if p.flaw != nil && p.flaw(c) {
			return storetest.Fail(nil)
		}
		inLog := strings.HasPrefix(c.Name, deltalog.Dir)
		if c.Op == storetest.PutIfAbsent && inLog || c.Op == storetest.Delete && !inLog {
			time.Sleep(time.Duration(p.draw(3000)) * time.Millisecond)
		}
		writes := c.Op == storetest.Put || c.Op == storetest.PutIfAbsent
		if writes && !inLog && strings.HasSuffix(c.Name, ".parquet") && p.ambush.Swap(false) {
			return func(_ context.Context, do func() error) error {
				defer p.foreignVacuum()
				return do()
			}
		}
		return nil
	})
	o := deltaskip.Options{Logger: slog.New(slog.DiscardHandler)}
	o.OnError = func(err error) { p.note("background", err) }
	table, err := deltaskip.Open(p.ctx, slowStore{store, p}, o)
	if err != nil {
		panic(err)
	}
	return table
}

// dawdle takes no time, or about as long as the retention.
func (p *depot) dawdle() {
	if p.draw(3) == 0 {
		time.Sleep(time.Duration(p.draw(100)) * time.Minute)
	}
}

// stream yields some parcels slowly.
func (p *depot) stream(ids ...int64) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) {
		for _, id := range ids {
			batch, err := records.Batch([]parcel{{id}})
			more := yield(batch, err)
			batch.Release()
			if !more {
				return
			}
			p.dawdle()
		}
	}
}

// call makes one random call. id is a parcel that no other call has.
func (p *depot) call(id int64) {
	ctx, t := p.ctx, p.processes[p.draw(len(p.processes))]
	old := int64(p.draw(int(id)+1)) - 1
	switch p.draw(12) {
	case 0, 1:
		p.append(t, id)
	case 2:
		_, err := deltaskip.UpsertRows(ctx, t, []parcel{{old}, {id}, {id + 1}}, "id")
		p.note("upsert", err)
	case 3:
		_, err := t.Delete(ctx, fmt.Sprint("id <= ", old))
		p.note("delete", err)
	case 4:
		_, err := t.Transact(ctx, func(tx *deltaskip.Tx) error {
			_, err := tx.Delete(ctx, "id = ?", old)
			p.dawdle()
			return errors.Join(err, deltaskip.AppendRowsIn(ctx, tx, []parcel{{id}}))
		})
		p.note("transaction", err)
	case 5:
		_, err := t.Overwrite(ctx, deltaskip.OverwriteOptions{ReplaceConcurrent: true}, p.stream(id, id+1))
		p.note("overwrite", err)
	case 6:
		p.ambush.Store(p.draw(2) == 0)
		_, err := t.Compact(ctx, deltaskip.CompactOptions{})
		p.note("compaction", err)
	case 7:
		p.pause(id)
	case 8:
		p.restore(t)
	case 9:
		p.vacuum(t)
	default:
		p.calls.Go(func() { p.restore(p.processes[p.draw(len(p.processes))]) })
		p.vacuum(t)
	}
}

func (p *depot) append(t *deltaskip.Table, id int64) {
	o := deltaskip.AppendOptions{Files: deltaskip.FileOptions{FileBytes: 1}}
	done, err := t.AppendStream(p.ctx, o, p.stream(id, id+1))
	p.note("append", err)
	if err == nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.appended[done.Version] = append(p.appended[done.Version], id, id+1)
	}
}

func (p *depot) restore(t *deltaskip.Table) {
	version := max(t.Head().Version-int64(p.draw(10)), 0)
	_, err := t.Restore(p.ctx, deltaskip.RestoreOptions{Version: &version})
	p.note("restore", err)
}

func (p *depot) vacuum(t *deltaskip.Table) {
	unused, err := t.UnusedFiles(p.ctx)
	if err == nil {
		p.dawdle() // a person is asked
		_, _, err = unused.Delete(p.ctx)
	}
	p.note("vacuum", err)
}

// pause holds the writers. Meanwhile another engine may delete all files that no commit names, without logging that.
func (p *depot) pause(id int64) {
	select {
	case p.pausing <- struct{}{}:
		defer func() { <-p.pausing }()
	default:
		return
	}
	p.note("pause", p.admin.Pause(p.ctx, func(ctx context.Context) error {
		p.calls.Go(func() { p.append(p.processes[0], id) })
		time.Sleep(time.Duration(1+p.draw(15)) * time.Minute)
		if p.draw(2) == 0 {
			return nil
		}
		named, err := p.namedFiles()
		for e := range p.store.(logstore.Walker).Walk(ctx, func(dir string) bool { return dir == deltalog.Dir }) {
			if err == nil && !named[e.Name] && e.Name != strangersFile {
				_ = p.store.Delete(ctx, e.Name)
			}
		}
		return err
	}))
}

// foreignVacuum begins another engine's VACUUM that keeps nothing. It returns after so many later versions that a busy
// process skips them. The VACUUM deletes its files long after that, when most calls have ended.
func (p *depot) foreignVacuum() {
	const laterVersions = 34
	time.Sleep(2 * time.Second)
	var chosen []string
	for e := range p.store.(logstore.Walker).Walk(p.ctx, func(dir string) bool { return dir == deltalog.Dir }) {
		chosen = append(chosen, e.Name)
	}
	start, err := p.logOperation("VACUUM START")
	for i := 0; i < laterVersions && err == nil; i++ {
		_, err = p.logOperation("WRITE")
	}
	if err != nil {
		p.note("foreign vacuum", err)
		return
	}
	p.calls.Go(func() {
		time.Sleep(time.Duration(1+p.draw(20)) * time.Minute)
		_, err := p.namedFiles()
		p.mu.Lock()
		named := p.namedAt[start]
		p.mu.Unlock()
		for _, name := range chosen {
			if err == nil && !named[name] && name != strangersFile {
				_ = p.store.Delete(p.ctx, name)
			}
		}
		_, failed := p.logOperation("VACUUM END")
		p.note("foreign vacuum", errors.Join(err, failed))
	})
}

// logOperation commits a version without changes, as another engine that heeds no pause.
func (p *depot) logOperation(name string) (version int64, err error) {
	log := deltalog.Open(p.store, deltalog.Options{Workers: 1})
	for {
		head, err := log.Head(p.ctx)
		if err != nil {
			return 0, err
		}
		stamp := ""
		if head.Metadata.Enabled("delta.enableInCommitTimestamps") {
			stamp = fmt.Sprintf(`"inCommitTimestamp":%d,`, max(time.Now().UnixMilli(), *head.Timestamp()+1))
		}
		const parameters = `"operationParameters":{"specifiedRetentionMillis":"0"}`
		commit := fmt.Appendf(nil, `{"commitInfo":{%s"operation":%q,%s}}`+"\n", stamp, name, parameters)
		err = p.store.PutIfAbsent(p.ctx, deltalog.CommitName(head.Version+1), commit)
		if !errors.Is(err, logstore.ErrExists) {
			return head.Version + 1, err
		}
	}
}

// namedFiles reads the new commits, and returns the files that all commits have added.
func (p *depot) namedFiles() (map[string]bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	log := deltalog.Open(p.store, deltalog.Options{Workers: 1})
	for {
		c, err := log.Commit(p.ctx, int64(len(p.times)))
		if errors.Is(err, logstore.ErrNotFound) {
			return p.named, nil
		}
		if err != nil {
			return nil, err
		}
		p.times = append(p.times, c.Entry.ModTime)
		p.named = withFilesOf(c, p.named)
		p.namedAt[c.Version] = p.named
	}
}

// withFilesOf returns a copy of a set, with the files that a commit adds.
func withFilesOf(c *deltalog.Commit, before map[string]bool) map[string]bool {
	named := map[string]bool{}
	maps.Copy(named, before)
	for _, changes := range c.CDC {
		named[logpath.Canonical(changes.Path)] = true
	}
	for add := range c.Adds() {
		named[logpath.Canonical(add.Path)] = true
		if add.DeletionVector != nil {
			name, _, _ := deletionvector.Path(add.DeletionVector)
			named[name] = true
		}
	}
	return named
}

// check reads all that the table has to keep.
func (p *depot) check() error {
	if _, err := p.namedFiles(); err != nil {
		return err
	}
	if _, _, err := p.store.Get(p.ctx, strangersFile, 1); err != nil {
		return fmt.Errorf("the file of a stranger: %w", err)
	}
	reader, err := deltaskip.Open(p.ctx, p.store, deltaskip.Options{NoMaintenance: true, NoChecksums: true})
	if err != nil {
		return err
	}
	defer reader.Close()
	cutoff := time.Now().Add(-depotRetention)
	for version := int64(len(p.times)) - 1; version >= 0; version-- {
		if err := p.checkRows(reader, version); err != nil {
			return fmt.Errorf("version %d of %d: %w", version, len(p.times)-1, err)
		}
		if !p.times[version].After(cutoff) {
			break
		}
		for _, err := range reader.Changes(p.ctx, deltaskip.ChangeQuery{From: version, To: &version}) {
			if errors.Is(err, deltaskip.ErrChangesGone) {
				return err
			}
		}
	}
	return nil
}

func (p *depot) checkRows(reader *deltaskip.Table, version int64) error {
	ids := []int64{}
	for row, err := range deltaskip.ScanRows[parcel](p.ctx, reader, deltaskip.Query{Version: &version}) {
		if err != nil {
			return err
		}
		ids = append(ids, row.ID)
	}
	slices.Sort(ids)
	if first, ok := p.rows[version]; ok && !slices.Equal(ids, first) {
		return fmt.Errorf("it had the rows %v, and has %v", first, ids)
	}
	p.rows[version] = ids
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.ContainsFunc(p.appended[version], func(id int64) bool { return !slices.Contains(ids, id) }) {
		return fmt.Errorf("%v were acknowledged, and it has %v", p.appended[version], ids)
	}
	return nil
}

// depotDefinition draws the table's properties.
func depotDefinition(d dice) deltaskip.Definition {
	properties := map[string]string{
		"delta.deletedFileRetentionDuration": "1 hour", "delta.logRetentionDuration": "3 hours",
		"delta.checkpointInterval": pick(d, "1", "3"), "delta.checkpointPolicy": pick(d, "classic", "v2"),
	}
	for _, name := range []string{
		"deltaskip.autoVacuum", "deltaskip.sharedVersions", "delta.enableDeletionVectors",
		"delta.enableChangeDataFeed", "delta.enableInCommitTimestamps",
	} {
		properties[name] = pick(d, "true", "false")
	}
	return deltaskip.Definition{Properties: properties}
}

// playDepot plays one run, and returns its first anomaly. It adds the ends of the calls to counts.
func playDepot(t *testing.T, seed uint64, flaw depotFlaw, counts map[string]int) (anomaly error) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		p := &depot{
			ctx: ctx, flaw: flaw, d: newDice(seed, 9), pausing: make(chan struct{}, 1), counts: counts,
			rows: map[int64][]int64{}, appended: map[int64][]int64{}, namedAt: map[int64]map[string]bool{},
		}
		columns, err := records.Schema[parcel]()
		if err == nil {
			p.admin, err = deltaskip.InMemory(ctx, columns, depotDefinition(p.d))
		}
		if err == nil {
			p.store = p.admin.Store()
			err = p.store.Put(ctx, strangersFile, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(8 * 24 * time.Hour) // so that the stranger's file has expired
		p.processes = []*deltaskip.Table{p.open(), p.open(), p.open()}
		waits := []time.Duration{time.Second, 5 * time.Second, 5 * time.Minute, 20 * time.Minute, 50 * time.Minute}
		for step := int64(0); step < depotSteps && anomaly == nil; step++ {
			p.calls.Go(func() { p.call(2 * step) })
			time.Sleep(waits[p.draw(len(waits))])
			synctest.Wait()
			anomaly = p.check()
		}
		p.calls.Wait()
		for _, table := range append(p.processes, p.admin) {
			table.Close()
		}
		if anomaly == nil {
			anomaly = p.check()
		}
	})
	return anomaly
}

// TestVacuums plays tables with vacuums, pauses, restores and slow writers. Some vacuums are those of another engine,
// and outlast a compaction.
//
//	go test ./internal/testing/simulator -run 'TestVacuums$' -runs 200 -v
func TestVacuums(t *testing.T) {
	runs := *runsFlag
	if runs == 0 {
		runs = allcases.Share(2, 10)
	}
	counts := map[string]int{}
	for seed := *seedFlag; seed < *seedFlag+uint64(runs); seed++ {
		if err := playDepot(t, seed, nil, counts); err != nil {
			t.Fatalf("seed %d: anomaly: %v", seed, err)
		}
	}
	t.Log(counts)
}

// A restore and a vacuum that don't see each other's notices lose a file, and the simulator notices.
func TestVacuumsFindAPlantedBug(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	const runs = 200
	losesNotices := func(c storetest.Call) bool {
		return c.Op == storetest.Put && strings.HasPrefix(c.Name, notice.Dir)
	}
	for seed := range uint64(runs) {
		if err := playDepot(t, seed, losesNotices, map[string]int{}); err != nil {
			t.Logf("seed %d: %v", seed, err)
			return
		}
	}
	t.Errorf("nothing was found in %d runs", runs)
}
