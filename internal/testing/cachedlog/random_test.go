package cachedlog

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

var histories = flag.Int("histories", 0, "how many histories TestRandomHistories plays; 0 means a few")

// Whatever happens to the store and the folder, answers through the cache are right, after at most one failure for each
// fault. A repeated question downloads nothing of the checkpoint. Invariants 1 to 3.
func TestRandomHistories(t *testing.T) {
	events := allcases.Share(12, 30)
	forms := []form{v2, classic, inParts}
	taggings := []tagging{sameTags, otherTags, noTags}
	n := allcases.Share(3, 9)
	for i := range cmp.Or(*histories, n) {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, forms[i%len(forms)], taggings[(i+i/len(forms))%len(taggings)])
				defer w.restart()
				w.random = rand.New(rand.NewPCG(allcases.Seed(), uint64(i)))
				if w.random.IntN(5) == 0 {
					w.limit = 1 << w.random.IntN(23)
				}
				t.Logf("%s, %s, limit %d", w.form, w.store.tags, w.limit)
				for range events {
					w.play()
					time.Sleep(time.Duration(w.random.IntN(3)) * time.Second)
				}
			})
		})
	}
}

func must[T any](v T, err error) T {
	succeed(err)
	return v
}

func succeed(err error) {
	if err != nil {
		panic(err)
	}
}

// A form is a kind of checkpoint.
type form string

const (
	classic form = "classic"
	inParts form = "parts"
	v2      form = "v2"
)

// tableFiles are enough for later checkpoints to reuse a sidecar. Each part then has pages before its last MiB.
const tableFiles = 10_000

// An origin is the first state of a table. Those of one form differ only in the first letter of each path.
type origin struct {
	protocol *action.Protocol
	metadata *action.Metadata
	paths    []string          // by id
	files    map[string][]byte // of the log
}

func addOf(path string, id int) *action.Add {
	const stats = `{"numRecords":1,"minValues":{"id":%d},"maxValues":{"id":%[1]d},"nullCount":{"id":0}}`
	return &action.Add{Path: path, Size: 1, DataChange: true, Stats: fmt.Sprintf(stats, id)}
}

func linesOf(actions ...action.Action) (text []byte) {
	for _, a := range actions {
		text = append(action.Append(text, a), '\n')
	}
	return text
}

var origins sync.Map

func originOf(f form, letter string) *origin {
	if o, ok := origins.Load(string(f) + letter); ok {
		return o.(*origin)
	}
	o := &origin{protocol: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}}
	o.metadata = &action.Metadata{
		ID: "t", Format: action.Format{Provider: "parquet"}, PartitionColumns: []string{},
		SchemaString: `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}}]}`,
	}
	if f == v2 {
		features := []string{"v2Checkpoint"}
		o.protocol = &action.Protocol{
			MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features,
		}
		o.metadata.Configuration = map[string]string{"delta.checkpointPolicy": "v2"}
	}
	first := linesOf(o.protocol, o.metadata)
	noise := rand.NewChaCha8([32]byte{})
	name := make([]byte, 240)
	for id := range tableFiles {
		must(noise.Read(name))
		o.paths = append(o.paths, fmt.Sprintf("%s%x", letter, name))
		first = append(first, linesOf(addOf(o.paths[id], id))...)
	}
	ctx := context.Background()
	store := &storetest.Mem{}
	succeed(store.Put(ctx, deltalog.CommitName(0), first))
	succeed(store.Put(ctx, deltalog.CommitName(1), []byte(`{"commitInfo":{"txnId":"`+letter+`"}}`+"\n")))
	o.writeCheckpoint(store, f, 1, o.paths)
	o.files = contentsOf(store)
	origins.Store(string(f)+letter, o)
	return o
}

// writeCheckpoint writes a checkpoint as another engine would. Its names depend only on the version.
func (o *origin) writeCheckpoint(store logstore.Store, f form, version int64, paths []string) {
	state := &checkpoint.State{
		Version: version, Protocol: o.protocol, Metadata: o.metadata,
		Table:   must(schema.Parse(o.metadata.SchemaString, nil, nil)),
		Removes: func(func(*action.Remove, error) bool) {},
	}
	state.Adds = func(yield func(*action.Add, error) bool) {
		for id, path := range paths {
			if !yield(addOf(path, id), nil) {
				return
			}
		}
	}
	ids := 0
	options := checkpoint.WriteOptions{V2: f == v2, Now: longAfter}
	options.NewID = func() string {
		ids++
		return fmt.Sprintf("%08d-0000-4000-8000-%012d", version, ids)
	}
	if f == inParts {
		options.Parts = 2
	}
	must(checkpoint.Write(context.Background(), store, state, options))
}

