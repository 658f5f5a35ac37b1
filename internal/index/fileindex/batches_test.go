package fileindex

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/vectorized"
)

// addOddFiles commits files with all fields, and with numbers of rows that are missing, negative or too low.
func (h *history) addOddFiles() {
	var actions []action.Action
	for range 1 + h.rnd.IntN(20) {
		a := h.add()
		a.Size = h.rnd.Int64N(1 << 30)
		a.ModificationTime = h.rnd.Int64N(1000)
		switch h.rnd.IntN(8) {
		case 0:
			a.Tags = map[string]*string{"a": new(fmt.Sprint(h.rnd.IntN(3))), "b": nil}
		case 1:
			a.BaseRowID = new(h.rnd.Int64N(1000))
			a.DefaultRowCommitVersion = new(h.version)
			a.ClusteringProvider = new("liquid")
		case 2:
			a.Stats = []string{`{}`, `{"numRecords":-3}`, `{"numRecords":0}`, `{"numRecords":7}`}[h.rnd.IntN(4)]
		case 3:
			a.DeletionVector = &action.DeletionVector{
				StorageType: "u", PathOrInlineDV: "odd", Offset: new(int32(1)), SizeInBytes: 1,
				Cardinality: h.rnd.Int64N(14) - 1,
			}
		}
		h.live = append(h.live, a)
		actions = append(actions, a)
	}
	h.commit(actions...)
}

// wantedRows is the oracle for LiveRows.
func wantedRows(add *action.Add) int64 {
	records, known := colstats.Statistics(add.Stats).NumRecords()
	var deleted int64
	if add.DeletionVector != nil {
		deleted = add.DeletionVector.Cardinality
	}
	if !known || deleted < 0 || deleted > records {
		return storedadds.Unknown
	}
	return records - deleted
}

// describeFields returns the fields of an add that a mask has, and what else the columns tell of its file.
func describeFields(add *action.Add, fields storedadds.Fields, rows int64, all bool) string {
	kept := &action.Add{}
	for field, keep := range map[storedadds.Fields]func(){
		storedadds.Path:      func() { kept.Path = add.Path },
		storedadds.Size:      func() { kept.Size = add.Size },
		storedadds.Modified:  func() { kept.ModificationTime = add.ModificationTime },
		storedadds.Vector:    func() { kept.DeletionVector = add.DeletionVector },
		storedadds.Partition: func() { kept.PartitionValues = add.PartitionValues },
		storedadds.Tags:      func() { kept.Tags = add.Tags },
		storedadds.Provider:  func() { kept.ClusteringProvider = add.ClusteringProvider },
		storedadds.Whole:     func() { kept = add },
		storedadds.RowIDs: func() {
			kept.BaseRowID = add.BaseRowID
			kept.DefaultRowCommitVersion = add.DefaultRowCommitVersion
		},
	} {
		if fields.Has(field) {
			keep()
		}
	}
	return fmt.Sprintf("%s %d %t", action.Append(nil, kept), rows, all)
}

func hasRows(fields storedadds.Fields) bool { return fields&storedadds.Rows == storedadds.Rows }

func describeBatch(b *Batch, fields storedadds.Fields) (files []string) {
	for i := range b.Len {
		add := &action.Add{}
		b.Fill(add, i)
		if fields == storedadds.Whole {
			add = b.Adds[i]
		}
		var rows int64
		if hasRows(fields) {
			rows = b.LiveRows(i)
		}
		files = append(files, describeFields(add, fields, rows, b.Verdict(i) == vectorized.All))
	}
	return files
}

func describeMatches(matches []Match, fields storedadds.Fields) (files []string) {
	for _, m := range matches {
		var rows int64
		if hasRows(fields) {
			rows = wantedRows(m.Add)
		}
		files = append(files, describeFields(m.Add, fields, rows, m.All))
	}
	return files
}

// matchesByLines selects files without the reader of columns.
func matchesByLines(t *testing.T, s *deltalog.Snapshot, p *vectorized.Program) (matches []Match) {
	var scratch vectorized.Scratch
	o := deltalog.BatchOptions{Stats: colstats.Options{Lines: true}}
	for b, err := range s.Batches(t.Context(), p.Layout(), o) {
		result := must(p.Eval(must(b, err), &scratch))
		rows := slices.Collect(colstats.EachSet(result.May))
		for i, line := range must(b.Lines(rows)) {
			add := must(storedadds.Parse(line))
			matches = append(matches, Match{Add: add, All: result.Verdict(rows[i]) == vectorized.All})
		}
	}
	return matches
}

