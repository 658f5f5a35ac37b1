package conflict

import (
	"context"
	"errors"
	"fmt"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
)

// sharingChanges returns the options of a group committer whose changes share versions in any table.
func sharingChanges() GroupOptions {
	o := GroupOptions{ShareVersions: true}
	o.Mode, o.RowLevel = Stats, true
	return o
}

// gathering returns a queue in which the transactions of the next second form one group.
func gathering(t *testing.T, store logstore.Store, o GroupOptions) *queue {
	o.MaxDelay = time.Second
	g := newGroup(t, store, o)
	t.Cleanup(g.Close)
	return &queue{t: t, g: g, answers: map[string]chan answer{}}
}

// replacing returns a MERGE that replaces the file of an id, which is named after it.
func replacing(t testing.TB, store logstore.Store, name string, id int, more ...string) *Transaction {
	info := fmt.Sprintf(`{"commitInfo":{"txnId":%q,"operation":"MERGE","userMetadata":"by %[1]s"}}`, name)
	txn := readTxn(t, store, append(more, remove(fmt.Sprint(id)), add(name, statsOfID(id)), info)...)
	txn.Reads, txn.ReadFiles = []Read{{SQL: fmt.Sprint("id = ", id)}}, []ReadFile{{Path: fmt.Sprint(id)}}
	return txn
}

// Invariant 12.
func TestChangesShareAVersionIfAsked(t *testing.T) {
	for _, tt := range []struct {
		name       string
		properties []string
		option     bool
		want       []int64
	}{
		{"by default", nil, false, []int64{1, 2, 3, 4, 5}},
		{"by the property", []string{sharesVersions}, false, []int64{1, 1, 2, 3, 3}},
		{"by the option", nil, true, []int64{1, 1, 2, 3, 3}},
	} {
		synctest.Test(t, func(t *testing.T) {
			store, o := tableOf(t, basicProtocol, table(tt.properties...)), sharingChanges()
			o.ShareVersions = tt.option
			q := gathering(t, store, o)
			names := []string{"a", "b", "own", "c", "d"}
			for id, name := range names {
				txn := replacing(t, store, name, id)
				txn.OwnVersion = name == "own"
				q.submit(t.Context(), name, txn)
			}
			var got []int64
			for _, name := range names {
				got = append(got, q.version(name))
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("%s: versions %v, want %v", tt.name, got, tt.want)
			}
		})
	}
}

// Invariant 12.
func TestAConflictInAGroupCostsOnlyItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, o := newTable(t), sharingChanges()
		var counters Counters
		o.Observer = &counters
		q := gathering(t, store, o)
		q.submit(t.Context(), "a", replacing(t, store, "a", 1))
		q.submit(t.Context(), "same file", replacing(t, store, "same", 1))
		missesARow := replacing(t, store, "misses", 2)
		missesARow.Reads = []Read{{SQL: "id <= 2"}}
		q.submit(t.Context(), "misses a row", missesARow)
		q.submit(t.Context(), "b", replacing(t, store, "b", 2))

		a := <-q.answers["a"]
		if a.err != nil || a.Version != 1 || q.version("b") != 1 {
			t.Fatalf("%+v", a)
		}
		for _, name := range []string{"same file", "misses a row"} {
			f, ok := errors.AsType[*Conflict](q.err(name))
			if !ok || f.Winner.Version != 1 || f.Winner.TxnID != a.Written.Info.TxnID() {
				t.Errorf("%s: %v", name, f)
			}
		}
		want := []offerfile.Acceptance{
			{TxnID: "a", Operation: "MERGE", UserMetadata: "by a"},
			{TxnID: "b", Operation: "MERGE", UserMetadata: "by b"},
		}
		if got := SharedVersionOf(a.Written); !slices.Equal(got.Accepted, want) || *a.Written.Info.IsBlindAppend() {
			t.Errorf("the version is\n%s", lines(t, store, 1))
		}
		if counters.Members.Load() != 2 || counters.Conflicts.Load() != 2 || counters.Attempts.Load() != 1 {
			t.Errorf("counted %s", &counters)
		}
	})
}