func contentsOf(store *storetest.Mem) map[string][]byte {
	ctx := context.Background()
	files := map[string][]byte{}
	for e, err := range store.Walk(ctx, func(string) bool { return false }) {
		succeed(err)
		files[e.Name], _, err = store.Get(ctx, e.Name, e.Size)
		succeed(err)
	}
	return files
}

// A world has a table, a folder, and the processes that share them.
type world struct {
	*testing.T
	ctx    context.Context
	random *rand.Rand
	form   form
	store  *unsteadyStore
	dir    string
	limit  int64 // of the folder; 0 means that it has room

	origin  *origin
	paths   []string // by id, in the newest version
	version int64
	cleaned bool // the first commits are gone
	sick    bool // the newest checkpoint is damaged in the store

	// These two processes keep running. They are nil until they are needed.
	committer *conflict.GroupCommitter
	table     *deltaskip.Table
	closers   []func()
	surprised map[string]bool // by process: files that it may have open have changed since its last call
}

func newWorld(t *testing.T, f form, tags tagging) *world {
	w := &world{T: t, ctx: t.Context(), form: f, dir: filepath.Join(t.TempDir(), "cache")}
	w.random = rand.New(rand.NewPCG(0, 0))
	w.store = &unsteadyStore{Mem: &storetest.Mem{}, tags: tags, rotten: map[logstore.Entry][]byte{}}
	w.create("a")
	return w
}

// create replaces all files of the store.
func (w *world) create(letter string) {
	w.store.drop("")
	w.origin = originOf(w.form, letter)
	w.upload(w.origin.files)
	w.paths = slices.Clone(w.origin.paths)
	w.version = 1
	w.cleaned = false
}

func (w *world) upload(files map[string][]byte) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		succeed(w.store.Put(w.ctx, name, files[name]))
	}
	w.surprise()
}

func (w *world) surprise() { w.surprised = map[string]bool{"committer": true, "table": true} }

func (w *world) distant() logstore.Store { return bucket.Over(w.store).Connect(bucket.Line{}) }

var quiet = slog.New(slog.DiscardHandler)

func (w *world) cached() *diskcache.Store {
	return must(diskcache.New(w.distant(), w.dir, diskcache.Options{Table: "t", Bytes: w.limit, Logger: quiet}))
}

// briefly calls f in a process of its own.
func (w *world) briefly(f func(*deltalog.Log) error) error {
	store := w.cached()
	defer store.Close()
	return f(deltalog.Open(store, deltalog.Options{}))
}

func (w *world) restart() {
	for _, end := range slices.Backward(w.closers) {
		end()
	}
	w.closers = nil
	w.committer = nil
	w.table = nil
}

// play plays one event.
func (w *world) play() {
	type event struct {
		name   string
		weight int
		play   func()
	}
	all := []event{
		{"question", 12, w.ask},
		{"foreign commit", 3, w.commit},
		{"own commit", 2, w.merge},
		{"own checkpoint", 3, func() { w.checkpoint(w.random.IntN(3) == 0) }},
		{"foreign checkpoint", 1, w.foreignCheckpoint},
		{"clean-up", 1, w.clean},
		{"new ETags", 1, func() { w.upload(contentsOf(w.store.Mem)) }},
		{"new table", 1, w.recreate},
		{"damaged sidecar", 2, w.damageSidecar},
		{"damaged folder", 3, w.damageFolder},
		{"restart", 2, w.restart},
	}
	var weighted []event
	for _, e := range all {
		weighted = append(weighted, slices.Repeat([]event{e}, e.weight)...)
	}
	e := weighted[w.random.IntN(len(weighted))]
	w.Log(e.name)
	e.play()
}

// insist makes a call, half of the time with a fault, and repeats it until it succeeds. Each failure needs an excuse.
// A damaged response may stay unnoticed in the folder, so it excuses one failure at any later time.
func (w *world) insist(process string, call func() error) {
	s := w.store
	f := randomFault(w.random)
	if w.random.IntN(2) == 0 {
		s.with(func() { s.next = f })
	}
	surprised := w.surprised[process]
	delete(w.surprised, process)
	for {
		err := call()
		synctest.Wait()
		excused := true
		s.with(func() {
			if s.last != "" {
				w.Logf("  fault in %s", s.last)
			}
			switch {
			case err == nil:
			case s.failed > 0:
			case surprised:
				surprised = false
			case s.damaged > 0:
				s.damaged--
			default:
				excused = false
			}
			s.next = nil
			s.last = ""
			s.failed = 0
		})
		if err == nil {
			return
		}
		w.Logf("  %s: %.300v", process, err)
		if !excused {
			w.Fatal("nothing excuses this failure")
		}
	}
}