// masks returns each field alone, the usual sets, and some random ones.
func (h *history) masks() []storedadds.Fields {
	masks := []storedadds.Fields{0, storedadds.Rows, storedadds.ReaderFields, storedadds.Whole - 1}
	for field := storedadds.Path; field <= storedadds.Whole; field <<= 1 {
		masks = append(masks, field)
	}
	for range 4 {
		masks = append(masks, storedadds.Fields(h.rnd.IntN(int(storedadds.Whole))))
	}
	return masks
}

func TestColumnsEqualWholeAdds(t *testing.T) {
	for seed := range allcases.Share[uint64](4, 32) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			h := newHistory(t, seed)
			o := newOwner(h, []int64{0, -1}[seed%2])
			for range 4 {
				h.addOddFiles()
				if h.rnd.IntN(3) > 0 {
					h.checkpoint()
				}
				for range h.rnd.IntN(3) * h.rnd.IntN(6) {
					h.step()
				}
				o.follow()
				o.checkColumns(t, "true")
				o.checkColumns(t, h.predicate())
			}
		})
	}
}

func (o *owner) checkColumns(t *testing.T, sql string) {
	s := must(o.h.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	q := o.h.questionOn(s, sql)
	matches := matchesByLines(t, s, q.program)
	for _, fields := range o.h.masks() {
		var got []string
		options := deltalog.BatchOptions{Paths: o.h.rnd.IntN(2) == 0} // it must not change the columns
		err := EachBatch(t.Context(), s, q.program, options, fields, func(b *Batch) error {
			got = append(got, describeBatch(b, fields)...)
			return nil
		})
		if want := describeMatches(matches, fields); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%s, fields %b: %v\n got %v\nwant %v", sql, fields, err, got, want)
		}
	}
	checkSieve(t, matches, func(sieve Sieve) error { return o.Sift(t.Context(), q.at, q.program, sieve) })
	if sql != "true" {
		return
	}
	want := deltalog.Size{Files: int64(len(matches))}
	for _, m := range matches {
		want.Bytes += m.Add.Size
	}
	if got, err := s.Size(t.Context()); err != nil || got != want {
		t.Errorf("the size is %+v, want %+v: %v", got, want, err)
	}
}

// checkSieve counts rows by columns, and expects the whole adds of exactly the files for which these don't tell.
func checkSieve(t *testing.T, matches []Match, sift func(Sieve) error) {
	var rows, want int64
	var unsettled, wantUnsettled []Match
	for _, m := range matches {
		if n := wantedRows(m.Add); n != storedadds.Unknown && m.All {
			want += n
		} else {
			wantUnsettled = append(wantUnsettled, m)
		}
	}
	sieve := Sieve{Fields: storedadds.Rows}
	sieve.Reset = func() {
		rows = 0
		unsettled = nil
	}
	sieve.Settle = func(b *Batch) (files []int, _ error) {
		for i := range b.Len {
			if n := b.LiveRows(i); n != storedadds.Unknown && b.Verdict(i) == vectorized.All {
				rows += n
			} else {
				files = append(files, i)
			}
		}
		return files, nil
	}
	sieve.Visit = func(part []Match) error {
		unsettled = append(unsettled, part...)
		return nil
	}
	if err := sift(sieve); err != nil || rows != want {
		t.Fatalf("%d rows, want %d: %v", rows, want, err)
	}
	if got, want := describe(unsettled), describe(wantUnsettled); !slices.Equal(got, want) {
		t.Fatalf("unsettled files:\n got %v\nwant %v", got, want)
	}
}

func TestOnlyALargeLocalCheckpointIsSiftedWithoutTheIndex(t *testing.T) {
	local := must(logstore.CreateLocal(t.TempDir()))
	defer local.Close()
	h := newHistory(t, 1)
	h.store = local
	h.log = deltalog.Open(local, deltalog.Options{})
	h.columns = 0
	h.create("local")
	h.grow(PartFiles + 1)
	if got := h.streamedFiles(); !slices.Equal(got, []int{0, 0}) {
		t.Errorf("without a checkpoint, the calls have streamed %v files", got)
	}
	h.checkpoint()
	if got := h.streamedFiles(); !slices.Equal(got, []int{len(h.live), len(h.live)}) {
		t.Errorf("the calls have streamed %v of %d files", got, len(h.live))
	}
}