// The first member conflicts with another writer, so its conflict with the second must not count.
func TestAMemberThatIsNotCommittedIsNoWinner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newTable(t)
		q := gathering(t, store, sharingChanges())
		first := replacing(t, store, "a", 1)
		first.Reads = []Read{{SQL: "id IN (1, 9)"}}
		q.submit(t.Context(), "a", first)
		q.submit(t.Context(), "b", replacing(t, store, "b", 1))
		if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(1), []byte(add("w", statsOfID(9)))); err != nil {
			t.Fatal(err)
		}
		if err := q.err("a"); !errors.Is(err, ConcurrentAppend) || q.version("b") != 2 {
			t.Errorf("a: %v", err)
		}
	})
}

func TestNoBatchOvertakesAnEarlierOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newTable(t)
		q := gathering(t, store, sharingChanges())
		q.submit(t.Context(), "other", replacing(t, store, "other", 1))
		q.submit(t.Context(), "earlier", readTxn(t, store, add("rows", statsOfID(7)), batch("app", 1)))
		q.submit(t.Context(), "later", replacing(t, store, "later", 2, batch("app", 2)))
		q.version("other")
		q.version("earlier")
		if err := q.err("later"); !errors.Is(err, ConcurrentTransaction) || errors.Is(err, ErrAlreadyCommitted) {
			t.Errorf("later: %v", err)
		}
	})
}

// A oneFileTable has one file with the ids 0 to 99, and row tracking.
type oneFileTable struct {
	*rowTable
	file *action.Add
}

func newOneFileTable(t *testing.T, properties ...string) oneFileTable {
	m := oneFileTable{rowTable: newRowTable(t)}
	var ids []int64
	for id := range int64(100) {
		ids = append(ids, id)
	}
	m.file = m.rowTable.file(uuid.New().String()+".parquet", ids...)
	m.file.BaseRowID, m.file.DefaultRowCommitVersion = new(int64(0)), new(int64(0))
	m.store = tableWith(t, m.store, listing("deletionVectors", "deletionVectors rowTracking domainMetadata"),
		table(append(properties, propDeletionVectors+"=true")...), mark(99), text([]action.Action{m.file}))
	return m
}

func tableWith(t *testing.T, store logstore.Store, lines ...string) logstore.Store {
	if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(0), []byte(strings.Join(lines, "\n"))); err != nil {
		t.Fatal(err)
	}
	return store
}

// update returns a transaction that marks the row of an id, and adds a file with that id and one that nobody reads.
func (m oneFileTable) update(id int64) *Transaction {
	txn := readTxn(m.t, m.store)
	txn.Reads, txn.ReadFiles = []Read{{SQL: fmt.Sprint("id = ", id)}}, []ReadFile{{Path: m.file.Path}}
	txn.ByRows = true
	engine := Engine{Open: OpenFrom(m.store)}
	actions, vectors, err := engine.MarkRows(context.Background(), txn, m.file, deletionvector.Of(id))
	if err != nil {
		m.t.Fatal(err)
	}
	m.put(vectors[0].Path, vectors[0].Data)
	txn.Actions = append(actions, m.rowTable.file(uuid.New().String()+".parquet", id, 1000))
	txn.Describe("UPDATE", "test")
	return txn
}

// lacks returns the rows that the file lacks after a commit.
func (m oneFileTable) lacks(c *deltalog.Commit) string {
	for a := range c.Adds() {
		if a.Path == m.file.Path {
			v, err := rows.Source{Table: m.store}.Vector(context.Background(), a.DeletionVector, 100)
			if err != nil || *a.BaseRowID != 0 || len(c.Removes) != 1 {
				m.t.Fatalf("%v: %s", err, lines(m.t, m.store, c.Version))
			}
			return v.String()
		}
	}
	return "the file is not added"
}

