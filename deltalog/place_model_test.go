package deltalog

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A pastLog is a log that a test writes, cleans up, and writes into again.
type pastLog struct {
	*testing.T
	mem   *storetest.Mem
	texts map[string][]byte // of all files that the table has had
}

func newPastLog(t *testing.T) *pastLog {
	p := &pastLog{T: t, mem: &storetest.Mem{}, texts: map[string][]byte{}}
	p.commit(0, creationLines("table"))
	return p
}

func creationLines(id string, properties ...string) string {
	return `{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}` + "\n" + metadataLine(id, properties...)
}

func metadataLine(id string, properties ...string) string {
	return fmt.Sprintf(`{"metaData":{"id":%q,"format":{"provider":"parquet"},"partitionColumns":[],`+
		`"schemaString":"{\"type\":\"struct\",\"fields\":[]}","configuration":{%s}}}`+"\n",
		id, strings.Join(properties, ","))
}

func addingLine(path string) string {
	return fmt.Sprintf(
		`{"add":{"path":%q,"partitionValues":{},"size":1,"modificationTime":1,"dataChange":true}}`+"\n", path)
}

// removingLine returns a remove. Its tombstone has expired if millis is small.
func removingLine(path string, millis int64) string {
	return fmt.Sprintf(`{"remove":{"path":%q,"deletionTimestamp":%d,"dataChange":true}}`+"\n", path, millis)
}

// unexpired is a time in milliseconds that lies in the future.
const unexpired = 1 << 50

func batchLine(app string, batch int64) string {
	return fmt.Sprintf(`{"txn":{"appId":%q,"version":%d}}`+"\n", app, batch)
}

const emptyLine = `{"commitInfo":{}}` + "\n"

func classicName(version int64) string { return Dir + "/" + checkpoint.Name{Version: version}.String() }

func (p *pastLog) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *pastLog) log() *Log { return Open(p.mem, Options{Workers: 1}) }

// turn returns the time of a version's files, if no clock is wrong.
func turn(version int64) time.Time { return time.Unix(1e9+version*600, 0) }

func (p *pastLog) put(name string, text []byte, at time.Time) {
	p.must(p.mem.Put(p.Context(), name, text))
	p.mem.SetModTime(name, at)
}

func (p *pastLog) commit(version int64, text string) {
	p.texts[CommitName(version)] = []byte(text)
	p.put(CommitName(version), []byte(text), turn(version))
}

// checkpoint writes a checkpoint of the newest version.
func (p *pastLog) checkpoint() {
	s, err := p.log().Snapshot(p.Context(), SnapshotOptions{})
	p.must(err)
	defer s.Close()
	state, err := s.State(p.Context())
	p.must(err)
	state.Removes = func(yield func(*action.Remove, error) bool) {
		for r, err := range s.Removes(p.Context()) {
			expired := err == nil && r.DeletionTimestamp != nil && *r.DeletionTimestamp < unexpired
			if !expired && !yield(r, err) {
				return
			}
		}
	}
	_, err = checkpoint.Write(p.Context(), p.mem, state, checkpoint.WriteOptions{})
	p.must(err)
	name := classicName(s.Version)
	p.texts[name], _, err = p.mem.Get(p.Context(), name, 1<<20)
	p.must(err)
	p.mem.SetModTime(name, turn(s.Version))
}

func (p *pastLog) delete(names ...string) {
	for _, name := range names {
		p.must(p.mem.Delete(p.Context(), name))
	}
}

// entry returns the entry of a file, or false if it is missing.
func (p *pastLog) entry(name string) (logstore.Entry, bool) {
	_, entry, err := p.mem.Get(p.Context(), name, 1<<20)
	return entry, err == nil
}

func (p *pastLog) has(name string) bool {
	_, ok := p.entry(name)
	return ok
}

