package conflict

import (
	"bytes"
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

	"github.com/google/uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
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
			if f, ok := errors.AsType[*Conflict](q.err(name)); !ok || f.Winner.Version != 1 || f.Winner.TxnID != a.TxnID {
				t.Errorf("%s: %v", name, f)
			}
		}
		want := []AcceptedOffer{
			{TxnID: "a", Operation: "MERGE", UserMetadata: "by a"}, {TxnID: "b", Operation: "MERGE", UserMetadata: "by b"},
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
	m.file = m.rowTable.file(uuid.NewString()+".parquet", ids...)
	m.file.BaseRowID, m.file.DefaultRowCommitVersion = ptr(int64(0)), ptr(int64(0))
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
	actions, vectors, err := Engine{Open: OpenFrom(m.store)}.MarkRows(context.Background(), txn, m.file, deletionvector.Of(id))
	if err != nil {
		m.t.Fatal(err)
	}
	m.put(vectors[0].Path, vectors[0].Data)
	txn.Actions = append(actions, m.rowTable.file(uuid.NewString()+".parquet", id, 1000))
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
		if got.err != nil || got.TxnID != got.Written.Info.TxnID() || m.lacks(got.Written) != positions(1, 2) {
			t.Errorf("%+v", got)
		}
	})
}

func TestAMemberIsCheckedAgainstFewWinners(t *testing.T) {
	store := newTable(t)
	c := newCommitter(t, store, sharingChanges().CommitOptions)
	var v sharedVersion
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

// offering returns a table in which a collector seems to be at work, and a queue whose groups are offered to it.
func offering(t *testing.T) (office, *queue) {
	o := newOffice(t)
	q := gathering(t, o.store, sharingChanges())
	if err := q.g.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	o.put(deltalog.CommitName(1),
		fmt.Sprintf(`{"commitInfo":{"timestamp":%d,%q:true}}`, time.Now().UnixMilli(), collectingKey))
	if err := q.g.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	return o, q
}

// awaitOffer waits until the group of a queue is offered, and returns the only offer.
func (o office) awaitOffer() (name string, data []byte) {
	time.Sleep(time.Second + time.Millisecond)
	for e := range o.store.List(o.Context(), offersDir, "") {
		if data != nil {
			o.Fatal("there are several offers")
		}
		name = e.Name
		data, _, _ = o.store.Get(o.Context(), name, maxOfferBytes)
	}
	return name, data
}

// Invariant 12.
func TestARefusedMemberOfAnOfferFailsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, q := offering(t)
		rival := replacing(t, o.store, "rival", 2)
		for id, name := range []string{"a", "b", "loses", "c"} {
			q.submit(t.Context(), name, replacing(t, o.store, name, id))
		}
		ctx, leave := context.WithCancel(t.Context())
		q.submit(ctx, "leaves and wins", replacing(t, o.store, "d", 4))
		q.submit(ctx, "leaves and loses", replacing(t, o.store, "e", 0))
		name, _ := o.awaitOffer()
		leave()
		o.offer(rival)
		o.store.SetModTime(name, time.Now().Add(time.Millisecond)) // so that the rival comes first
		o.wantVersions("[rival a b c d]-1")

		for _, name := range []string{"a", "b", "c"} {
			if got := <-q.answers[name]; got.err != nil || got.Version != 2 || got.TxnID != name || !got.Shared {
				t.Errorf("%s: %+v", name, got)
			}
		}
		if err := q.err("loses"); !errors.Is(err, ErrConflict) {
			t.Errorf("loses: %v", err)
		}
		for name, want := range map[string]Fate{"leaves and wins": Landed, "leaves and loses": Lost} {
			unknown, ok := errors.AsType[*OutcomeUnknownError](q.err(name))
			if !ok {
				t.Fatalf("%s: the outcome is known", name)
			}
			if fate, err := q.g.Resolve(t.Context(), unknown); fate != want || err != nil {
				t.Errorf("%s: %v, %v", name, fate, err)
			}
		}
	})
}

// Earlier collectors know only offers of one transaction. They must refuse a group, and not commit its first member
// with the actions of all.
func TestAGroupIsCommittedIfTheCollectorDoesNotKnowGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, q := offering(t)
		q.submit(t.Context(), "a", replacing(t, o.store, "a", 1))
		q.submit(t.Context(), "b", replacing(t, o.store, "b", 2))
		name, data := o.awaitOffer()
		seal, body, _ := bytes.Cut(data, []byte("\n"))
		header, _, _ := bytes.Cut(body, []byte("\n"))
		const member = `"groupMemberBytes"`
		if !bytes.Contains(seal, []byte(`Offer":1,`)) || !bytes.Contains(header, []byte(member)) {
			t.Fatalf("the offer is %s", data)
		}
		o.put(name, string(sealOffer(bytes.ReplaceAll(body, []byte(member), []byte(`"unknown"`)))))
		o.wantVersions("[]-1", "[a b]-0") // the writer has tried again
		if a, b := q.version("a"), q.version("b"); a != 3 || b != 3 {
			t.Errorf("versions %d and %d", a, b)
		}
	})
}

func TestAMemberThatCannotBeOfferedHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, q := offering(t)
		binary := replacing(t, o.store, "binary", 2)
		binary.ReadDomains = []string{"\xff"}
		q.submit(t.Context(), "a", replacing(t, o.store, "a", 1))
		q.submit(t.Context(), "binary", binary)
		q.submit(t.Context(), "b", replacing(t, o.store, "b", 3))
		o.awaitOffer()
		o.wantVersions("[a b]-0")
		if q.version("a") != 2 || q.version("b") != 2 || q.version("binary") != 3 {
			t.Error("the versions are wrong")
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