// Each member has to read the vectors and the new rows of all before it. That takes one round trip for all of them.
// Invariant 12.
func TestTheMarksOfAGroupBecomeOneVector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members = 30
		m := newOneFileTable(t)
		distant := storetest.Distant(m.store)
		q := gathering(t, distant, sharingChanges())
		var marked []int64
		for id := range int64(members) {
			q.submit(t.Context(), fmt.Sprint(id), m.update(id))
			marked = append(marked, id)
		}
		q.submit(t.Context(), "same row", m.update(7))
		began := time.Now().Add(time.Second)

		got := <-q.answers["0"]
		if trips := time.Since(began) / storetest.Trip; got.err != nil || trips > 3 {
			t.Fatalf("%d round trips, want one each for reading, the vectors and the commit: %v", trips, got.err)
		}
		if lacks := m.lacks(got.Written); lacks != positions(marked...) || len(Members(got.Written)) != members {
			t.Errorf("%d members, and the file lacks %s", len(Members(got.Written)), lacks)
		}
		var bases []int64
		for a := range got.Written.Adds() {
			if a.Path != m.file.Path {
				bases = append(bases, (*a.BaseRowID-100)/2)
			}
		}
		if !slices.Equal(bases, marked) || !slices.Contains(lines(t, m.store, 1), mark(99+2*members)) {
			t.Errorf("the row ids are wrong:\n%s", lines(t, m.store, 1))
		}
		if err := q.err("same row"); !errors.Is(err, ErrConflict) {
			t.Errorf("same row: %v", err)
		}
	})
}

func TestAGroupDoesNotReadTheVectorsThatItsCallersHaveMade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newOneFileTable(t)
		distant := storetest.Distant(m.store)
		q := gathering(t, distant, sharingChanges())
		index, err := OpenIndex(t.Context(), deltalog.Open(m.store, deltalog.Options{}), IndexOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer index.Close()
		for id := range int64(3) {
			txn, _ := index.Begin(t.Context())
			files, _ := index.SelectFiles(t.Context(), txn, Read{SQL: fmt.Sprint("id = ", id)})
			actions, vectors, err := Engine{}.MarkRows(t.Context(), txn, files[0], deletionvector.Of(id))
			if err != nil {
				t.Fatal(err)
			}
			if err := q.g.DataFiles().Table.Put(t.Context(), vectors[0].Path, vectors[0].Data); err != nil {
				t.Fatal(err)
			}
			clear(vectors[0].Data) // the caller may reuse it
			txn.Actions, txn.MarksRowsRead = actions, true
			q.submit(t.Context(), fmt.Sprint(id), txn)
		}
		var got answer
		_, sent := distant.Trips(func() { got = <-q.answers["2"] })
		if got.err != nil || m.lacks(got.Written) != positions(0, 1, 2) || len(sent) != 3 { // with the confirmation
			t.Errorf("%v, after the requests %v", got.err, sent)
		}
	})
}

// Invariant 12. The version loses to a writer that conflicts with its first member.
func TestAMemberKeepsNoMarksOfAVersionThatHasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newOneFileTable(t)
		q := gathering(t, m.store, sharingChanges())
		q.submit(t.Context(), "conflicts", m.update(1))
		q.submit(t.Context(), "stays", m.update(2))
		m.put(deltalog.CommitName(1), []byte(text([]action.Action{m.rowTable.file("winner", 1)})))
		if err := q.err("conflicts"); !errors.Is(err, ConcurrentAppend) {
			t.Errorf("conflicts: %v", err)
		}
		got := <-q.answers["stays"]
		if got.err != nil || m.lacks(got.Written) != positions(2) || got.Written.Removes[0].DeletionVector != nil {
			t.Errorf("%v: %s", got.err, lines(t, m.store, 2))
		}
	})
}

// Invariant 6. The caller leaves while a later member is checked against its transaction.
func TestTheMarksOfACallerWhoLeftAreNotWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newOneFileTable(t)
		q := gathering(t, m.store, sharingChanges())
		ctx, leave := context.WithCancel(t.Context())
		stays := m.update(2)
		stays.FindRow = func(context.Context, *action.Add, func(int64) bool) (int64, bool, error) {
			leave()
			time.Sleep(time.Millisecond)
			return 0, false, nil
		}
		q.submit(ctx, "leaves", m.update(1))
		q.submit(t.Context(), "stays", stays)
		if err := q.err("leaves"); !errors.Is(err, context.Canceled) || errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("leaves: %v", err)
		}
		got := <-q.answers["stays"]
		if got.err != nil || m.lacks(got.Written) != positions(2) {
			t.Errorf("%v: %s", got.err, lines(t, m.store, 1))
		}
	})
}

