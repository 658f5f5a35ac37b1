package deltalog_test

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// sizeOf counts the files of a snapshot.
func sizeOf(t testing.TB, s *deltalog.Snapshot) deltalog.Size {
	t.Helper()
	var size deltalog.Size
	for a, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		size.Files++
		size.Bytes += a.Size
	}
	if got, err := s.Size(t.Context()); got != size || err != nil {
		t.Errorf("version %d: Size is %v, %v; the adds have %v", s.Version, got, err, size)
	}
	return size
}

func TestAHeadFollowsTheLog(t *testing.T) {
	for seed := range allcases.Share[uint64](2, 8) {
		mem := &storetest.Mem{}
		log := deltalog.Open(mem, deltalog.Options{})
		r := newRandomLog(seed)
		var head *deltalog.Head
		for range 40 {
			lines := r.next()
			put(t, mem, deltalog.CommitName(r.version), lines...)
			s := snapshot(t, mem, deltalog.SnapshotOptions{})
			if head == nil {
				head = s.Head()
				head.Size = new(sizeOf(t, s))
				continue
			}
			commit, err := log.Commit(t.Context(), r.version)
			if err != nil {
				t.Fatal(err)
			}
			before, want := head, describeHead(head)
			if head, err = head.After(commit); err != nil {
				t.Fatal(err)
			}
			if got := describeHead(before); got != want {
				t.Fatalf("seed %d, version %d: After changed its receiver:\n%s", seed, r.version, cmp.Diff(want, got))
			}
			if diff := cmp.Diff(describeHead(s.Head()), describeHead(head)); diff != "" {
				t.Fatalf("seed %d, version %d (-snapshot +followed):\n%s", seed, r.version, diff)
			}
			if want := sizeOf(t, s); head.Size == nil || *head.Size != want {
				t.Fatalf("seed %d, version %d: size %v, want %v after\n%s",
					seed, r.version, head.Size, want, strings.Join(lines, "\n"))
			}
		}
	}
}

// Invariant 7.
func TestTheSizeIsUnknownIfOnlyTheFilesCanTell(t *testing.T) {
	info := func(operation string) string { return fmt.Sprintf(`{"commitInfo":{"operation":%q}}`, operation) }
	sized := strings.Replace(removeLine("a"), "{\"path\"", `{"size":1,"path"`, 1)
	still := func(line string) string { return strings.Replace(line, `"dataChange":true`, `"dataChange":false`, 1) }
	for _, tt := range []struct {
		name  string
		lines []string
		want  *deltalog.Size
	}{
		{"an add", []string{info("WRITE"), addLine("b")}, &deltalog.Size{Files: 2, Bytes: 2}},
		{"an add without commitInfo", []string{addLine("b")}, &deltalog.Size{Files: 2, Bytes: 2}},
		{"an add without a size", []string{info("WRITE"), strings.Replace(addLine("b"), `"size":1,`, "", 1)}, nil},
		{"a remove", []string{info("DELETE"), sized}, &deltalog.Size{}},
		{"a remove without a size", []string{info("DELETE"), removeLine("a")}, nil},
		{"files that are rearranged", []string{info("OPTIMIZE"), still(sized), still(addLine("b"))},
			&deltalog.Size{Files: 1, Bytes: 1}},
		{"an add that may complete a file of the table", []string{info("unknown"), still(addLine("a"))}, nil},
		{"an add that completes a file of the table", []string{info("COMPUTE STATS"), still(addLine("a"))},
			&deltalog.Size{Files: 1, Bytes: 1}},
		{"removes that only protect deletion vectors",
			[]string{info("Deletion Vector Tombstones"), still(removeLine("z"))}, &deltalog.Size{Files: 1, Bytes: 1}},
		{"a commit that may break the rules", []string{info("Manual Update"), addLine("b")}, nil},
		{"more removes than files", []string{info("DELETE"), sized, sized}, nil},
		{"no files", []string{info("SET TBLPROPERTIES"), metadataLine}, &deltalog.Size{Files: 1, Bytes: 1}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			head := snapshot(t, newTable(t, []string{addLine("a")}), deltalog.SnapshotOptions{}).Head()
			head.Size = &deltalog.Size{Files: 1, Bytes: 1}
			c, err := deltalog.ParseCommit(1, logstore.Entry{}, []byte(strings.Join(tt.lines, "\n")))
			if err != nil {
				t.Fatal(err)
			}
			next, err := head.After(c)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tt.want, next.Size); diff != "" {
				t.Errorf("size (-want +got):\n%s", diff)
			}
		})
	}
}

