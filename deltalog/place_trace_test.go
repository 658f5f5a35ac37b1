package deltalog

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// appends writes commits that each add a file, and a checkpoint of the last one.
func (p *pastLog) appends(first, last int64) {
	for version := first; version <= last; version++ {
		p.commit(version, addingLine(fmt.Sprint(version)))
	}
	p.checkpoint()
}

func (p *pastLog) checkPlace(state string, version int64, want Place) {
	p.Helper()
	if got, err := p.log().Locate(p.Context(), version); got != want || err != nil {
		p.Errorf("%s: %s, %v, want %s", state, got, err, want)
	}
}

// A frozen writer delivers its commit, and then writes the checkpoint of that version from its own state.
func TestALateCheckpointDoesNotVouchForItsOwnCommit(t *testing.T) {
	frozen := newPastLog(t)
	frozen.commit(1, addingLine("1"))
	frozen.commit(2, addingLine("late"))
	frozen.checkpoint()

	p := newPastLog(t)
	p.appends(1, 4)
	p.delete(CommitName(0), CommitName(1))
	for _, name := range []string{CommitName(2), classicName(2)} {
		p.put(name, frozen.texts[name], turn(9))
	}
	p.checkPlace("late", 2, Buried)
	if got, err := p.log().After(t.Context(), 1); err == nil {
		t.Errorf("the winners are %v", got)
	}
}

func TestALaterCheckpointStandsInForAnUnusableOne(t *testing.T) {
	for name, spoil := range map[string]storetest.Fault{
		"damaged": storetest.Fail(checkpoint.ErrCorrupt),
		"gone":    storetest.Fail(logstore.ErrNotFound),
	} {
		for text, want := range map[string]Place{addingLine("1"): InForce, addingLine("late"): Buried} {
			p := newPastLog(t)
			p.appends(1, 2)
			p.appends(3, 4)
			p.put(CommitName(1), []byte(text), turn(9))
			store := storetest.Faulty(p.mem, func(c storetest.Call) storetest.Fault {
				if c.Name == classicName(2) {
					return spoil
				}
				return nil
			})
			if got, err := Open(store, Options{}).Locate(t.Context(), 1); got != want || err != nil {
				t.Errorf("%s: %s, %v, want %s", name, got, err, want)
			}
		}
	}
}

// Readers fall back on the commits, so the table is intact.
func TestTheChainDecidesIfACheckpointLacksASidecar(t *testing.T) {
	p := newPastLog(t)
	p.commit(1, `{"protocol":{"minReaderVersion":3,"minWriterVersion":7,`+
		`"readerFeatures":["v2Checkpoint"],"writerFeatures":["v2Checkpoint"]}}`)
	p.commit(2, addingLine("a"))
	s, err := p.log().Snapshot(t.Context(), SnapshotOptions{})
	p.must(err)
	defer s.Close()
	state, err := s.State(t.Context())
	p.must(err)
	_, err = checkpoint.Write(t.Context(), p.mem, state, checkpoint.WriteOptions{V2: true})
	p.must(err)
	p.checkPlace("complete", 2, InForce)

	var sidecars []string
	for e, err := range p.mem.List(t.Context(), Dir+"/_sidecars", "") {
		p.must(err)
		sidecars = append(sidecars, e.Name)
	}
	if len(sidecars) == 0 {
		t.Fatal("the checkpoint has no sidecar")
	}
	p.delete(sidecars...)
	p.checkPlace("incomplete", 2, InForce)
}

func TestALateCommitOfAnyKindIsNoticed(t *testing.T) {
	describe := func(field string) string {
		return strings.Replace(metadataLine("table"), `"format"`, field+`,"format"`, 1)
	}
	for name, text := range map[string]string{
		"a description": describe(`"description":"late"`),
		"a name":        describe(`"name":"late"`),
		"a protocol":    `{"protocol":{"minReaderVersion":1,"minWriterVersion":3}}`,
		"a feature":     `{"protocol":{"minReaderVersion":1,"minWriterVersion":7,"writerFeatures":["appendOnly"]}}`,
		"a domain":      `{"domainMetadata":{"domain":"d","configuration":"late","removed":false}}`,
	} {
		for _, isLate := range []bool{true, false} {
			p := newPastLog(t)
			p.commit(1, `{"protocol":{"minReaderVersion":1,"minWriterVersion":7,"writerFeatures":["domainMetadata"]}}`)
			p.commit(2, text)
			if isLate {
				p.commit(2, emptyLine)
			}
			p.appends(3, 3)
			p.put(CommitName(2), []byte(text), turn(9))
			if isLate {
				p.checkPlace(name+" that is late", 2, Buried)
			} else {
				p.checkPlace(name+" with a wrong clock", 2, InForce)
			}
		}
	}
}

