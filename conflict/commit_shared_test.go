package conflict

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/rows"
)

const sharesVersions = SharedVersionsProperty + "=true"

// An office is a table with shared versions in which a test makes offers and collects them by hand.
type office struct {
	*testing.T
	store *memstore.Store
}

func newOffice(t *testing.T, lines ...string) office {
	o := office{t, memstore.New()}
	if lines == nil {
		lines = []string{basicProtocol, table(sharesVersions)}
	}
	o.put(deltalog.CommitName(0), strings.Join(lines, "\n"))
	return o
}

// put writes a file, later than all before it.
func (o office) put(name, text string) {
	time.Sleep(time.Millisecond)
	if err := o.store.Put(o.Context(), name, []byte(text)); err != nil {
		o.Fatal(err)
	}
}

// txn returns a transaction with an id, which has read the newest version.
func (o office) txn(id string, lines ...string) *Transaction {
	return readTxn(o, o.store, append(lines, fmt.Sprintf(`{"commitInfo":{"txnId":%q}}`, id))...)
}

// file returns the offer that a writer with some options would make.
func (o office) file(txn *Transaction, options Options) (offerName, []byte) {
	c := newCommitter(o, o.store, CommitOptions{Options: options})
	m, err := c.prepare(o.Context(), txn)
	if err != nil {
		o.Fatal(err)
	}
	f, err := c.offerOf(m.candidate)
	if err != nil {
		o.Fatal(err)
	}
	body, err := encodeOffered(f, false)
	if err != nil {
		o.Fatal(err)
	}
	return offerfile.NewName(txn.ReadVersion + 1), offerfile.Seal(body)
}

func (o office) offer(txn *Transaction) offerName {
	name, data := o.file(txn, Options{Mode: Stats})
	o.put(name.Path(), string(data))
	return name
}

// collect lets a new process collect until nothing is left, and describes the versions that it wrote: their members,
// and the number of refusals.
func (o office) collect() (versions []string, commits []*deltalog.Commit) {
	c := newCommitter(o, o.store, CommitOptions{Mode: Stats})
	if err := c.Refresh(o.Context()); err != nil {
		o.Fatal(err)
	}
	before := c.Head().Version
	c.startCollector(maxSingles)
	c.sharing.running.Wait()
	commits, _ = c.tail.since("t", before+1)
	for _, commit := range commits {
		versions = append(versions, fmt.Sprintf("%v-%d", Members(commit), len(SharedVersionOf(commit).Refused)))
	}
	for e := range o.store.List(o.Context(), offerfile.Dir, "") {
		if _, isOffer := offerfile.ParseName(path.Base(e.Name)); isOffer {
			o.Errorf("%s is left", e.Name)
		}
	}
	return versions, commits
}

func (o office) wantVersions(want ...string) []*deltalog.Commit {
	o.Helper()
	got, commits := o.collect()
	if !slices.Equal(got, want) {
		o.Fatalf("collected %q, want %q", got, want)
	}
	return commits
}

func thatReads(txn *Transaction, sql string) *Transaction {
	txn.Reads = []Read{{SQL: sql}}
	return txn
}

func statsOfID(id int) string {
	return fmt.Sprintf(
		`"stats":"{\"numRecords\":1,\"minValues\":{\"id\":%d},\"maxValues\":{\"id\":%d},\"nullCount\":{\"id\":0}}"`, id,
		id)
}

