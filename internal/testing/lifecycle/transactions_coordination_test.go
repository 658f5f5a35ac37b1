package lifecycle

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Busy writers of a table with shared versions may not send one kind of request for offers.
func TestRefusedOffersFailNoCallAndDoNotPileUp(t *testing.T) {
	const offers = "_delta_log/_deltaskip/offers"
	const writers, appends = 3, 60
	type row struct{ ID int64 }
	for _, refused := range []storetest.Op{storetest.Put, storetest.List, storetest.Get, storetest.Delete} {
		synctest.Test(t, func(t *testing.T) {
			mem := &storetest.Mem{}
			store := storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
				return func(_ context.Context, do func() error) error {
					time.Sleep(50 * time.Millisecond)
					if c.Op == refused && strings.HasPrefix(c.Name, offers) {
						return logstore.ErrDenied
					}
					return do()
				}
			})
			var reports atomic.Int64
			o := deltaskip.Options{NoChecksums: true, NoMaintenance: true, OnError: func(err error) {
				reports.Add(1)
				if !errors.Is(err, logstore.ErrDenied) {
					t.Errorf("%s: %v", refused, err)
				}
			}}
			d := deltaskip.Definition{Properties: map[string]string{conflict.SharedVersionsProperty: "true"}}
			var writing sync.WaitGroup
			for range writers {
				table, err := deltaskip.CreateFor[row](t.Context(), store, d, o)
				if err != nil {
					t.Fatal(err)
				}
				writing.Go(func() {
					defer table.Close()
					for range appends {
						if _, err := deltaskip.AppendRows(t.Context(), table, []row{{1}}); err != nil {
							t.Errorf("%s: %v", refused, err)
						}
					}
				})
			}
			writing.Wait()
			left := 0
			for range mem.List(t.Context(), offers, "") {
				left++
			}
			if n := reports.Load(); n == 0 || n > writers || left > appends/2 {
				t.Errorf("%s: %d reports, and %d offers are left", refused, n, left)
			}
		})
	}
}

// One of three busy writers may not use offers. No collector sees its offers, and it collects none of the others.
func TestWritersWithAndWithoutOffersDoNotStarveEachOther(t *testing.T) {
	const longestCall = 15 * time.Second
	type row struct{ ID int64 }
	synctest.Test(t, func(t *testing.T) {
		mem := &storetest.Mem{}
		o := deltaskip.Options{NoChecksums: true, NoMaintenance: true, OnError: func(error) {}}
		d := deltaskip.Definition{Properties: map[string]string{conflict.SharedVersionsProperty: "true"}}
		end := time.Now().Add(3 * longestCall)
		var writing sync.WaitGroup
		for _, refused := range []bool{true, false, false} {
			store := storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
				return func(_ context.Context, do func() error) error {
					time.Sleep(50 * time.Millisecond)
					if refused && strings.Contains(c.Name, "/offers") {
						return logstore.ErrDenied
					}
					return do()
				}
			})
			table, err := deltaskip.CreateFor[row](t.Context(), store, d, o)
			if err != nil {
				t.Fatal(err)
			}
			writing.Go(func() {
				defer table.Close()
				for time.Now().Before(end) {
					began := time.Now()
					_, err := deltaskip.AppendRows(t.Context(), table, []row{{1}})
					if took := time.Since(began); err != nil || took > longestCall {
						t.Errorf("refused: %t: after %s: %v", refused, took, err)
						return
					}
				}
			})
		}
		writing.Wait()
	})
}