// A fable is a random history, and the truth about it.
type fable struct {
	*pastLog
	random      *rand.Rand
	newest      int64
	checkpoints []int64
	live        [][]string     // the files before each version
	late        map[int64]bool // the commits that the table doesn't have
	adds        map[int64]bool // the commit under that name adds a file
	misleads    bool           // a base is there although a later name was freed
	honestTimes bool           // each file has the time at which it got its name
}

func (f *fable) oneIn(n int) bool { return f.random.IntN(n) == 0 }

// draw returns a commit that follows on the files of the version before.
func (f *fable) draw(version int64, writer string) (text string, live []string) {
	live = slices.Clone(f.live[version])
	name := fmt.Sprint(writer, version)
	if len(live) > 0 && f.oneIn(3) {
		i := f.random.IntN(len(live))
		millis := f.random.Int64N(1000)
		if f.oneIn(2) {
			millis += unexpired
		}
		text = removingLine(live[i], millis)
		live = slices.Delete(live, i, i+1)
	}
	if f.oneIn(6) {
		text += batchLine("app", version)
	}
	f.adds[version] = !f.oneIn(4)
	if f.adds[version] {
		text += addingLine(name)
		live = append(live, name)
	}
	return text + emptyLine, live
}

func newFable(t *testing.T, seed uint64) *fable {
	f := &fable{
		pastLog: newPastLog(t), random: rand.New(rand.NewPCG(seed, 0)), live: make([][]string, 2),
		late: map[int64]bool{}, adds: map[int64]bool{}, honestTimes: true,
	}
	f.newest = 3 + f.random.Int64N(8)
	for version := int64(1); version <= f.newest; version++ {
		text, live := f.draw(version, "f")
		f.commit(version, text)
		f.live = append(f.live, live)
		if f.oneIn(4) || version == f.newest && f.checkpoints == nil {
			f.checkpoint()
			f.checkpoints = append(f.checkpoints, version)
		}
	}
	f.cleanUp(f.checkpoints[f.random.IntN(len(f.checkpoints))])
	for range f.random.IntN(4) {
		f.writeLate()
	}
	f.setClocks()
	return f
}

// cleanUp deletes some or all files before a checkpoint, in the order of one of the engines.
func (f *fable) cleanUp(kept int64) {
	var names []string // in Spark's order
	for _, name := range slices.Sorted(maps.Keys(f.texts)) {
		if name < classicName(kept) {
			names = append(names, name)
		}
	}
	order := f.random.IntN(3)
	if order > 0 {
		f.random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	}
	switch order {
	case 1: // ours
		isBase := func(name string) bool { return name == CommitName(0) || strings.Contains(name, "checkpoint") }
		others := slices.DeleteFunc(slices.Clone(names), isBase)
		names = append(slices.DeleteFunc(names, func(name string) bool { return !isBase(name) }), others...)
	case 2: // that of delta-rs, or of a person who may also delete the checkpoint's own commit
		f.misleads = true
		names = append(names, CommitName(kept))
	}
	f.delete(names[:f.random.IntN(len(names)+1)]...)
}

// writeLate lets a frozen writer deliver a commit, and maybe the checkpoint before it.
func (f *fable) writeLate() {
	version := f.random.Int64N(f.newest)
	if f.has(CommitName(version)) {
		return
	}
	text := creationLines("another table")
	if version > 0 {
		text, _ = f.draw(version, "late")
	}
	at := turn(f.newest + 1)
	if f.oneIn(2) { // the writer has stood still between its write and its link
		at = turn(version).Add(-time.Second)
		f.honestTimes = false
	}
	f.put(CommitName(version), []byte(text), at)
	f.late[version] = true
	f.misleads = f.misleads || version == 0
	if name := classicName(version - 1); f.texts[name] != nil && !f.has(name) && f.oneIn(2) {
		f.put(name, f.texts[name], at)
		f.misleads = true
	}
}