// Invariant 12.
func TestWhatAVersionMayContain(t *testing.T) {
	const cdc = `{"cdc":{"path":"_change_data/%s","partitionValues":{},"size":1,"dataChange":false}}`
	for _, tt := range []struct {
		name   string
		offers func(o office) []*Transaction
		want   []string
	}{
		{"appends", func(o office) []*Transaction {
			return []*Transaction{o.txn("a", add("a"), batch("x", 1)), o.txn("b", add("b"), batch("y", 1))}
		}, []string{"[a b]-0"}},
		{"one txn for each application", func(o office) []*Transaction {
			return []*Transaction{o.txn("a", add("a"), batch("x", 1)), o.txn("b", add("b"), batch("x", 1))}
		}, []string{"[a]-0", "[]-1"}},
		{"one add for each file", func(o office) []*Transaction {
			return []*Transaction{o.txn("a", add("f")), o.txn("b", add("f")), o.txn("c", add("c"))}
		}, []string{"[a c]-0", "[b]-0"}},
		{"one remove for each file", func(o office) []*Transaction {
			return []*Transaction{o.txn("a", remove("old")), o.txn("b", remove("old"))}
		}, []string{"[a]-1"}},
		{"a transaction that is offered twice", func(o office) []*Transaction {
			return []*Transaction{o.txn("a", add("a")), o.txn("a", add("other"))}
		}, []string{"[a]-0", "[]-1"}},
		{"blind appends stay among themselves", func(o office) []*Transaction {
			return []*Transaction{
				o.txn("a", add("a", statsOfID(1))), thatReads(o.txn("b", add("b")), "id < 0"),
				o.txn("c", add("c", statsOfID(1))),
			}
		}, []string{"[a c]-0", "[b]-0"}},
		{"a member must not miss the rows of an earlier one", func(o office) []*Transaction {
			return []*Transaction{
				thatReads(o.txn("a", add("a", statsOfID(1))), "id = 1"),
				thatReads(o.txn("b", add("b", statsOfID(2))), "id = 2"),
				thatReads(o.txn("c", add("c", statsOfID(3))), "id = 2"),
			}
		}, []string{"[a b]-1"}},
		{"change data for all or for none", func(o office) []*Transaction {
			return []*Transaction{
				thatReads(o.txn("a", add("a", statsOfID(1)), fmt.Sprintf(cdc, "a")), "id = 1"),
				thatReads(o.txn("b", add("b", statsOfID(2))), "id = 2"),
				thatReads(o.txn("c", add("c", statsOfID(3)), fmt.Sprintf(cdc, "c")), "id = 3"),
			}
		}, []string{"[a c]-0", "[b]-0"}},
		{"no maintenance, domain or metadata", func(o office) []*Transaction {
			return []*Transaction{
				o.txn("a", add("old", `"dataChange":false`)), o.txn("b", domain("d", "{}")),
				o.txn("c", table(sharesVersions, "k=v")), o.txn("d", add("d")),
			}
		}, []string{"[d]-3"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOffice(t, listing("", "changeDataFeed domainMetadata"),
					table(sharesVersions, "delta.enableChangeDataFeed=true"), add("old"))
				offers := tt.offers(o)
				for _, txn := range offers {
					o.offer(txn)
				}
				first := o.wantVersions(tt.want...)[0]
				if want := len(offers[0].Reads) == 0 && len(first.Removes) == 0; *first.Info.IsBlindAppend() != want {
					t.Errorf("isBlindAppend is %t", !want)
				}
			})
		})
	}
}

func TestTheMarksOfOffersFollowACompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t, listing("deletionVectors", "deletionVectors"),
			table(sharesVersions, "delta.enableDeletionVectors=true"), add("a", stats(5)), add("b", stats(5)))
		marks := []*deletionvector.Vector{deletionvector.Of(2)}
		_, inline, err := deletionvector.Pack(marks, deletionvector.PackOptions{Inline: 100})
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range []string{"a", "b"} {
			txn := thatReads(o.txn(file, remove(file), add(file, stats(5))), "id > 0")
			txn.MarksRowsRead = true
			first[*action.Add](txn.Actions).DeletionVector = &inline[0]
			name, data := o.file(txn, Options{Mode: Stats, RowLevel: true, Compaction: true})
			o.put(name.Path(), string(data))
		}
		info := &action.CommitInfo{}
		sources := []CompactionSource{{Path: "a", NumRecords: 5}, {Path: "b", NumRecords: 5}}
		RecordCompaction(info, []CompactedFile{{Path: "ab", Sources: sources}})
		const moved = `"dataChange":false`
		o.put(deltalog.CommitName(1), strings.Join([]string{
			string(action.Append(nil, info)), remove("a", moved), remove("b", moved), add("ab", stats(10), moved),
		}, "\n"))

		compacted, err := o.wantVersions("[a b]-0")[0].Add(0)
		if err != nil {
			t.Fatal(err)
		}
		marked, err := rows.Source{Table: o.store}.Vector(t.Context(), compacted.DeletionVector, 10)
		if err != nil || compacted.Path != "ab" || !marked.Equal(deletionvector.Of(2, 7)) {
			t.Errorf("%s lacks the rows %v: %v", compacted.Path, marked, err)
		}
	})
}

func TestRowIDsAndTimestampOfASharedVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ahead = 4102444800000 // the clock of the last writer
		o := newOffice(t, `{"commitInfo":{"inCommitTimestamp":1}}`,
			listing("", "rowTracking domainMetadata inCommitTimestamp"),
			table(sharesVersions, "delta.enableInCommitTimestamps=true"), mark(9))
		o.offer(thatReads(o.txn("a", add("a", statsOfID(1))), "id = 1"))
		o.put(deltalog.CommitName(1),
			fmt.Sprintf("{\"commitInfo\":{\"inCommitTimestamp\":%d}}\n%s", int64(ahead), mark(19)))
		o.offer(thatReads(o.txn("b", add("b", stats(5))), "id = 2"))
		commit := o.wantVersions("[a b]-0")[0]
		want := []string{
			mark(25), add("a", statsOfID(1), `"baseRowId":20`, `"defaultRowCommitVersion":2`),
			add("b", stats(5), `"baseRowId":21`, `"defaultRowCommitVersion":2`),
		}
		got := lines(t, o.store, 2)
		if text(parse(t, got[1:]...)) != text(parse(t, want...)) || commit.Timestamp() != ahead+1 {
			t.Errorf("wrote\n%s", strings.Join(got, "\n"))
		}
	})
}

func TestTheWritersOptionsDecide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		likeDelta, data := o.file(thatReads(o.txn("off", add("a")), "id = 1"), Options{})
		o.put(likeDelta.Path(), string(data))
		o.offer(thatReads(o.txn("stats", add("b")), "id = 1"))
		o.put(deltalog.CommitName(1), add("winner", statsOfID(5)))
		refusal, _ := decides(o.wantVersions("[stats]-1")[0], likeDelta)
		if !strings.Contains(refusal, "ConcurrentAppendException with version 1") {
			t.Errorf("refused because %q", refusal)
		}
	})
}

// Invariant 13.
func TestABadOfferCostsOnlyItself(t *testing.T) {
	edit := func(old, new string) func([]byte) []byte {
		return func(data []byte) []byte {
			_, body, _ := bytes.Cut(data, []byte("\n"))
			return offerfile.Seal(bytes.Replace(body, []byte(old), []byte(new), 1))
		}
	}
	for reason, damage := range map[string]func([]byte) []byte{
		"not an offer": func([]byte) []byte { return nil },
		"checksum":     func(data []byte) []byte { return data[:bytes.LastIndex(data, []byte(`{"add"`))] },
		"format 2": func(data []byte) []byte {
			return bytes.Replace(data, []byte(`Offer":1`), []byte(`Offer":2`), 1)
		},
		"the limit is":      func(data []byte) []byte { return append(data, make([]byte, offerfile.MaxBytes)...) },
		"unknown field":     edit(`"tableId"`, `"onlyOnSundays":true,"tableId"`),
		"another table":     edit(`"tableId":"t"`, `"tableId":"u"`),
		"metadata":          edit(`"definition":"`, `"definition":"0`),
		"its read version":  edit(`"readVersion":0`, `"readVersion":7`),
		"unknown mode":      edit(`"mode":"off"`, `"mode":"magic"`),
		"lacks the id":      edit(`["bad"]`, `[]`),
		"announces 999":     edit(`"tableId"`, `"groupMemberBytes":999,"tableId"`),
		"the actions":       edit(`{"add":`, `{"add"`),
		"added twice":       edit(`"path":"y"`, `"path":"x"`),
		"table's directory": edit(`"path":"y"`, `"path":"../y"`),
	} {
		synctest.Test(t, func(t *testing.T) {
			o := newOffice(t)
			name, data := o.file(o.txn("bad", add("x"), add("y")), Options{})
			o.put(name.Path(), string(damage(data)))
			o.put(offerfile.Dir+"/something else", "is left alone")
			o.offer(o.txn("good", add("good")))
			if refusal, _ := decides(o.wantVersions("[good]-1")[0], name); !strings.Contains(refusal, reason) {
				t.Errorf("refused because %q, want %q", refusal, reason)
			}
		})
	}
}

