package catalog

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/ucserver"
)

func TestCompactDoesWhatTheCatalogAllows(t *testing.T) {
	server := ucserver.New(t)
	registered, folder := newTable(t, server)
	table := liveTable(t, open(t, client(t, server, ClientOptions{}), folder))
	defer table.Close()
	for i, c := range []struct {
		allowed  []string
		compacts bool
	}{
		{nil, false},
		{[]string{"DATA_CLEANUP", "METADATA_CLEANUP", "OPTIMIZE"}, false},
		{[]string{"UNHEARD_OF", "DATA_REORGANIZATION"}, true},
		{[]string{}, false},
	} {
		if _, err := table.Append(ctx, batchOf(t, int64(i))); err != nil {
			t.Fatal(err)
		}
		registered.Allow(c.allowed...)
		result, err := table.Compact(ctx, deltaskip.CompactOptions{})
		if c.compacts && (err != nil || result.FilesRemoved != 3 || result.Version != registered.Latest()) ||
			!c.compacts && !errors.Is(err, deltalog.ErrCatalogManaged) {
			t.Errorf("%v: %+v, %v", c.allowed, result, err)
		}
	}
	if n, err := table.Count(ctx, deltaskip.Query{}); err != nil || n != 4 {
		t.Errorf("%d rows, %v", n, err)
	}
}

func TestAutomaticCompactionSaysOnceThatItIsNotAllowed(t *testing.T) {
	server := ucserver.New(t)
	synctest.Test(t, func(t *testing.T) {
		registered, folder := newTable(t, server)
		s := open(t, directClient(t, server), folder)
		defer s.Close()
		var reports atomic.Int64
		table, err := deltaskip.Open(ctx, s, deltaskip.Options{OnError: func(err error) {
			reports.Add(1)
			if !strings.Contains(err.Error(), "DATA_REORGANIZATION") {
				t.Error(err)
			}
		}})
		if err != nil {
			t.Fatal(err)
		}
		defer table.Close()
		if _, err := table.SetProperties(ctx, map[string]string{"delta.autoOptimize.autoCompact": "true"}); err != nil {
			t.Fatal(err)
		}
		filesAfter := func(appends int64) int {
			for i := range appends {
				if _, err := table.Append(ctx, batchOf(t, i)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second)
			}
			_, files, err := table.BeginWhere(ctx, deltaskip.Read{SQL: "true"})
			if err != nil {
				t.Fatal(err)
			}
			return len(files)
		}
		if files := filesAfter(30); files != 30 || reports.Load() != 1 {
			t.Errorf("%d files, %d reports", files, reports.Load())
		}
		registered.Allow("DATA_REORGANIZATION")
		if files := filesAfter(20); files > 20 || reports.Load() != 1 {
			t.Errorf("with the permission: %d files, %d reports", files, reports.Load())
		}
	})
}