// ask asks some process for the file with an id, until the answer should be in the folder.
func (w *world) ask() {
	askers := map[string]func(conflict.Read) ([]string, error){
		"snapshot": w.askSnapshot, "committer": w.askCommitter, "table": w.askTable,
	}
	process := slices.Sorted(maps.Keys(askers))[w.random.IntN(len(askers))]
	id := w.randomID()
	w.Logf("  %s, id %d", process, id)
	call := func() error {
		paths, err := askers[process](conflict.Read{SQL: fmt.Sprint("id = ", id)})
		if err == nil && !slices.Equal(paths, w.paths[id:id+1]) {
			w.Fatalf("got %.20q, want %.20q", paths, w.paths[id])
		}
		return err
	}
	w.insist(process, call)
	if w.limit > 0 || w.sick {
		return
	}
	// The first repetition may meet damage, and the second then downloads that file again.
	const repetitions = 3
	var downloaded int
	for range repetitions {
		w.store.with(func() { w.store.parquetBytes = 0 })
		if err := call(); err != nil {
			w.Fatalf("the repeated question fails: %v", err)
		}
		synctest.Wait()
		w.store.with(func() { downloaded = w.store.parquetBytes })
		if downloaded == 0 {
			return
		}
	}
	w.Fatalf("a repeated question downloads %d bytes of the checkpoint", downloaded)
}

// randomID chooses among a few ids, so that questions meet the commits and the pages of earlier events.
func (w *world) randomID() int {
	const ids = 8
	return w.random.IntN(ids) * (tableFiles - 1) / (ids - 1)
}

func (w *world) askSnapshot(read conflict.Read) (paths []string, err error) {
	err = w.briefly(func(log *deltalog.Log) error {
		s, err := log.Snapshot(w.ctx, deltalog.SnapshotOptions{})
		if err != nil {
			return err
		}
		defer s.Close()
		for f, err := range conflict.ListFiles(w.ctx, s, predicate.Env{}, read) {
			if err != nil {
				return err
			}
			paths = append(paths, f.Path)
		}
		return nil
	})
	return paths, err
}

// begin selects files with the committer.
func (w *world) begin(read conflict.Read) (txn *conflict.Transaction, adds []*action.Add, err error) {
	if w.committer == nil {
		store := w.cached()
		w.closers = append(w.closers, func() { store.Close() })
		committer, err := conflict.OpenCommitter(w.ctx, store, conflict.GroupOptions{})
		if err != nil {
			return nil, nil, err
		}
		w.committer = committer
		w.closers = append(w.closers, func() { committer.Close() })
	}
	if txn, err = w.committer.Index().Begin(w.ctx); err != nil {
		return nil, nil, err
	}
	adds, err = w.committer.Index().SelectFiles(w.ctx, txn, read)
	return txn, adds, err
}

func (w *world) askCommitter(read conflict.Read) (paths []string, err error) {
	_, adds, err := w.begin(read)
	for _, a := range adds {
		paths = append(paths, a.Path)
	}
	return paths, err
}

func (w *world) askTable(read conflict.Read) (paths []string, err error) {
	if w.table == nil {
		o := deltaskip.Options{CacheDir: w.dir, MaxDiskBytes: w.limit, NoMaintenance: true, Logger: quiet}
		if w.table, err = deltaskip.Open(w.ctx, w.distant(), o); err != nil {
			return nil, err
		}
		w.closers = append(w.closers, w.table.Close)
	}
	if err := w.table.Refresh(w.ctx); err != nil {
		return nil, err
	}
	_, files, err := w.table.BeginWhere(w.ctx, read)
	for _, f := range files {
		paths = append(paths, f.Path)
	}
	return paths, err
}

// replacement returns the actions that give an id a new file in the next version.
func (w *world) replacement(id int) (path string, actions []action.Action) {
	path = fmt.Sprintf("%.1s-%d", w.paths[id], w.version+1)
	return path, []action.Action{addOf(w.paths[id], id).Removal(new(time.Now().UnixMilli()), true), addOf(path, id)}
}

// commit commits as another engine would, and often writes a checksum file.
func (w *world) commit() {
	id := w.randomID()
	path, actions := w.replacement(id)
	if w.random.IntN(4) == 0 { // a large commit is read in pieces
		const again = 2000
		for other := 1; other <= again; other++ {
			if other != id {
				actions = append(actions, addOf(w.paths[other], other))
			}
		}
	}
	w.paths[id] = path
	w.version++
	name := deltalog.CommitName(w.version)
	succeed(w.store.PutIfAbsent(w.ctx, name, linesOf(actions...)))
	if w.random.IntN(2) == 0 {
		return
	}
	member := func(a action.Action) string { // the action without its name
		_, value, _ := strings.Cut(string(action.Append(nil, a)), ":")
		return strings.TrimSuffix(value, "}")
	}
	const text = `{"tableSizeBytes":%d,"numFiles":%[1]d,"numMetadata":1,"numProtocol":1,"metadata":%s,"protocol":%s}`
	sum := fmt.Appendf(nil, text, tableFiles, member(w.origin.metadata), member(w.origin.protocol))
	succeed(w.store.Put(w.ctx, strings.TrimSuffix(name, "json")+"crc", sum))
}

