package released

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A database stands for one of yours: anything that refuses to insert a key twice.
type database struct {
	mu   sync.Mutex
	rows map[string]row
}

type row struct {
	value   []byte
	written time.Time
}

func (r row) entry(key string) logstore.Entry {
	return logstore.Entry{Name: key, Size: int64(len(r.value)), ModTime: r.written}
}

func (d *database) Scan(_ context.Context, prefix, after string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		d.mu.Lock()
		rows := maps.Clone(d.rows)
		d.mu.Unlock()
		for _, key := range slices.Sorted(maps.Keys(rows)) {
			if strings.HasPrefix(key, prefix) && key > after && !yield(rows[key].entry(key), nil) {
				return
			}
		}
	}
}

func (d *database) Get(_ context.Context, key string) ([]byte, logstore.Entry, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r, ok := d.rows[key]
	if !ok {
		return nil, logstore.Entry{}, fmt.Errorf("%s: %w", key, logstore.ErrNotFound)
	}
	return r.value, r.entry(key), nil
}

func (d *database) Put(_ context.Context, key string, value []byte, ifAbsent bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, taken := d.rows[key]; taken && ifAbsent {
		return fmt.Errorf("%s: %w", key, logstore.ErrExists)
	}
	d.rows[key] = row{bytes.Clone(value), time.Now()}
	return nil
}

func (d *database) Delete(_ context.Context, key string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.rows, key)
	return nil
}

// A table's log may be in any place that refuses a second creation of one key.
func Example_fromKV() {
	ctx := context.Background()
	log := deltalog.Open(logstore.FromKV(&database{rows: map[string]row{}}), deltalog.Options{})
	committer, err := conflict.NewCommitter(ctx, log, conflict.CommitOptions{})
	if err != nil {
		fmt.Println(err)
		return
	}
	create := &conflict.Transaction{ReadVersion: -1, Actions: []action.Action{
		&action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2},
		&action.Metadata{ID: "t", Format: action.Format{Provider: "parquet"}, SchemaString: `{"type":"struct","fields":[]}`},
	}}
	created, err := committer.Commit(ctx, create)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("version", created.Version)
	_, err = committer.Commit(ctx, create)
	fmt.Println("again:", err != nil)
	// Output:
	// version 0
	// again: true
}
