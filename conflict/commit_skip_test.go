package conflict

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestWhatACommitterRemembersChangesNoCommit commits the same transaction by a committer that knows the log, and leaps
// over commits that only add files, and by one that reads it. Both write the same, or both refuse with the same error.
func TestWhatACommitterRemembersChangesNoCommit(t *testing.T) {
	seeds := allcases.Share[uint64](60, 300)
	outcomes := map[string]int{}
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 1))
			features := listing("deletionVectors", "rowTracking domainMetadata inCommitTimestamp")
			properties := []string{"delta.a=b"}
			if r.IntN(2) == 0 {
				properties = append(properties, "delta.enableRowTracking=true")
			}
			if r.IntN(4) == 0 {
				properties = append(properties, "delta.isolationLevel=WriteSerializable")
			}
			s := &timedStore{
				Mem: tableOf(t, fmt.Sprintf(`{"commitInfo":{"inCommitTimestamp":%d}}`, time.Now().UnixMilli()),
					features, table(properties...)),
			}
			o := CommitOptions{NewID: func() string { return "new" }, Budget: -1}
			remembers := newCommitter(t, s, o)
			begin(t, remembers)
			versions := 1 + r.IntN(12)
			read := r.IntN(versions)
			var txn *Transaction
			for v := range versions + 1 {
				if v == read {
					txn = readTxn(t, s.Mem)
				}
				winner := winnerAt(t, r, v, &properties)
				other := newCommitter(t, s.Mem, CommitOptions{})
				if r.IntN(3) == 0 {
					other = newCommitter(t, s.Mem, CommitOptions{IgnoreWrittenAppIDs: true})
				}
				if _, err := other.Commit(t.Context(), readTxn(t, s.Mem, winner...)); err != nil {
					t.Fatalf("seed %d: %v: %v", seed, winner, err)
				}
				time.Sleep(time.Duration(r.IntN(3)) * time.Millisecond)
				if r.IntN(2) == 0 {
					if err := remembers.Refresh(t.Context()); err != nil {
						t.Fatal(err)
					}
				}
			}
			if err := remembers.Refresh(t.Context()); err != nil {
				t.Fatal(err)
			}
			ours := []string{add("own", stats(7)), add("own2", stats(0))}
			switch r.IntN(8) {
			case 0:
				ours = append(ours, batch("s", r.IntN(versions)))
			case 1:
				ours = append(ours, domain("d", "ours"))
			case 2:
				txn.ReadAppIDs = []string{"s"}
			case 3:
				ours = append(ours, add("w1", stats(3))) // another writer may have added the same path
			case 4:
				txn.ReadDomains = []string{"d"}
			case 5:
				txn.Reads = []Read{{SQL: "id < 5"}}
			}
			if r.IntN(3) == 0 { // as if the commits were large
				remembers.tail.wholeBytes += maxRemembered
				remembers.tail.reduce(remembers.tail.maxBytes)
			}
			txn.Actions = parse(t, ours...)
			copied := &storetest.Mem{}
			for e, err := range s.Mem.List(t.Context(), deltalog.Dir, "") {
				if err != nil {
					t.Fatal(err)
				}
				if err := copied.PutIfAbsent(t.Context(), e.Name,
					[]byte(strings.Join(lines(t, s.Mem, versionOf(e.Name)), "\n")+"\n")); err != nil {
					t.Fatal(err)
				}
				copied.SetModTime(e.Name, e.ModTime)
			}
			time.Sleep(time.Millisecond)
			txn.began = time.Now() // the call of the other transaction begins with its commit, too
			got, err := remembers.Commit(t.Context(), txn)
			fresh := *txn
			fresh.head, fresh.ReadTimestamp = nil, nil
			want, wantErr := newCommitter(t, copied, o).Commit(t.Context(), &fresh)
			if fmt.Sprint(err) != fmt.Sprint(wantErr) || got.Version != want.Version {
				t.Fatalf("seed %d: with memory: %+v, %v\nwithout: %+v, %v", seed, got, err, want, wantErr)
			}
			if err != nil {
				outcomes["refused"]++
				return
			}
			outcomes["committed"]++
			a, b := lines(t, s.Mem, got.Version), lines(t, copied, got.Version)
			if !slices.Equal(a, b) {
				t.Fatalf("seed %d: version %d from %d, with memory:\n%s\nwithout:\n%s",
					seed, got.Version, read, strings.Join(a, "\n"), strings.Join(b, "\n"))
			}
		})
	}
	if outcomes["committed"] < int(seeds/3) || outcomes["refused"] < int(seeds/20) {
		t.Errorf("%v", outcomes)
	}
}

// winnerAt returns the actions of a random winner. Most of them only add files.
func winnerAt(t *testing.T, r *rand.Rand, version int, properties *[]string) []string {
	t.Helper()
	file := add(fmt.Sprint("w", version), stats(r.IntN(9)))
	set := func(property string) []string {
		if slices.Contains(*properties, property) {
			return []string{file}
		}
		*properties = append(*properties, property)
		return []string{table(*properties...)}
	}
	switch r.IntN(24) {
	case 0:
		return []string{file, batch("s", version)}
	case 1:
		return []string{file, batch("other", version)}
	case 2:
		return []string{file, domain("d", "theirs")}
	case 3:
		return set("delta.enableInCommitTimestamps=true")
	case 4:
		return set("delta.enableRowTracking=true")
	case 5:
		return set("delta.enableDeletionVectors=true")
	case 6:
		if r.IntN(4) == 0 {
			return set("delta.unknown=1")
		}
		return []string{remove(fmt.Sprint("w", version-1))}
	}
	return []string{file}
}

func versionOf(name string) (version int64) {
	_, _ = fmt.Sscanf(name, "_delta_log/%d.json", &version)
	return version
}