// setClocks may give the files wrong times.
func (f *fable) setClocks() {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(f.texts)), func(name string) bool { return !f.has(name) })
	anyTime := func() time.Time { return turn(f.random.Int64N(3*f.newest) - f.newest) }
	switch f.random.IntN(6) {
	case 0: // a copy
		for _, name := range names {
			f.mem.SetModTime(name, anyTime())
		}
	case 1:
		for _, name := range names {
			f.mem.SetModTime(name, turn(1))
		}
	case 2, 3: // slow checkpoints, and one wrong clock
		for _, version := range f.checkpoints {
			if f.has(classicName(version)) {
				f.mem.SetModTime(classicName(version), turn(version+f.random.Int64N(3)))
			}
		}
		f.mem.SetModTime(names[f.random.IntN(len(names))], anyTime())
	default:
		return
	}
	f.honestTimes = false
}

// isChained reports whether commits lead back from a version to version 0 or to a checkpoint.
func (f *fable) isChained(version int64) bool {
	return f.has(CommitName(version)) && (version == 0 || f.has(classicName(version)) ||
		f.has(classicName(version-1)) || f.isChained(version-1))
}

// ahead returns whether a checkpoint covers a version, and whether commits up to the next one are missing.
func (f *fable) ahead(version int64) (covered, gap bool) {
	for v := version; v <= f.newest; v++ {
		gap = gap || !f.has(CommitName(v))
		if f.has(classicName(v)) && (v > version || !f.checkpointLooksLate(v)) {
			return true, gap
		}
	}
	return false, false
}

// checkpointLooksLate reports whether the checkpoint of a version is newer than a later one.
func (f *fable) checkpointLooksLate(version int64) bool {
	own, _ := f.entry(classicName(version))
	return slices.ContainsFunc(f.checkpoints, func(later int64) bool {
		e, ok := f.entry(classicName(later))
		return ok && later > version && e.ModTime.Before(own.ModTime)
	})
}

// mayLookLate reports whether a commit's file is newer than a file of its version or a later one.
func (f *fable) mayLookLate(version int64) bool {
	own, _ := f.entry(CommitName(version))
	for name := range f.texts {
		if e, ok := f.entry(name); ok && name >= classicName(version) && e.ModTime.Before(own.ModTime) {
			return true
		}
	}
	return false
}

func (f *fable) String() (text string) {
	for _, name := range slices.Sorted(maps.Keys(f.texts)) {
		if e, ok := f.entry(name); ok {
			text += fmt.Sprintf("\n%s at %s", name, e.ModTime.Sub(turn(0)))
		}
	}
	return fmt.Sprint(text, "\nlate: ", f.late, "\nadds: ", f.adds)
}

func (f *fable) checkPlace(version int64) Place {
	place, err := f.log().Locate(f.Context(), version)
	f.must(err)
	covered, gap := f.ahead(version)
	shows := f.adds[version] || version == 0 // the checkpoint shows whether the table has the commit
	var wrong bool
	switch {
	case f.late[version] && place == InForce:
		wrong = shows || !f.misleads || f.honestTimes
	case f.late[version]:
		wrong = place != Buried && shows && f.honestTimes
	case place == Buried: // only after a wrong clock, and if the log has no sign of the commit or no change to lose
		wrong = !f.mayLookLate(version) || !gap && len(f.late) == 0 && string(f.texts[CommitName(version)]) != emptyLine
	case place == InForce:
		wrong = covered && !f.isChained(version)
	default:
		mayBeHidden := gap || !shows && f.mayLookLate(version) || len(f.late) > 0 && f.misleads
		wrong = !covered || f.isChained(version) && !mayBeHidden
	}
	if wrong {
		f.Errorf("version %d is %s in%s", version, place, f)
	}
	return place
}

func (f *fable) checkWinners(read int64) (followed bool) {
	_, err := f.log().After(f.Context(), read)
	if gap, ok := errors.AsType[*GapError](err); err != nil && (!ok || !gap.CleanedUp) {
		f.Fatalf("after version %d: %v", read, err)
	}
	mustFail, mayFail := false, false
	for version := read + 1; version <= f.newest; version++ {
		beginsChain := version == read+1 && !f.isChained(read)
		detected := !f.misleads || f.adds[version] && (f.honestTimes || beginsChain)
		mustFail = mustFail || !f.isChained(version) || f.late[version] && detected
		nearOldestBase := !f.isChained(max(version-2, 0))
		mayFail = mayFail || f.late[version] || !f.adds[version] && f.mayLookLate(version) && nearOldestBase
	}
	if err == nil && mustFail || err != nil && !mustFail && !mayFail {
		f.Errorf("after version %d: %v in%s", read, err, f)
	}
	return err == nil
}