// streamedFiles sifts all files twice with a new index, and returns how many of them didn't come from memory.
func (h *history) streamedFiles() (counts []int) {
	x := New(h.t.Context(), deltalog.Open(h.store, deltalog.Options{}), Options{
		Memory: budget.New(0, 0).Files,
		Head:   func() *deltalog.Head { return nil },
	})
	defer x.Close()
	s := must(h.log.Snapshot(h.t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	q := h.questionOn(s, "true")
	var streamed int
	sieve := Sieve{Fields: storedadds.Rows, Reset: func() { streamed = 0 }}
	sieve.Settle = func(b *Batch) ([]int, error) {
		if b.Facts != nil {
			streamed += b.Len
		}
		return nil, nil
	}
	for range 2 {
		if err := x.Sift(h.t.Context(), q.at, q.program, sieve); err != nil {
			h.t.Fatal(err)
		}
		counts = append(counts, streamed)
	}
	return counts
}

// A visitor may read another table, whose damage must not make the selection begin again.
func TestAVisitorsErrorIsNoDamageOfTheCheckpoint(t *testing.T) {
	h := newHistory(t, 1)
	h.addOddFiles()
	h.checkpoint()
	s := must(h.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	p := h.questionOn(s, "true").program
	failure := fmt.Errorf("another table: %w", checkpoint.ErrCorrupt)
	var calls int
	fail := func() error {
		calls++
		return failure
	}
	sift := func(settle func(*Batch) ([]int, error)) error {
		sieve := Sieve{Fields: storedadds.Rows, Reset: func() {}, Settle: settle}
		sieve.Visit = func([]Match) error { return fail() }
		return Sift(t.Context(), s, p, colstats.Options{}, sieve)
	}
	for name, run := range map[string]func() error{
		"parts": func() error {
			return ScanParts(t.Context(), s, p, colstats.Options{}, func([]Match, bool) error { return fail() })
		},
		"settling": func() error { return sift(func(*Batch) ([]int, error) { return nil, fail() }) },
		"visiting": func() error { return sift(func(*Batch) ([]int, error) { return []int{0}, nil }) },
	} {
		calls = 0
		if err := run(); err != failure || calls != 1 {
			t.Errorf("%s: %v, after %d calls", name, err, calls)
		}
	}
}

// Each stretch of the checkpoint is overwritten in turn. The commits are all there, so the answer is always right.
func TestColumnsSurviveADamagedCheckpoint(t *testing.T) {
	h := newHistory(t, 1)
	for range 4 {
		h.addOddFiles()
	}
	before := must(h.log.Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer before.Close()
	options := checkpoint.WriteOptions{RowGroupRows: 16}
	must(checkpoint.Write(t.Context(), h.store, must(before.State(t.Context())), options))
	name := fmt.Sprintf("%s/%020d.checkpoint.parquet", deltalog.Dir, h.version)
	sound, _, err := h.store.Get(t.Context(), name, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	const fields = storedadds.Identity | storedadds.Size | storedadds.Rows
	matches := matchesByLines(t, before, h.questionOn(before, "true").program)
	want := slices.Sorted(slices.Values(describeMatches(matches, fields)))
	footer := int(binary.LittleEndian.Uint32(sound[len(sound)-8:]))
	const places = 40
	for at := len("PAR1"); at < len(sound)-footer-16; at += (len(sound) - footer) / places {
		damaged := bytes.Clone(sound)
		copy(damaged[at:], "\xff\xff\xff\xff\xff\xff\xff\xff")
		if err := h.store.Put(t.Context(), name, damaged); err != nil {
			t.Fatal(err)
		}
		s := must(deltalog.Open(h.store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{}))
		var got []string
		err := EachBatch(t.Context(), s, nil, deltalog.BatchOptions{}, fields, func(b *Batch) error {
			got = append(got, describeBatch(b, fields)...)
			return nil
		})
		if slices.Sort(got); err != nil || !slices.Equal(got, want) {
			t.Errorf("damage at byte %d: %d files, want %d: %v", at, len(got), len(want), err)
		}
		s.Close()
	}
}