// Invariant 12.
func TestOffersThatWereLeftBehindAreDeleted(t *testing.T) {
	for name, meanwhile := range map[string]func(o office, offer offerName, data []byte){
		"too old": func(office, offerName, []byte) { time.Sleep(offerfile.Lifetime) },
		"its last version has passed": func(o office, offer offerName, _ []byte) {
			for v := offer.From; v <= offer.Last(); v++ {
				o.put(deltalog.CommitName(v), `{"commitInfo":{}}`)
			}
		},
		"accepted by a collector that died before deleting it": func(o office, offer offerName, data []byte) {
			o.wantVersions("[a]-0")
			o.put(offer.Path(), string(data))
		},
		"withdrawn": func(o office, offer offerName, _ []byte) {
			c := newCommitter(o, storetest.Faulty(o.store,
				storetest.OnCall(storetest.Delete, 1, storetest.Fail(errors.ErrUnsupported))), CommitOptions{})
			defer c.Close()
			for range 2 {
				fate, err := c.Resolve(o.Context(),
					&OutcomeUnknownError{Version: offer.From, TxnID: "a", Offer: offer.String()})
				if fate != Lost || err != nil || c.Head().Version != 1 {
					o.Errorf("%v, %v, at version %d", fate, err, c.Head().Version)
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOffice(t)
				offer, data := o.file(o.txn("a", add("a")), Options{})
				o.put(offer.Path(), string(data))
				meanwhile(o, offer, data)
				o.wantVersions()
			})
		})
	}
}

// VACUUM can be told to keep nothing, which seems safe while no writer runs. But a writer that died may have left an
// offer. Invariant 12.
func TestAnOfferIsRefusedAfterAVacuum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		before := o.offer(o.txn("before", add("a")))
		o.put(deltalog.CommitName(1), `{"commitInfo":{"operation":"VACUUM START"}}`)
		o.put(deltalog.CommitName(2), `{"commitInfo":{"operation":"VACUUM END"}}`)
		o.offer(o.txn("after", add("b")))
		if refusal, _ := decides(o.wantVersions("[after]-1")[0], before); !strings.Contains(refusal, "VACUUM") {
			t.Errorf("refused because %q", refusal)
		}
	})
}

// A committer that only gets transactions which the caller has filled in knows no state of the table.
func TestACommitterThatKnowsNoVersionLeavesOffersToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.offer(o.txn("offered", add("a")))
		var logged bytes.Buffer
		observer := Log(slog.New(slog.NewTextHandler(&logged, nil)))
		c := newCommitter(t, o.store, CommitOptions{Observer: observer})
		read := o.txn("own", add("b"))
		own := &Transaction{Protocol: read.Protocol, Metadata: read.Metadata, Actions: read.Actions}
		if _, err := c.Commit(t.Context(), own); err != nil {
			t.Fatal(err)
		}
		c.startCollector(maxSingles)
		if c.Close(); strings.Contains(logged.String(), "nil pointer") {
			t.Error(&logged)
		}
		o.wantVersions("[offered]-0")
	})
}