// Invariant 10.
func TestPlacesInRandomHistories(t *testing.T) {
	seeds := allcases.Share[uint64](100, 500)
	seen := map[string]int{}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			f := newFable(t, seed)
			for version := range f.newest + 1 {
				if f.has(CommitName(version)) {
					seen[fmt.Sprintf("late=%t %s", f.late[version], f.checkPlace(version))]++
				}
				seen[fmt.Sprint("followed=", f.checkWinners(version))]++
			}
		})
	}
	t.Log(seen)
}

// Version 2 has a commit, and version 3 a checkpoint. The chain holds, unless the test cuts it.
func TestWhatTheNextCheckpointShows(t *testing.T) {
	const property = `"a":"b"`
	for _, tt := range []struct {
		name             string
		real, next, late string // of versions 2 and 3, and what has replaced the first; empty if nothing has
		// The places if its time is innocent, if it looks late, and if it also is cut off.
		innocent, looksLate, cutOff Place
	}{
		{"an add", addingLine("a"), emptyLine, "", InForce, InForce, Unclear},
		{"an add that was removed", addingLine("a"), removingLine("a", 1), "", InForce, InForce, Unclear},
		{"a remove", removingLine("one", unexpired), emptyLine, "", InForce, InForce, Unclear},
		{"a remove that has expired", removingLine("one", 1), emptyLine, "", InForce, Unclear, Unclear},
		{"a remove that was undone", removingLine("one", 1), addingLine("one"), "", InForce, Unclear, Unclear},
		{"a remove without a time", `{"remove":{"path":"one","dataChange":true}}`, emptyLine, "",
			InForce, InForce, Unclear},
		{"a batch", batchLine("app", 1), emptyLine, "", InForce, InForce, Unclear},
		{"a batch before another", batchLine("app", 1), batchLine("app", 2), "", InForce, Unclear, Unclear},
		{"a property", metadataLine("table", property), emptyLine, "", InForce, InForce, Unclear},
		{"a late add", emptyLine, emptyLine, addingLine("a"), Unclear, Buried, Buried},
		{"another spelling", addingLine("a b"), emptyLine, addingLine("a%20b"), InForce, InForce, Unclear},
		{"a late add that was retried", emptyLine, addingLine("a"), addingLine("a"), InForce, Unclear, Unclear},
		{"a late add of a removed file", removingLine("one", unexpired), emptyLine, addingLine("one"),
			Unclear, Unclear, Unclear},
		{"the same with a new file", removingLine("one", unexpired), emptyLine, addingLine("one") + addingLine("a"),
			Unclear, Unclear, Unclear},
		{"late adds, of which the table has one", addingLine("a"), emptyLine, addingLine("a") + addingLine("b"),
			Unclear, Unclear, Unclear},
		{"a late add with the table's batch", batchLine("app", 1), emptyLine, batchLine("app", 1) + addingLine("a"),
			Unclear, Buried, Buried},
		{"a late add before another remove", emptyLine, removingLine("one", 1), addingLine("a"),
			Unclear, Buried, Buried},
		{"a late remove", emptyLine, emptyLine, removingLine("one", unexpired), Unclear, Buried, Buried},
		{"a late remove beside another", removingLine("one", unexpired), emptyLine, removingLine("one", unexpired+1),
			InForce, Unclear, Unclear},
		{"a late batch", batchLine("app", 1), emptyLine, batchLine("app", 2), Unclear, Buried, Buried},
		{"a late property", emptyLine, emptyLine, metadataLine("table", property), Unclear, Buried, Buried},
		{"a damaged commit", emptyLine, emptyLine, "{", InForce, Unclear, Unclear},
	} {
		p := newPastLog(t)
		p.commit(1, addingLine("one"))
		p.commit(2, tt.real)
		p.commit(3, tt.next)
		p.checkpoint()
		if tt.late != "" {
			p.commit(2, tt.late)
		}
		check := func(state string, want Place) {
			if got, err := p.log().Locate(t.Context(), 2); got != want || err != nil {
				t.Errorf("%s, %s: %s, %v, want %s", tt.name, state, got, err, want)
			}
		}
		check("innocent", tt.innocent)
		p.mem.SetModTime(CommitName(2), turn(9))
		check("looks late", tt.looksLate)
		p.delete(CommitName(0))
		check("cut off", tt.cutOff)
	}
}