// Invariant 7. The first write takes effect after the second was sent.
func TestAGroupInDoubtWritesTheSameCommitAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newOneFileTable(t)
		var late func() error
		q := gathering(t, storetest.Faulty(m.store, func(c storetest.Call) storetest.Fault {
			if c.Op != storetest.PutIfAbsent || c.Name != deltalog.CommitName(1) {
				return nil
			}
			return func(_ context.Context, do func() error) error {
				if late == nil {
					late = do
					return logstore.ErrOutcomeUnknown
				}
				return errors.Join(late(), do())
			}
		}), sharingChanges())
		q.submit(t.Context(), "a", m.update(1))
		q.submit(t.Context(), "b", m.update(2))
		got := <-q.answers["a"]
		q.version("b")
		q.g.Close() // deletes the vectors that it takes for unused
		if got.err != nil || !Holds(got.Written, got.TxnID) || m.lacks(got.Written) != positions(1, 2) {
			t.Errorf("%+v", got)
		}
	})
}

func TestAMemberIsCheckedAgainstFewWinners(t *testing.T) {
	store := newTable(t)
	c := newCommitter(t, store, sharingChanges().CommitOptions)
	var v versionBuilder
	defer v.release()
	for id := range 1000 {
		m, err := c.prepare(t.Context(), replacing(t, store, fmt.Sprint("m", id), id))
		if err != nil {
			t.Fatal(err)
		}
		if joined, err := v.add(t.Context(), c.checker, m.candidate); !joined {
			t.Fatalf("member %d: %v", id, err)
		}
		if counts := v.members[id].counts; counts.Winners > 9 || counts.SkippedByStats != int64(id) {
			t.Fatalf("member %d: %+v", id, counts)
		}
	}
}

func TestChecksOfAGroupHaveProfilerLabels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, o := newOneFileTable(t), sharingChanges()
		o.Table, o.MaxMembers = "events", 2
		q := gathering(t, m.store, o)
		var labels sync.Map
		names := []string{"first", "against a member", "against a version"}
		txns := []*Transaction{m.update(0), m.update(1), m.update(2)}
		for i, name := range names {
			txn := txns[i]
			txn.FindRow = func(ctx context.Context, _ *action.Add, _ func(int64) bool) (int64, bool, error) {
				table, _ := pprof.Label(ctx, "deltaskip.table")
				phase, _ := pprof.Label(ctx, "deltaskip.phase")
				labels.Store(name, table+" "+phase)
				return 0, false, nil
			}
			q.submit(t.Context(), name, txn)
		}
		for _, name := range names[1:] {
			q.version(name)
			if got, _ := labels.Load(name); got != "events check" {
				t.Errorf("%s: the labels are %v", name, got)
			}
		}
	})
}

// The members have read different versions, all written by others.
func TestAGroupReadsTheVersionsBetweenItsMembersOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newTable(t)
		var counters Counters
		o := sharingChanges()
		o.Observer = &counters
		q := gathering(t, store, o)
		for id := range 3 {
			q.submit(t.Context(), fmt.Sprint(id), replacing(t, store, fmt.Sprint("m", id), id))
			if id < 2 {
				winner := add(fmt.Sprint("w", id), statsOfID(9))
				if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(int64(id+1)), []byte(winner)); err != nil {
					t.Fatal(err)
				}
			}
		}
		if q.version("0") != 3 || q.version("1") != 3 || q.version("2") != 3 || counters.Attempts.Load() != 1 {
			t.Errorf("counted %s", &counters)
		}
		if q.g.c.tail.commit(1) == nil {
			t.Error("the committer has forgotten a version that a later transaction may need")
		}
	})
}

func TestBeginAfterACommitTakesOneRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(newTable(t))
		index, err := OpenIndex(t.Context(), deltalog.Open(store, deltalog.Options{}), IndexOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer index.Close()
		g := newGroup(t, store, GroupOptions{})
		defer g.Close()
		for version := range int64(2) {
			var txn *Transaction
			trips, _ := store.Trips(func() { txn, err = index.Begin(t.Context()) })
			if err != nil || txn.ReadVersion != version || trips != 1 {
				t.Fatalf("%d round trips for version %d: %v", trips, version, err)
			}
			txn.Actions = parse(t, add(fmt.Sprint(version)))
			if _, err := g.Commit(t.Context(), txn); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A postponed member's files are safe only while a notice names them.
func TestAPostponedMemberPostsItsNoticeAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, o := newTable(t), sharingChanges()
		noticed := false
		q := gathering(t, storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
			if strings.Contains(c.Name, "/keep-") {
				noticed = c.Op != storetest.Delete
			}
			if c.Op == storetest.PutIfAbsent && c.Name == deltalog.CommitName(2) && !noticed {
				t.Error("the old file is committed without a notice")
			}
			return nil
		}), o)
		loser, old := replacing(t, store, "a", 1), replacing(t, store, "b", 1)
		loser.Reads = []Read{{SQL: "id IN (1, 9)"}}
		old.WrittenSince = time.Now().Add(-40 * time.Minute)
		q.submit(t.Context(), "loser", loser)
		q.submit(t.Context(), "old", old)
		err := errors.Join(store.Put(t.Context(), "b", []byte("rows")),
			store.Put(t.Context(), deltalog.CommitName(1), []byte(add("w", statsOfID(9)))))
		if err != nil || q.err("loser") == nil || q.version("old") != 2 {
			t.Errorf("the outcomes are wrong: %v", err)
		}
	})
}

// Invariant 6. The caller leaves the write of its group, and commits the transaction through another committer.
func TestAChangeIsResolvedByItsOwnID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, gate := newTable(t), make(chan struct{})
		defer close(gate)
		slow := storetest.Faulty(store, storetest.OnCall(storetest.PutIfAbsent, 1, storetest.Delay(gate)))
		q := gathering(t, slow, sharingChanges())
		ctx, cancel := context.WithTimeout(t.Context(), time.Second+time.Millisecond)
		defer cancel()
		txn := replacing(t, store, "a", 1)
		q.submit(ctx, "a", txn)
		q.submit(t.Context(), "b", replacing(t, store, "b", 2))
		unknown, _ := errors.AsType[*OutcomeUnknownError](q.err("a"))
		other := newCommitter(t, store, CommitOptions{})
		if _, err := other.Commit(t.Context(), txn); err != nil {
			t.Fatal(err)
		}
		if fate, err := other.Resolve(t.Context(), unknown); fate != Landed {
			t.Errorf("%v, %v", fate, err)
		}
	})
}

// Only Spark's maximum of a double proves that there is no NaN.
func TestMembersTrustTheStatisticsOfTheirEngine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := tableOf(t, basicProtocol,
			metadataLine(`{"type":"struct","fields":[{"name":"id","type":"double","nullable":true,"metadata":{}}]}`))
		q := gathering(t, store, sharingChanges())
		for id := range 4 {
			txn := replacing(t, store, fmt.Sprint("m", id), id)
			txn.Reads = []Read{{SQL: fmt.Sprint("id >= ", id)}}
			txn.CommitInfo.SetString("engineInfo", "Apache-Spark/4.0.0 Delta-Lake/4.0.0")
			q.submit(t.Context(), fmt.Sprint(id), txn)
		}
		if last := q.version("3"); last != 1 {
			t.Errorf("four members took %d versions", last)
		}
	})
}

func TestAppendsKeepTheirOrderUnlessChangesShareVersions(t *testing.T) {
	for shares, want := range map[bool]int64{false: 3, true: 1} {
		synctest.Test(t, func(t *testing.T) {
			store := newTable(t)
			q := gathering(t, store, GroupOptions{ShareVersions: shares})
			q.submit(t.Context(), "a", readTxn(t, store, add("a")))
			q.submit(t.Context(), "b", readTxn(t, store, add("b"), `{"commitInfo":{"userMetadata":"other"}}`))
			q.submit(t.Context(), "c", readTxn(t, store, add("c")))
			if got := q.version("c"); got != want {
				t.Errorf("version %d, want %d", got, want)
			}
		})
	}
}