// busy returns an office whose newest version says that some process collects offers.
func busy(t *testing.T) (office, *Committer) {
	o := newOffice(t)
	o.put(deltalog.CommitName(1),
		fmt.Sprintf(`{"commitInfo":{"timestamp":%d,%q:true}}`, time.Now().UnixMilli(), collectingKey))
	c := newCommitter(t, o.store, CommitOptions{})
	t.Cleanup(c.Close)
	first, err := c.checker.snapshotAt(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if c.Start(first.Head()); c.Refresh(t.Context()) != nil || !c.collectorAtWork() {
		t.Fatal("no collector is known")
	}
	return o, c
}

// The collector is gone. One writer waits for it in vain, and the next one commits as if there had never been a storm.
func TestAWriterAloneStopsOffering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, c := busy(t)
		for i, wantShared := range []bool{true, false} {
			got, err := c.Commit(t.Context(), o.txn(fmt.Sprint(i), add(fmt.Sprint(i))))
			if err != nil || got.Shared != wantShared || !Holds(got.Written, got.TxnID) {
				t.Errorf("%+v, %v", got, err)
			}
			time.Sleep(10 * time.Millisecond)
		}
		o.wantVersions()
	})
}

// Invariant 6.
func TestACallerLeavesAnOffer(t *testing.T) {
	for _, want := range []Fate{Landed, Lost} {
		synctest.Test(t, func(t *testing.T) {
			o, c := busy(t)
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
			defer cancel()
			_, err := c.Commit(ctx, o.txn("a", add("a")))
			var unknown *OutcomeUnknownError
			if !errors.As(err, &unknown) || !strings.Contains(err.Error(), "was offered as offer-") {
				t.Fatal(err)
			}
			if want == Landed {
				o.wantVersions("[a]-0")
			}
			if fate, err := c.Resolve(t.Context(), unknown); fate != want || err != nil {
				t.Errorf("%v, %v; want %v", fate, err, want)
			}
			c.Close()
			o.wantVersions()
		})
	}
}

func TestSharedVersionsAreRefusedWhereTheyCannotWork(t *testing.T) {
	for cause, tt := range map[string]struct {
		store    logstore.Store
		property string
	}{
		"catalog":                      {newManaged(t, &storetest.Mem{}), "delta.enableInCommitTimestamps=true"},
		"logRetentionDuration":         {newTable(t), "delta.logRetentionDuration=interval 30 seconds"},
		"deletedFileRetentionDuration": {newTable(t), "delta.deletedFileRetentionDuration=interval 5 minutes"},
	} {
		_, err := newCommitter(t, tt.store, CommitOptions{}).Commit(t.Context(),
			readTxn(t, tt.store, table(sharesVersions, tt.property)))
		if !errors.Is(err, ErrTransaction) || !strings.Contains(err.Error(), SharedVersionsProperty) ||
			!strings.Contains(err.Error(), cause) {
			t.Errorf("%s: %v", cause, err)
		}
	}
}

func TestAStormIsReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, version := newOffice(t, basicProtocol, table()), int64(0)
		rival := storetest.Faulty(o.store, func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.PutIfAbsent {
				if version++; version%(2*stormRaces) != 0 {
					o.put(c.Name, add(fmt.Sprint(version)))
				}
			}
			return nil
		})
		var logged bytes.Buffer
		c := newCommitter(t, rival, CommitOptions{
			Observer: Log(slog.New(slog.NewTextHandler(&logged, nil))),
		})
		for _, id := range []string{"a", "b"} {
			if _, err := c.Commit(t.Context(), o.txn(id, add(id))); err != nil {
				t.Fatal(err)
			}
		}
		if n := strings.Count(logged.String(), "Set table property deltaskip.sharedVersions to true"); n != 1 {
			t.Errorf("said %d times:\n%s", n, &logged)
		}
	})
}

