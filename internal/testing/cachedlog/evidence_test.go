package cachedlog

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/maintenance"
)

// These tests change a response so that it still parses. Only a comparison can notice that.

// commitWithChecksum commits a new file for id 7. The commit and its checksum file have the transaction id "first".
func (w *world) commitWithChecksum() {
	path, actions := w.replacement(7)
	info := &action.CommitInfo{}
	info.SetString("txnId", "first")
	w.paths[7] = path
	w.version++
	succeed(w.store.Put(w.ctx, deltalog.CommitName(w.version), linesOf(append([]action.Action{info}, actions...)...)))
	log := deltalog.Open(w.store, deltalog.Options{})
	s := must(log.Snapshot(w.ctx, deltalog.SnapshotOptions{}))
	defer s.Close()
	head := s.Head()
	head.Size = new(must(s.Size(w.ctx)))
	succeed(log.WriteChecksum(w.ctx, head))
}

// withSnapshot calls f in a process of its own.
func (w *world) withSnapshot(f func(*deltalog.Snapshot) error) error {
	return w.briefly(func(log *deltalog.Log) error {
		s, err := log.Snapshot(w.ctx, deltalog.SnapshotOptions{})
		if err != nil {
			return err
		}
		defer s.Close()
		return f(s)
	})
}

// failsAtMostOnce calls a process three times. The first call gets a changed response.
func (w *world) failsAtMostOnce(name string, f *fault, process func() error) {
	w.store.next = f
	var failures []error
	for range 3 {
		if err := process(); err != nil {
			failures = append(failures, err)
		}
		w.restart()
	}
	if w.store.damaged != 1 || len(failures) > 1 {
		w.Errorf("%s: %d changed responses of a %s file cause %v", name, w.store.damaged, f.suffix, failures)
	}
}

func TestAChangedTransactionIDFailsOnlyOneProcess(t *testing.T) {
	processes := map[string]func(*world) error{
		"CheckNotReplaced": func(w *world) error {
			return w.briefly(func(log *deltalog.Log) error {
				head, err := log.Head(w.ctx)
				if err != nil {
					return err
				}
				return log.CheckNotReplaced(w.ctx, head)
			})
		},
		"table": func(w *world) error {
			_, err := w.askTable(conflict.Read{SQL: "id = 7"})
			return err
		},
		"committer": func(w *world) error {
			txn, _, err := w.begin(conflict.Read{SQL: "id = 7"})
			if err != nil {
				return err
			}
			txn.Actions = []action.Action{addOf(fmt.Sprint("new-", w.committer.Index().Head().Version), 8)}
			txn.Describe("WRITE", "test")
			_, err = w.committer.Commit(w.ctx, txn)
			return err
		},
	}
	for name, process := range processes {
		for _, suffix := range []string{".json", ".crc"} {
			inWorld(t, classic, sameTags, func(w *world) {
				w.commitWithChecksum()
				if suffix == ".json" {
					w.store.drop(".crc")
				}
				w.failsAtMostOnce(name, &fault{suffix: suffix, old: "first", new: "worst"}, func() error {
					return process(w)
				})
			})
		}
	}
}

// comparisons compare a snapshot with checksum files.
var comparisons = map[string]func(*world, *deltalog.Snapshot) error{
	"Validate": func(w *world, s *deltalog.Snapshot) error { return s.Validate(w.ctx) },
	"Compare": func(w *world, s *deltalog.Snapshot) error {
		v, err := s.Compare(w.ctx)
		if v.Mismatch != nil {
			return fmt.Errorf("%v", v.Mismatch)
		}
		return err
	},
	"Verified": func(w *world, s *deltalog.Snapshot) error {
		return s.Verified(w.ctx, func(_ *deltalog.Snapshot, m *deltalog.Mismatch) error {
			if m != nil {
				return fmt.Errorf("%v", m)
			}
			return nil
		})
	},
}

func TestAChangedSizeFailsOnlyOneComparison(t *testing.T) {
	for name, compare := range comparisons {
		for _, f := range []fault{
			{suffix: ".json", old: `"size":1,"mod`, new: `"size":2,"mod`},
			{suffix: ".crc", old: `"numFiles":1`, new: `"numFiles":2`},
		} {
			inWorld(t, classic, sameTags, func(w *world) {
				w.commitWithChecksum()
				w.failsAtMostOnce(name, &f, func() error {
					return w.withSnapshot(func(s *deltalog.Snapshot) error { return compare(w, s) })
				})
			})
		}
	}
}

