package deltalog

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/store/memstore"
)

// writeLog replaces the log by that of a table with a one-letter id. The commits of all tables have the same sizes.
func writeLog(t *testing.T, store *memstore.Store, table string, versions int64, txnIDs bool) {
	for e := range store.List(t.Context(), Dir, "") {
		if err := store.Delete(t.Context(), e.Name); err != nil {
			t.Fatal(err)
		}
	}
	for v := range versions {
		text := fmt.Sprintf(`{"commitInfo":{"operation":%q}}`, table)
		if txnIDs {
			text = fmt.Sprintf(`{"commitInfo":{"operation":%q,"txnId":"%[1]s%d"}}`, table, v)
		}
		if v == 0 {
			text += fmt.Sprintf(`
{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}
{"metaData":{"id":%q,"format":{"provider":"parquet"},"schemaString":"{}","partitionColumns":[]}}`, table)
		}
		if err := store.Put(t.Context(), CommitName(v), []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
}

// Invariant 8.
func TestReadersNoticeAnotherTable(t *testing.T) {
	const versions = 4 * commitsAhead
	errIdle := errors.New("the follower has seen everything")
	// Each reader calls replace once, and returns the operations that it has read.
	readers := map[string]func(l *Log, replace func()) (string, error){
		"a head": func(l *Log, replace func()) (string, error) {
			h, err := l.Head(t.Context())
			if err != nil {
				return "", err
			}
			replace()
			return "", l.CheckNotReplaced(t.Context(), h)
		},
		"a history": func(l *Log, replace func()) (read string, _ error) {
			for e, err := range l.History(t.Context()) {
				if err != nil {
					return read, err
				}
				if read += e.Operation; len(read) == 1 {
					replace()
				}
			}
			return read, nil
		},
		"a walk": func(l *Log, replace func()) (read string, _ error) {
			for step, err := range l.Walk(t.Context(), 0, versions-1, nil) {
				if err != nil {
					return read, err
				}
				if read += step.Info.Operation(); len(read) == 1 {
					replace()
				}
			}
			return read, nil
		},
		"a follower": func(l *Log, replace func()) (read string, _ error) {
			wait := func(waits int) error {
				if waits > 0 {
					return errIdle
				}
				replace()
				return nil
			}
			for step, err := range l.Walk(t.Context(), versions, math.MaxInt64-1, wait) {
				if err == errIdle {
					break
				}
				if err != nil {
					return read, err
				}
				read += step.Info.Operation()
			}
			return read, nil
		},
	}
	for name, read := range readers {
		for _, txnIDs := range []bool{true, false} {
			for _, then := range []int64{0, 2, versions, versions + 3} {
				store := memstore.New()
				writeLog(t, store, "a", versions, txnIDs)
				got, err := read(Open(store, Options{}), func() { writeLog(t, store, "b", then, txnIDs) })
				if !errors.Is(err, ErrReplaced) || strings.Contains(got, "b") {
					t.Errorf("%s, txnIDs %t, then %d versions: read %q, %v", name, txnIDs, then, got, err)
				}
			}
			// The same commits in new files are the same table. They are put over the old ones, as a copy would do.
			store := memstore.New()
			writeLog(t, store, "a", versions, txnIDs)
			_, err := read(Open(store, Options{}), func() {
				for e := range store.List(t.Context(), Dir, "") {
					data, _, _ := store.Get(t.Context(), e.Name, e.Size)
					if err := store.Put(t.Context(), e.Name, data); err != nil {
						t.Fatal(err)
					}
				}
			})
			if err != nil {
				t.Errorf("%s, txnIDs %t, a copy: %v", name, txnIDs, err)
			}
		}
	}
}