func TestOffersCoverTheirReads(t *testing.T) {
	id, store := predicate.Col("id"), newTable(t)
	c, txn := newCommitter(t, store, CommitOptions{}), readTxn(t, store)
	batchOfKeys := func(n int) predicate.Expr {
		mem := arrowtest.Allocator(t)
		return mustReadKeys(t, batchOf(t, mem, numbersOf(mem, n, func(i int64) int64 { return 7 * i })), "id").Expr
	}
	for _, tt := range []struct {
		read predicate.Expr
		want string // empty if it can't be offered
	}{
		{predicate.Ge(id, predicate.Lit(int64(5))), "id >= 5"},
		{batchOfKeys(100), "0L, 7L, 14L"},
		{batchOfKeys(5000), "0L, 7L, 14L"},
		{batchOfKeys(100_001), "id <= 700000L"},
		{predicate.Negate(batchOfKeys(5000)), ""}, // a wider batch would make this read narrower
	} {
		if got, err := c.sqlOf(Read{Expr: tt.read}, txn); (err != nil) != (tt.want == "") ||
			!strings.Contains(got, tt.want) {
			t.Errorf("%s is offered as %q, %v", tt.read, got, err)
		}
	}
	binary := &offerfile.Txn{Reads: []string{"s = '\xff'"}, Info: &action.CommitInfo{}}
	if _, err := encodeOffered(binary, false); err == nil {
		t.Error("a read that isn't UTF-8 is offered")
	}
}

// Invariant 13. Whatever an offer has, the version that a collector writes can be read, and accepts the offer beside
// it.
func FuzzOffer(f *testing.F) {
	header := `{"tableId":"t","definition":"DEFINITION","txnIds":["x"],"readVersion":0,"reads":["id < 5"],` +
		`"readFiles":[{"path":"old"}],"check":{"isolation":"Serializable","mode":"exact","rowLevel":true}}`
	f.Add(strings.Join([]string{
		header, `{"commitInfo":{"txnId":"x"}}`, remove("old"), add("new", statsOfID(1)), batch("app", 1),
	}, "\n"))
	f.Add(header + "\n" + `{"commitInfo":{"txnId":"x","deltaskip.offers":5,"inCommitTimestamp":"x"}}` +
		"\n" + add("good"))
	member := `{"commitInfo":{"txnId":"x"}}` + "\n" + add("new") + "\n"
	inGroup := strings.Replace(header, `"check"`, fmt.Sprintf(`"groupMemberBytes":%d,"check"`, len(member)), 1)
	f.Add(inGroup + "\n" + member + strings.ReplaceAll(inGroup+"\n"+member, `"x"`, `"y"`))
	f.Add("")
	f.Fuzz(func(t *testing.T, body string) {
		synctest.Test(t, func(t *testing.T) {
			o := newOffice(t, basicProtocol, table(sharesVersions), add("old"))
			good := o.txn("good", add("good"))
			body = strings.Replace(body, "DEFINITION", offerfile.DefinitionHash(good.Protocol, good.Metadata), 1)
			o.offer(good)
			name := offerfile.NewName(1)
			o.put(name.Path(), string(offerfile.Seal([]byte(body))))
			_, commits := o.collect()
			if len(commits) == 0 || !Holds(commits[0], "good") {
				t.Fatal("the other offer was not accepted")
			}
			if _, decided := decides(commits[len(commits)-1], name); !decided ||
				readTxn(t, o.store).ReadVersion != int64(len(commits)) {
				t.Error("the offer was not decided")
			}
		})
	})
}