// The commit that has removed the file is gone, and the clock of the file's writer was ahead.
func TestATombstoneKeepsACommitFromBeingBuried(t *testing.T) {
	p := newPastLog(t)
	p.commit(1, addingLine("a"))
	p.commit(2, removingLine("a", unexpired))
	p.commit(3, emptyLine)
	p.checkpoint()
	p.delete(CommitName(0), CommitName(2))
	p.mem.SetModTime(CommitName(1), turn(9))
	if got, err := p.log().Locate(t.Context(), 1); got != Unclear || err != nil {
		t.Errorf("%s, %v", got, err)
	}
}

func TestNoLateCommitIsInForceAfterAFailedRequest(t *testing.T) {
	p := newPastLog(t)
	for version := int64(1); version <= 3; version++ {
		p.commit(version, addingLine(fmt.Sprint(version)))
	}
	p.checkpoint()
	p.put(CommitName(2), []byte(addingLine("late")), turn(9))
	for _, failure := range []error{logstore.ErrDenied, logstore.ErrNotFound} {
		for failing := int64(1); ; failing++ {
			faulty := func() *storetest.FaultyStore {
				return storetest.Faulty(p.mem, func(c storetest.Call) storetest.Fault {
					if c.N == failing {
						return storetest.Fail(failure)
					}
					return nil
				})
			}
			if _, err := Open(faulty(), Options{}).After(t.Context(), 1); err == nil {
				t.Errorf("followed after request %d has failed with %v", failing, failure)
			}
			store := faulty()
			if place, _ := Open(store, Options{}).Locate(t.Context(), 2); place == InForce {
				t.Errorf("in force after request %d has failed with %v", failing, failure)
			}
			if store.Calls() < failing {
				break
			}
		}
	}
}

// A reader has seen a version, and later lists the commits after it. They include a checkpoint.
func TestRequestsOfPassingACheckpoint(t *testing.T) {
	for _, tt := range []struct {
		name        string
		base, read  int64 // base is 0 without a checkpoint
		seen        int64 // the newest version that the log has opened
		pause       time.Duration
		property    string
		wantListing []int64 // the versions at which the listings begin
	}{
		{"at once", 200, 205, 205, 0, "", []int64{205}},
		{"after a pause", 200, 205, 205, time.Minute, "", []int64{200}},
		{"with a short retention", 200, 205, 205, 0, `"delta.logRetentionDuration":"1 second"`, []int64{200}},
		{"without an earlier checkpoint", 0, 5, 5, time.Minute, "", []int64{0}},
		{"from an older version", 200, 205, 207, 0, "", []int64{105}},
		{"after a pause in a long tail", 200, 350, 350, time.Minute, "", []int64{350, 250, 0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPastLog(t)
			p.commit(0, creationLines("table", tt.property))
			var froms []int64
			store := storetest.Faulty(listingsOf{p.mem, &froms}, func(storetest.Call) storetest.Fault { return nil })
			log := Open(store, Options{})
			for version := int64(1); version <= tt.read+2; version++ {
				p.commit(version, emptyLine)
				if version == tt.base || version == tt.read+2 {
					p.checkpoint()
				}
				if version == tt.seen {
					_, err := log.Head(t.Context())
					p.must(err)
				}
			}
			time.Sleep(tt.pause)
			froms = nil
			before := store.Calls()
			if got, err := log.After(t.Context(), tt.read); len(got) != 2 || err != nil {
				t.Errorf("%s: %v, %v", tt.name, got, err)
			}
			if calls := store.Calls() - before; !slices.Equal(froms, tt.wantListing) || calls != int64(len(froms)) {
				t.Errorf("%s: %d requests, with listings from %v", tt.name, calls, froms)
			}
		})
	}
}

