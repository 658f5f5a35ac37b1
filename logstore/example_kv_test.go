package logstore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

// A database stands for your own service. It only has to refuse to insert a key twice.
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

// Any service that refuses to create a key twice can hold a table's log. Pass the store to deltalog.Open.
func ExampleFromKV() {
	ctx := context.Background()
	store := logstore.FromKV(&database{rows: map[string]row{}})
	const commit = "_delta_log/00000000000000000000.json"
	if err := store.PutIfAbsent(ctx, commit, []byte("the winner")); err != nil {
		fmt.Println(err)
		return
	}
	err := store.PutIfAbsent(ctx, commit, []byte("the loser"))
	fmt.Println("taken:", errors.Is(err, logstore.ErrExists))

	data, _, err := store.Get(ctx, commit, 1<<20)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("by", string(data))
	// Output:
	// taken: true
	// by the winner
}