// Not all writers give their pages checksums, so a wrong count may be the only sign of a sidecar's damage.
func TestAMismatchDropsTheSidecars(t *testing.T) {
	for name, compare := range comparisons {
		inWorld(t, v2, sameTags, func(w *world) {
			w.commitWithChecksum()
			sum := strings.TrimSuffix(deltalog.CommitName(w.version), "json") + "crc"
			text := string(contentsOf(w.store.Mem)[sum])
			succeed(w.store.Put(w.ctx, sum, []byte(strings.Replace(text, `"numFiles":1`, `"numFiles":2`, 1))))
			read := conflict.Read{SQL: "id = 9"}
			must(w.askSnapshot(read))
			if w.withSnapshot(func(s *deltalog.Snapshot) error { return compare(w, s) }) == nil {
				w.Errorf("%s finds no mismatch", name)
			}
			w.store.parquetBytes = 0
			must(w.askSnapshot(read))
			if w.store.parquetBytes < 1<<20 {
				w.Errorf("after %s, a question downloads only %d bytes", name, w.store.parquetBytes)
			}
		})
	}
}

// Each checkpoint begins with a comparison, which must not cost the index its pages.
func TestAComparisonThatPassesKeepsTheSidecars(t *testing.T) {
	for name, compare := range comparisons {
		inWorld(t, v2, sameTags, func(w *world) {
			w.commitWithChecksum()
			read := conflict.Read{SQL: "id = 9"}
			must(w.askSnapshot(read))
			succeed(w.withSnapshot(func(s *deltalog.Snapshot) error { return compare(w, s) }))
			w.store.parquetBytes = 0
			must(w.askSnapshot(read))
			if w.store.parquetBytes > 0 {
				w.Errorf("after %s, a question downloads %d bytes", name, w.store.parquetBytes)
			}
		})
	}
}

func TestValidateReadsTheCheckpointFromTheStore(t *testing.T) {
	inWorld(t, v2, sameTags, func(w *world) {
		w.commitWithChecksum()
		for range 2 {
			w.store.parquetBytes = 0
			succeed(w.withSnapshot(func(s *deltalog.Snapshot) error { return s.Validate(w.ctx) }))
			if w.store.parquetBytes < 1<<20 {
				w.Errorf("%d bytes of the checkpoint are downloaded", w.store.parquetBytes)
			}
		}
	})
}

// The warning advises moving the checkpoint away. The next one must not repeat its fault.
func TestARemoveThatMissesItsFileLeavesTheCache(t *testing.T) {
	inWorld(t, classic, sameTags, func(w *world) {
		w.commitWithChecksum()
		write := func() (written *maintenance.Written) {
			succeed(w.briefly(func(log *deltalog.Log) (err error) {
				written, err = maintenance.Checkpoint(w.ctx, log, maintenance.CheckpointOptions{})
				return err
			}))
			return written
		}
		w.store.drop("2.crc")
		log := deltalog.Open(w.store, deltalog.Options{})
		s := must(log.Snapshot(w.ctx, deltalog.SnapshotOptions{Version: new(int64(1))}))
		defer s.Close()
		head := s.Head()
		head.Size = new(must(s.Size(w.ctx)))
		succeed(log.WriteChecksum(w.ctx, head))

		w.store.next = &fault{suffix: ".json", old: `{"remove":{"path":"a`, new: `{"remove":{"path":"z`}
		if first := write(); first.Warning == nil {
			w.Fatalf("no warning: %+v", first)
		}
		w.store.drop("2.checkpoint.parquet", "_last_checkpoint")
		write()
		w.checkStore()
	})
}

// A changed path in the cache would make a live file seem unused.
func TestAVacuumLeavesTheCacheAlone(t *testing.T) {
	vacuums := map[string]func(*world, *deltalog.Log) error{
		"FindUnused": func(w *world, log *deltalog.Log) error {
			_, err := maintenance.FindUnused(w.ctx, log, maintenance.FilesOptions{})
			return err
		},
		"Tidy": func(w *world, log *deltalog.Log) error {
			_, err := maintenance.Tidy(w.ctx, log, maintenance.TidyOptions{})
			return err
		},
	}
	for name, vacuum := range vacuums {
		inWorld(t, classic, sameTags, func(w *world) {
			metadata := must(deltalog.Open(w.store, deltalog.Options{}).Head(w.ctx)).Metadata
			metadata.Configuration = map[string]string{"deltaskip.autoVacuum": "true"}
			succeed(w.store.Put(w.ctx, deltalog.CommitName(w.version+1), linesOf(metadata)))
			succeed(w.briefly(func(log *deltalog.Log) error { return vacuum(w, log) }))
			if kept := must(filepath.Glob(filepath.Join(w.dir, "*.blocks"))); len(kept) > 0 {
				w.Errorf("%s has read through the cache, which now has %d files", name, len(kept))
			}
		})
	}
}