func TestAHeadRejectsACommitThatCannotFollow(t *testing.T) {
	head := snapshot(t, newTable(t, nil), deltalog.SnapshotOptions{}).Head()
	parse := func(version int64, text string) *deltalog.Commit {
		c, err := deltalog.ParseCommit(version, logstore.Entry{}, []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	for _, version := range []int64{0, 2} {
		if _, err := head.After(parse(version, addLine("a"))); err == nil {
			t.Errorf("version %d follows version 0", version)
		}
	}
	var unsupported *deltalog.UnsupportedError
	if _, err := head.After(
		parse(1, `{"protocol":{"minReaderVersion":3,"minWriterVersion":7,"readerFeatures":["new"],`+
			`"writerFeatures":["new"]}}`)); !errors.As(err, &unsupported) {
		t.Errorf("after a feature that is unknown: %v", err)
	}
}

// BenchmarkHeadAfter measures a table with many applications, each of which commits now and then.
func BenchmarkHeadAfter(b *testing.B) {
	for _, apps := range []int{10, 10_000} {
		b.Run(fmt.Sprintf("apps=%d", apps), func(b *testing.B) {
			var lines []string
			for i := range apps {
				lines = append(lines, fmt.Sprintf(`{"txn":{"appId":"app%d","version":0}}`, i))
			}
			head := snapshot(b, newTable(b, lines), deltalog.SnapshotOptions{}).Head()
			head.Size = &deltalog.Size{}
			b.ReportAllocs()
			for b.Loop() {
				c, err := deltalog.ParseCommit(head.Version+1, logstore.Entry{},
					fmt.Appendf(nil, `{"txn":{"appId":"app%d","version":1}}
%s`, head.Version%int64(apps), addLine("a")))
				if err != nil {
					b.Fatal(err)
				}
				if head, err = head.After(c); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// sameHead compares a head that Log.Head read with that of a snapshot. Log.Head may know less about the last commit,
// and about applications.
func sameHead(t testing.TB, s *deltalog.Snapshot, got *deltalog.Head) {
	t.Helper()
	want := s.Head()
	if got.TxnID == "" {
		want.TxnID = ""
	}
	wantText, gotText := describeHead(want), describeHead(got)
	if txns, complete := got.Txns(); !complete {
		for _, txn := range maps.Collect(txns) {
			if text := string(action.Append(nil, txn)); !strings.Contains(wantText, text) {
				t.Errorf("version %d: there is no %s", s.Version, text)
			}
		}
		wantText, gotText = withoutTxns(wantText), withoutTxns(gotText)
	}
	if diff := cmp.Diff(wantText, gotText); diff != "" {
		t.Errorf("version %d (-snapshot +head):\n%s", s.Version, diff)
	}
	if want := sizeOf(t, s); got.Size != nil && *got.Size != want {
		t.Errorf("version %d: size %v, want %v", s.Version, *got.Size, want)
	}
}

func checkpointOf(t testing.TB, store logstore.Store, s *deltalog.Snapshot) {
	t.Helper()
	state, err := s.State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := checkpoint.Write(t.Context(), store, state, checkpoint.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
}

func withoutTxns(text string) string {
	lines := strings.Split(text, "\n")
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, `{"txn":`) || strings.HasPrefix(line, "complete")
	}), "\n")
}

// TestHeadByChecksumIsHeadByReplay opens random tables, in which some versions have a checkpoint or a checksum file.
func TestHeadByChecksumIsHeadByReplay(t *testing.T) {
	sums, sized := 0, 0
	seeds := allcases.Share(3, 8)
	for seed := range uint64(seeds) {
		r := newRandomLog(seed)
		mem := &storetest.Mem{}
		log := deltalog.Open(mem, deltalog.Options{})
		for range 40 {
			put(t, mem, deltalog.CommitName(r.version+1), r.next()...)
			s := snapshot(t, mem, deltalog.SnapshotOptions{})
			head, err := log.Head(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			sameHead(t, s, head)
			if head.Size != nil {
				sized++
				if err := s.ValidateHead(t.Context(), head); err != nil {
					t.Error(err)
				}
			}
			if r.IntN(8) == 0 {
				checkpointOf(t, mem, s)
			}
			if r.IntN(4) == 0 {
				size := sizeOf(t, s)
				head.Size = &size
				if err := log.WriteChecksum(t.Context(), head); err != nil {
					t.Error(err)
				}
				sum, err := snapshot(t, mem, deltalog.SnapshotOptions{}).Checksum(t.Context())
				if err != nil || sum == nil || sum.InCommitTimestamp == nil {
					t.Fatalf("checksum file %+v, %v", sum, err)
				}
				if text := string(head.Checksum()); !strings.Contains(text, `"setTransactions":`) ||
					!strings.Contains(text, `"domainMetadata":`) {
					t.Fatalf("checksum file without its lists: %s", text)
				}
				if err := snapshot(t, mem, deltalog.SnapshotOptions{}).Validate(t.Context()); err != nil {
					t.Error(err)
				}
				sums++
			}
		}
	}
	if sums < 5*seeds || sized < 25*seeds {
		t.Errorf("only %d checksum files, and %d heads with a size", sums, sized)
	}
}

// inventedChecksums lists versions whose checksum files don't describe their table.
var inventedChecksums = []string{"crc-full@0", "cdc_ict_table@1"}

// TestHeadsOfTheCorpora opens each version that has a checksum file of another program.
func TestHeadsOfTheCorpora(t *testing.T) {
	for name, dir := range corpus.Each(t, "golden", "conflicts") {
		sums, err := filepath.Glob(filepath.Join(dir, "*", "*", deltalog.Dir, "*.crc"))
		if err != nil {
			t.Fatal(err)
		}
		opened := 0
		for _, log := range allcases.Sample(4, logsOf(sums)) {
			opened += headsOfTable(t, log)
		}
		t.Logf("%s: %d versions without a checkpoint", name, opened)
		if opened < allcases.Share(1, 100) {
			t.Errorf("%s: only %d versions were opened by their checksum file", name, opened)
		}
	}
}

// logsOf returns the folders of the files, once each.
func logsOf(files []string) []string {
	dirs := make([]string, len(files))
	for i, f := range files {
		dirs[i] = filepath.Dir(f)
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// headsOfTable opens a table at each of its versions, from the newest to the oldest. It returns how many were opened by
// their checksum file alone.
func headsOfTable(t *testing.T, dir string) (alone int) {
	mem := &storetest.Mem{}
	table, err := logstore.OpenLocal(filepath.Dir(dir))
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	newest := int64(-1)
	for _, folder := range []string{deltalog.Dir, deltalog.Dir + "/_sidecars"} {
		for e, err := range table.List(t.Context(), folder, "") {
			if err != nil {
				t.Fatal(err)
			}
			data, _, err := table.Get(t.Context(), e.Name, 1<<30)
			if err != nil {
				t.Fatal(err)
			}
			if err := mem.Put(t.Context(), e.Name, data); err != nil {
				t.Fatal(err)
			}
			mem.SetModTime(e.Name, time.Unix(1, 0)) // a commit that is newer than its checksum file would be read
			if v, err := strconv.ParseInt(strings.TrimSuffix(path.Base(e.Name), ".json"), 10, 64); err == nil {
				newest = max(newest, v)
			}
		}
	}
	for version := newest; version >= 0; version-- {
		for e := range mem.List(t.Context(), deltalog.Dir, fmt.Sprintf("%s/%020d.zzz", deltalog.Dir, version)) {
			_ = mem.Delete(t.Context(), e.Name) // including _last_checkpoint
		}
		s, err := deltalog.Open(mem, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
		var reads atomic.Int64
		counted := storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
			if c.Op != storetest.List && path.Ext(c.Name) != ".crc" && path.Base(c.Name) != "_last_checkpoint" {
				reads.Add(1)
			}
			return nil
		})
		head, headErr := deltalog.Open(counted, deltalog.Options{}).Head(t.Context())
		if (err == nil) != (headErr == nil) {
			t.Errorf("%s, version %d: the head says %v, the snapshot %v", dir, version, headErr, err)
		}
		if err != nil || headErr != nil {
			continue
		}
		if id := fmt.Sprintf("%s@%d",
			filepath.Base(filepath.Dir(dir)), version); !slices.Contains(inventedChecksums, id) {
			t.Run(id, func(t *testing.T) { sameHead(t, s, head) })
		}
		s.Close()
		if reads.Load() == 0 {
			alone++
		}
	}
	return alone
}
