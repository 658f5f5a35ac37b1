package lifecycle

import (
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/predicate"
)

var everything = conflict.Read{SQL: "ID > 0"}

func pathOf(a *action.Add) string { return a.Path }

func TestClosedSnapshot(t *testing.T) {
	onTables(t, func(t *testing.T, store logstore.Store) {
		ctx := t.Context()
		write := func(state *checkpoint.State, err error) answer {
			last, err := checkpoint.Write(ctx, &storetest.Mem{}, must(state, err), checkpoint.WriteOptions{})
			if err != nil {
				return single(0, err)
			}
			return single(last.NumAdds, nil)
		}
		open := func() *deltalog.Snapshot { return must(logOf(store).Snapshot(ctx, deltalog.SnapshotOptions{})) }
		calls[*deltalog.Snapshot]{
			"Adds":                 func(s *deltalog.Snapshot) answer { return each(s.Adds(ctx), pathOf) },
			"Size":                 func(s *deltalog.Snapshot) answer { return single(s.Size(ctx)) },
			"Validate":             func(s *deltalog.Snapshot) answer { return single("", s.Validate(ctx)) },
			"State":                func(s *deltalog.Snapshot) answer { return write(s.State(ctx)) },
			"StateSinceCheckpoint": func(s *deltalog.Snapshot) answer { return write(s.StateSinceCheckpoint(ctx)) },
			"Compare": func(s *deltalog.Snapshot) answer {
				v, err := s.Compare(ctx)
				return single(v.Mismatch, err)
			},
			"Removes": func(s *deltalog.Snapshot) answer {
				return each(s.Removes(ctx), func(r *action.Remove) string { return r.Path })
			},
			"Next": func(s *deltalog.Snapshot) answer {
				next := must(s.Next(ctx))
				defer next.Close()
				return single(next.Size(ctx))
			},
			"ListFiles": func(s *deltalog.Snapshot) answer {
				files := conflict.ListFiles(ctx, s, predicate.Env{}, everything)
				return each(files, func(f conflict.ListedFile) string { return f.Path })
			},
			"SelectFiles": func(s *deltalog.Snapshot) answer {
				var txn conflict.Transaction
				check(txn.ReadFrom(s))
				files, err := txn.SelectFiles(ctx, s, everything)
				return single(len(files), err)
			},
		}.compare(t, open, func(s *deltalog.Snapshot) { check(s.Close()) })
	})
}

func TestClosedPartsAndCheckpoint(t *testing.T) {
	onTables(t, func(t *testing.T, store logstore.Store) {
		ctx := t.Context()
		text := func(line []byte) string { return string(line) }
		all := calls[*deltalog.Parts]{
			"Rows":    func(p *deltalog.Parts) answer { return single(p.Checkpoint.Rows(), nil) },
			"Actions": func(p *deltalog.Parts) answer { return each(p.Checkpoint.Actions(ctx), text) },
			"Adds":    func(p *deltalog.Parts) answer { return each(p.Checkpoint.Adds(ctx, nil), text) },
			"Removes": func(p *deltalog.Parts) answer { return each(p.Checkpoint.Removes(ctx, nil), text) },
			"Batches": func(p *deltalog.Parts) answer {
				return func(yield func(string, error) bool) {
					for b, err := range p.Checkpoint.Batches(ctx, checkpoint.Scan{}) {
						if err != nil {
							yield("", err)
							return
						}
						if !yield(printed(b.Len()), nil) || !yield(b.Path(0)) { // the path is read on demand
							return
						}
					}
				}
			},
		}
		open := func() *deltalog.Parts { return must(logOf(store).PartsAfterHead(ctx, nil)) }
		all.compare(t, open, func(p *deltalog.Parts) { check(p.Close()) })
		all.compare(t, open, func(p *deltalog.Parts) { check(p.Checkpoint.Close()) })
	})
}

func TestClosedBuilderSharesNothingWithLaterOnes(t *testing.T) {
	s := must(logOf(fill(t, &storetest.Mem{}, "classic")).Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	defer s.Close()
	layout := &colstats.Layout{Table: must(s.Table())}
	open := func() *colstats.Builder { return colstats.NewBuilder(layout, colstats.Options{}) }
	closed := open()
	closed.Close()
	closed.Flush().Release()
	closed.Close()
	closed.Close()
	builders := []*colstats.Builder{closed, open(), open()}
	for i, b := range builders {
		check(b.Append(&colstats.File{Path: printed(i)}))
	}
	for i, b := range builders {
		batch := b.Flush()
		if batch.Len() != 1 || must(batch.Path(0)) != printed(i) {
			t.Errorf("builder %d has %d files, and not just its own", i, batch.Len())
		}
		batch.Release()
	}
}