// Invariant 14.
func TestOnlyTransactionsOfOneKindShareAVersion(t *testing.T) {
	const (
		vector = `"deletionVector":{"storageType":"u","pathOrInlineDv":"ab^-aqEH.-t@S}K{vb[*k^","offset":1,` +
			`"sizeInBytes":36,"cardinality":1}`
		noCopies  = `"operation":"MERGE","operationMetrics":{"numTargetRowsUpdated":"0","numTargetRowsCopied":"0"}`
		overwrite = `"operation":"WRITE","operationParameters":{"mode":"Overwrite"}`
	)
	// Each transaction gets an id, which is also the name of the one old file that it may remove.
	rewrite := func(id string) []string { return []string{remove(id), add("new"+id, statsOfID(1))} }
	kinds := map[string]struct {
		info  string
		lines func(id string) []string
	}{
		"insert": {noCopies, func(id string) []string { return []string{add("new"+id, statsOfID(1))} }},
		"drop":   {`"operation":"DELETE"`, func(id string) []string { return []string{remove(id)} }},
		"mark": {`"operation":"DELETE"`, func(id string) []string {
			return []string{remove(id), add(id, statsOfID(1), vector)}
		}},
		"delete and insert": {noCopies, rewrite},
		"overwrite":         {overwrite, rewrite},
		"update":            {`"operation":"UPDATE"`, rewrite},
	}
	for one := range kinds {
		for other := range kinds {
			synctest.Test(t, func(t *testing.T) {
				o := newOffice(t, listing("deletionVectors", "deletionVectors"),
					table(sharesVersions, "delta.enableDeletionVectors=true"), add("a"), add("b"), add("c"))
				for i, name := range []string{one, other, one} {
					id := []string{"a", "b", "c"}[i]
					info := fmt.Sprintf(`{"commitInfo":{"txnId":%q,%s}}`, id, kinds[name].info)
					o.offer(thatReads(readTxn(t, o.store, append(kinds[name].lines(id), info)...), "id < 0"))
				}
				want := []string{"[a c]-0", "[b]-0"}
				if one == other {
					want = []string{"[a b c]-0"}
				}
				got, commits := o.collect()
				if !slices.Equal(got, want) {
					t.Fatalf("%s beside %s: collected %q, want %q", one, other, got, want)
				}
				head := readTxn(t, o.store)
				exact := operation.ReplacesRows(commits[0].Info, head.Protocol, head.Metadata)
				if !exact && (one == "delete and insert" || one == "overwrite") || exact && one == "update" {
					t.Errorf("%s beside %s: the changes count as exact: %t", one, other, exact)
				}
			})
		}
	}
}

// The first collectors mixed kinds. They refuse an offer with a member of the header that they don't know, so only
// offers that have something to lose get that member. Their own offers lack it, and are kept apart all the same.
//
// Invariant 14.
func TestOffersBesideTheFirstRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const member = `"sameKindOnly":true,`
		o := newOffice(t, basicProtocol, table(sharesVersions), add("x"), add("y"))
		for _, tt := range []struct {
			txn  *Transaction
			want bool
		}{
			{o.txn("append", add("a", statsOfID(1))), false},
			{thatReads(o.txn("insert", add("b", statsOfID(1))), "id < 0"), true},
			{thatReads(o.txn("delete", remove("x")), "id < 0"), true},
			{thatReads(o.txn("update", remove("y"), add("c")), "id < 0"), false},
		} {
			name, data := o.file(tt.txn, Options{Mode: Stats})
			seal, body, _ := bytes.Cut(data, []byte("\n"))
			if bytes.Contains(body, []byte(member)) != tt.want || !bytes.Contains(seal, []byte(`Offer":1,`)) {
				t.Errorf("the offer is %s", data)
			}
			o.put(name.Path(), string(offerfile.Seal(bytes.Replace(body, []byte(member), nil, 1))))
		}
		o.wantVersions("[append]-0", "[insert]-0", "[delete]-0", "[update]-0")
	})
}

func TestATransactionThatWantsItsOwnVersionIsNotOffered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, c := busy(t)
		txn := o.txn("own", add("own"))
		txn.OwnVersion = true
		o.offer(o.txn("other", add("other")))
		got, err := c.Commit(t.Context(), txn)
		if err != nil || got.Shared || got.Written.NumAdds() != 1 {
			t.Errorf("%+v, %v", got, err)
		}
		if m, err := c.prepare(t.Context(), txn); err != nil || m.candidate.shareable() {
			t.Errorf("it may be in a group of its own process: %v", err)
		}
	})
}