// The checkpoint differs from a good commit, whose writer's clock may be ahead.
func TestWhatACheckpointMayChange(t *testing.T) {
	const expiry = `"delta.setTransactionRetentionDuration":"interval 1 hours"`
	const respelled = `{\"fields\": [], \"type\": \"struct\"}`
	metadata := metadataLine("table", `"a":"b"`)
	for name, tt := range map[string]struct {
		commit, inCheckpoint string
		looksLate            Place
	}{
		"an expired batch": {`{"txn":{"appId":"app","version":1,"lastUpdated":1}}`, emptyLine, Unclear},
		"the spelling of the schema": {
			metadata, strings.Replace(metadata, `{\"type\":\"struct\",\"fields\":[]}`, respelled, 1), InForce,
		},
	} {
		p := newPastLog(t)
		p.commit(0, creationLines("table", expiry))
		p.commit(1, tt.inCheckpoint)
		p.appends(2, 2)
		p.commit(1, tt.commit)
		p.checkPlace(name, 1, InForce)
		p.mem.SetModTime(CommitName(1), turn(9))
		p.checkPlace(name+" with a wrong clock", 1, tt.looksLate)
		if _, err := p.log().After(t.Context(), 0); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The log is cleaned up to version 2. The checkpoints have no sign of version 3, and its file looks late.
func TestAnEmptyCommitAfterTheOldestCheckpoint(t *testing.T) {
	for _, tt := range []struct {
		name     string
		alsoLate []string
		followed bool
	}{
		{"one wrong clock", nil, true},
		{"a frozen writer's checkpoint", []string{classicName(2)}, false},
		{"two late commits", []string{CommitName(2)}, false},
		{"a copy", []string{CommitName(2), classicName(2), CommitName(4)}, true},
	} {
		p := newPastLog(t)
		p.appends(1, 2)
		p.commit(3, emptyLine)
		p.appends(4, 5)
		p.delete(CommitName(0), CommitName(1))
		for _, name := range append(tt.alsoLate, CommitName(3)) {
			p.mem.SetModTime(name, turn(9))
		}
		if _, err := p.log().After(t.Context(), 2); (err == nil) != tt.followed {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}

// The writer's clock is a second ahead of that of the machine that writes the checkpoint.
func TestAFollowerReadsNoCheckpointBecauseOfAClock(t *testing.T) {
	p := newPastLog(t)
	p.appends(1, 2)
	p.commit(3, addingLine("3"))
	store := storetest.Faulty(p.mem, func(c storetest.Call) storetest.Fault {
		if c.Name == classicName(4) {
			t.Errorf("a request for %s", c.Name)
		}
		return nil
	})
	log := Open(store, Options{})
	_, err := log.Head(t.Context())
	p.must(err)
	p.appends(4, 4)
	p.mem.SetModTime(CommitName(4), turn(4).Add(time.Second))
	if got, err := log.After(t.Context(), 3); len(got) != 1 || err != nil {
		t.Errorf("%v, %v", got, err)
	}
}

// A catalog is a store that accepts no version twice.
type catalog struct{ logstore.Store }

func (catalog) Publish(context.Context) (int64, error) { return 0, nil }

// Version 3 is cut off, and its file looks late.
func TestACatalogsCommitsAreNeverInDoubt(t *testing.T) {
	p := newPastLog(t)
	p.commit(1, emptyLine)
	p.appends(2, 4)
	p.mem.SetModTime(CommitName(3), turn(9))
	p.delete(CommitName(0))
	store := storetest.Faulty(p.mem, func(storetest.Call) storetest.Fault { return nil })
	var froms []int64
	log := Open(catalog{listingsOf{store, &froms}}, Options{})
	log.state.End.SeeMetadata(&action.Metadata{})

	if got, err := log.After(t.Context(), 2); len(got) != 2 || err != nil {
		t.Errorf("%v, %v", got, err)
	}
	if got, err := log.Locate(t.Context(), 3); got != InForce || err != nil {
		t.Errorf("%s, %v", got, err)
	}
	p.must(log.checkStillListed(t.Context(), 3, logstore.Entry{Size: 1}, logstore.Entry{Size: 2}))
	if !slices.Equal(froms, []int64{2, 2}) || store.Calls() != 2 {
		t.Errorf("%d requests, with listings from %v", store.Calls(), froms)
	}
}
