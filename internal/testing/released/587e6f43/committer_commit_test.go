package released

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
)

// A committer changes the rows of a table. Goroutines can share it.
type committer struct {
	table   table
	engine  conflict.Engine
	inRange *conflict.PreparedRead
}

func newCommitter(t table, engine conflict.Engine) (*committer, error) {
	s, err := t.snapshot()
	if err != nil {
		return nil, err
	}
	inRange, err := conflict.Prepare(s.metadata, "id BETWEEN ? AND ?")
	if err != nil {
		return nil, err
	}
	return &committer{table: t, engine: engine, inRange: inRange}, nil
}

// countVisits adds one visit to each id from first to last. After a conflict it does the work again, on a new snapshot.
func (c *committer) countVisits(ctx context.Context, s snapshot, first, last int64) (aborts int64, err error) {
	for ; ; aborts++ {
		txn, err := c.rewrite(s, first, last)
		if err != nil {
			return aborts, err
		}
		if err := c.commit(ctx, txn); !errors.Is(err, conflict.ErrConflict) {
			return aborts, err
		}
		if s, err = c.table.snapshot(); err != nil {
			return aborts, err
		}
	}
}

// rewrite replaces the files that may have ids from first to last by one with the new rows, and returns the
// transaction.
func (c *committer) rewrite(s snapshot, first, last int64) (*conflict.Transaction, error) {
	txn := &conflict.Transaction{
		ReadVersion: s.version,
		Protocol:    s.protocol,
		Metadata:    s.metadata,
		Reads:       []conflict.Read{c.inRange.With(first, last)},
		ReadFiles:   []conflict.ReadFile{}, // not nil, which would mean that they are unknown
	}
	now := time.Now().UnixMilli()
	visits := map[int64]int64{}
	for _, file := range s.files {
		if !mayHaveIDs(file, first, last) {
			continue
		}
		old, err := c.table.readRows(file)
		if err != nil {
			return nil, err
		}
		maps.Copy(visits, old)
		txn.ReadFiles = append(txn.ReadFiles, conflict.ReadFile{Path: file.Path})
		txn.Actions = append(txn.Actions, file.Removal(&now, true))
	}
	for id := first; id <= last; id++ {
		visits[id]++
	}
	file, err := c.table.writeRows(visits)
	if err != nil {
		return nil, err
	}
	txn.Actions = append(txn.Actions, file)
	return txn, nil
}

// commit writes a transaction as the next free version, unless it conflicts with a commit that got in first.
func (c *committer) commit(ctx context.Context, txn *conflict.Transaction) error {
	var winners []*conflict.Winner
	for {
		result, err := c.engine.Check(ctx, txn, winners...)
		if err != nil {
			return err
		}
		if result.Outcome != conflict.Clear {
			return result.Conflict
		}
		// With Engine.Open, result.Files would have to be written first.
		err = c.table.createCommit(result.Version, result.Commit())
		if !errors.Is(err, fs.ErrExist) {
			return err
		}
		data, err := c.table.readCommit(result.Version)
		if err != nil {
			return err
		}
		winner, err := conflict.ParseWinner(result.Version, data)
		if err != nil {
			return err
		}
		winners = append(winners, winner)
	}
}
