package skipping

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A meter measures how many data files are being opened at once.
type meter struct {
	logstore.Store
	ranged bool // its files hide that they are in memory

	mu        sync.Mutex
	now, most int
}

func (m *meter) add(n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now += n
	m.most = max(m.most, m.now)
}

func (m *meter) Open(ctx context.Context, name string) (logstore.File, error) {
	if strings.HasSuffix(name, ".parquet") && !strings.HasPrefix(name, "_delta_log/") {
		m.add(1)
		defer m.add(-1)
		time.Sleep(100 * time.Millisecond)
	}
	f, err := m.Store.Open(ctx, name)
	if err == nil && m.ranged {
		f = struct{ logstore.File }{f}
	}
	return f, err
}

type tailMeter struct{ *meter }

func (m tailMeter) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	return logstore.OpenTail(ctx, m.meter, name, n)
}

func TestOnlyDownloadsLimitTheFilesThatAreOpenedAtOnce(t *testing.T) {
	const (
		files     = 32
		rows      = 256 // of a file; a transaction can't keep all in memory
		fileBytes = 1 << 20
		limit     = 32 << 20
		fitting   = limit / 2 / fileBytes // calls get half of the limit
	)
	type blob struct {
		ID   int64
		Data []byte
	}
	random := rand.NewChaCha8([32]byte{})
	blobs := make([]blob, rows)
	for i := range blobs {
		blobs[i] = blob{ID: int64(i), Data: make([]byte, fileBytes/rows)}
		_, _ = random.Read(blobs[i].Data)
	}
	for i, kind := range []string{"downloads", "ranges", "tails"} {
		for j, d := range []deltaskip.Definition{{}, withVectors} {
			if !allcases.Includes(2, i+j) {
				continue
			}
			for _, route := range routes {
				if !strings.HasPrefix(route.name, "delete") || kind != "downloads" && route.name != "delete" {
					continue
				}
				t.Run(fmt.Sprint(kind, "/", route.name, "/", len(d.Properties)), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						m := &meter{Store: new(storetest.Mem), ranged: kind != "downloads"}
						quiet := deltaskip.Options{NoMaintenance: true, MaxCacheBytes: limit}
						table, err := deltaskip.CreateFor[blob](t.Context(), m.Store, d, quiet)
						check(t, err)
						for range files {
							_, err := deltaskip.AppendRows(t.Context(), table, blobs)
							check(t, err)
						}
						table.Close()
						var store logstore.Store = m
						if kind == "tails" {
							store = tailMeter{m}
						}
						_, err = route.run(call{ctx: t.Context(), table: open(t, store, quiet), where: "ID < 999"})
						check(t, err)
						switch {
						case kind == "downloads" && m.most > fitting,
							kind == "ranges" && m.most < files-fitting, // the first opens show the kind
							kind == "tails" && m.most < files:
							t.Errorf("%d files were opened at once", m.most)
						}
					})
				})
			}
		}
	}
}

func TestSearchesByKeysLimitTheirDownloads(t *testing.T) {
	const (
		files     = 32
		fileBytes = 1 << 20
		limit     = 32 << 20
		fitting   = limit / 2 / fileBytes
	)
	type blob struct {
		ID   int64
		Data []byte
	}
	blobs := []blob{{ID: 0, Data: make([]byte, fileBytes)}, {ID: 2}}
	_, _ = rand.NewChaCha8([32]byte{}).Read(blobs[0].Data)
	synctest.Test(t, func(t *testing.T) {
		m := &meter{Store: new(storetest.Mem)}
		quiet := deltaskip.Options{NoMaintenance: true, MaxCacheBytes: limit}
		table, err := deltaskip.CreateFor[blob](t.Context(), m.Store, withVectors, quiet)
		check(t, err)
		for range files {
			_, err := deltaskip.AppendRows(t.Context(), table, blobs)
			check(t, err)
		}
		table.Close()
		_, err = deltaskip.UpsertRows(t.Context(), open(t, m, quiet), []blob{{ID: 1}}, "ID")
		check(t, err)
		if m.most == 0 || m.most > fitting {
			t.Errorf("%d files were opened at once", m.most)
		}
	})
}