// listingsOf records the versions at which the listings of a store begin.
type listingsOf struct {
	logstore.Store
	froms *[]int64
}

func (s listingsOf) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	from, _ := versionOf(path.Base(startAfter), "")
	*s.froms = append(*s.froms, from)
	return s.Store.List(ctx, dir, startAfter)
}

func TestACopyCostsOneReadOfACheckpoint(t *testing.T) {
	const newest = 12
	p := newPastLog(t)
	for version := int64(1); version <= newest; version++ {
		p.commit(version, addingLine(fmt.Sprint(version)))
		p.mem.SetModTime(CommitName(version), turn(2*newest-version))
		if version%4 == 0 {
			p.checkpoint()
		}
	}
	store := storetest.Faulty(p.mem, func(c storetest.Call) storetest.Fault {
		if c.Name == classicName(8) || c.Name == classicName(newest) {
			t.Errorf("a request for %s", c.Name)
		}
		return nil
	})
	if got, err := Open(store, Options{}).After(t.Context(), 0); len(got) != newest || err != nil {
		t.Errorf("%v, %v", got, err)
	}
}

// The checkpoint lacks the commit's file.
func TestALateCommitBesideItsOwnCheckpoint(t *testing.T) {
	p := newPastLog(t)
	log := p.log()
	p.commit(1, addingLine("a"))
	p.checkpoint()
	p.put(CommitName(1), []byte(addingLine("late")), turn(9))
	if got, err := log.After(t.Context(), 0); err == nil {
		t.Errorf("the winners are %v", got)
	}
	if got, err := log.Locate(t.Context(), 1); got != Buried || err != nil {
		t.Errorf("%s, %v", got, err)
	}
}

// A retry has committed the file of a late commit, and a later version has removed it.
func TestTheRemovalOfARetrysFileDoesNotVouchForALateCommit(t *testing.T) {
	p := newPastLog(t)
	p.commit(1, emptyLine)
	p.commit(2, addingLine("a"))
	p.commit(3, removingLine("a", unexpired))
	p.checkpoint()
	p.put(CommitName(1), []byte(addingLine("a")), turn(9))
	if got, err := p.log().Locate(t.Context(), 1); got != Unclear || err != nil {
		t.Errorf("%s, %v", got, err)
	}
}

// Only a good commit that looks late shows that the times of a log mislead. Version 3 is late.
func TestOtherSuspectsDoNotExcuseALateCommit(t *testing.T) {
	for name, arrange := range map[string]func(*pastLog){
		"an empty one": func(p *pastLog) { p.put(CommitName(2), []byte(emptyLine), turn(9)) },
		"one that the table has in part": func(p *pastLog) {
			p.put(CommitName(2), []byte(addingLine("2")+addingLine("other")), turn(9))
		},
		"one that begins the chain": func(p *pastLog) { p.delete(CommitName(1)) },
	} {
		p := newPastLog(t)
		for version := int64(1); version <= 4; version++ {
			p.commit(version, addingLine(fmt.Sprint(version)))
			if version%2 == 0 {
				p.checkpoint()
			}
		}
		p.mem.SetModTime(classicName(2), turn(10))
		p.put(CommitName(3), []byte(addingLine("late")), turn(9))
		arrange(p)
		_, err := p.log().After(t.Context(), 1)
		if gap, ok := errors.AsType[*GapError](err); !ok || gap.Missing[0].Last != 3 {
			t.Errorf("%s: %v", name, err)
		}
	}
}