func (w *world) merge() {
	id := w.randomID()
	path, actions := w.replacement(id)
	w.insist("committer", func() error {
		txn, _, err := w.begin(conflict.Read{SQL: fmt.Sprint("id = ", id)})
		if err != nil {
			return err
		}
		txn.Actions = actions
		txn.Describe("MERGE", "test")
		_, err = w.committer.Commit(w.ctx, txn)
		return err
	})
	w.paths[id] = path
	w.version++
}

func (w *world) checkpoint(verify bool) {
	w.commit()
	w.insist("checkpoint", func() error {
		return w.briefly(func(log *deltalog.Log) error {
			_, err := maintenance.Checkpoint(w.ctx, log, maintenance.CheckpointOptions{VerifySidecars: verify})
			return err
		})
	})
	w.checkStore()
}

func (w *world) foreignCheckpoint() {
	w.commit()
	w.origin.writeCheckpoint(w.store.Mem, w.form, w.version, w.paths)
}

// checkStore reads all of the newest checkpoint, without a cache or a fallback.
func (w *world) checkStore() {
	s := must(deltalog.Open(w.store, deltalog.Options{}).Snapshot(w.ctx, deltalog.SnapshotOptions{}))
	defer s.Close()
	var paths []string
	for a, err := range s.Adds(w.ctx) {
		if err != nil {
			w.Fatalf("the store has a damaged checkpoint: %v", err)
		}
		paths = append(paths, a.Path)
	}
	slices.Sort(paths)
	if !slices.Equal(paths, slices.Sorted(slices.Values(w.paths))) {
		w.Fatalf("the store has %d files, and not the right ones", len(paths))
	}
}

func (w *world) clean() {
	w.insist("clean-up", func() error {
		return w.briefly(func(log *deltalog.Log) error {
			_, err := maintenance.CleanLog(w.ctx, log, maintenance.LogOptions{Now: longAfter})
			return err
		})
	})
	w.cleaned = true
	w.surprise()
	w.checkStore()
}

// recreate replaces the table by one with the same id, whose files have the same names. Running processes may take a
// while to notice that, with or without a cache, so they restart.
func (w *world) recreate() {
	w.restart()
	if strings.HasPrefix(w.paths[0], "a") {
		w.create("b")
	} else {
		w.create("a")
	}
}

// damageSidecar damages a sidecar in the store. After some questions, a checkpoint has to heal the table.
func (w *world) damageSidecar() {
	if w.form != v2 || w.cleaned {
		return
	}
	files := contentsOf(w.store.Mem)
	isOther := func(name string) bool { return !strings.Contains(name, "_sidecars/") || len(files[name]) < 1<<20 }
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(files)), isOther)
	how := w.random.IntN(4)
	for _, name := range names {
		data, e, err := w.store.Mem.Get(w.ctx, name, 1<<30)
		succeed(err)
		clear(data[len(data)/4 : len(data)/2])
		switch how {
		case 0:
			w.store.with(func() { w.store.rotten[e] = data })
		case 1:
			succeed(w.store.Put(w.ctx, name, data))
		case 2:
			succeed(w.store.Put(w.ctx, name, data[:len(data)/2]))
		case 3:
			succeed(w.store.Delete(w.ctx, name))
		}
	}
	w.Logf("  kind %d", how)
	w.surprise()
	w.sick = true
	for range w.random.IntN(3) {
		w.ask()
	}
	w.checkpoint(true)
	w.sick = false
	w.restart() // a process that has the old checkpoint open goes on reading it
}

func (w *world) damageFolder() {
	if w.random.IntN(4) == 0 {
		w.deleteFolder()
		return
	}
	names := must(filepath.Glob(filepath.Join(w.dir, "*")))
	// The names depend on random keys, so they get a generator of their own.
	r := rand.New(rand.NewPCG(w.random.Uint64(), 0))
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil || len(data) == 0 { // a shrink may be running
			continue
		}
		switch r.IntN(6) {
		case 0:
			data[r.IntN(len(data))]++
			err = os.WriteFile(name, data, 0o600)
		case 1:
			err = os.Truncate(name, r.Int64N(int64(len(data))))
		case 2:
			err = os.WriteFile(names[r.IntN(len(names))], data, 0o600)
		case 3:
			err = os.Remove(name)
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			w.Fatal(err)
		}
	}
}

func (w *world) deleteFolder() {
	synctest.Wait() // a shrink would write its tally into the folder meanwhile
	succeed(os.RemoveAll(w.dir))
}
