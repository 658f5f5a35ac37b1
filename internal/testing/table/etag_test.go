package table

import (
	"math/rand/v2"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Another writer's late request gives each data file a new ETag, while the table has the old ones in its caches.
func TestOpenTableSurvivesNewETags(t *testing.T) {
	type blob struct {
		ID   int64 `delta:"id"`
		Data []byte
	}
	blobs := make([]blob, 6000)
	noise := rand.NewChaCha8([32]byte{})
	for i := range blobs {
		blobs[i] = blob{int64(i), make([]byte, 500)}
		noise.Read(blobs[i].Data)
	}
	succeed := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, o := range []deltaskip.Options{{}, {CacheDir: t.TempDir()}} {
		ctx := t.Context()
		files := &storetest.Mem{}
		d := deltaskip.Definition{Keys: []string{"id"}}
		table, err := deltaskip.CreateFor[blob](ctx, bucket.Over(files).Connect(bucket.Line{}), d, o)
		succeed(table, err)
		defer table.Close()
		succeed(deltaskip.AppendRows(ctx, table, blobs))
		for _, id := range []int{0, 2500, 5000} {
			succeed(deltaskip.UpsertRows(ctx, table, blobs[id:id+1], "id"))
			var rows int64
			for batch, err := range table.Scan(ctx, deltaskip.Query{}) {
				succeed(batch, err)
				rows += batch.NumRows()
			}
			if rows != int64(len(blobs)) {
				t.Errorf("%d rows", rows)
			}
			for e, err := range files.Walk(ctx, func(dir string) bool { return dir == deltalog.Dir }) {
				succeed(e, err)
				data, _, err := files.Get(ctx, e.Name, e.Size)
				succeed(data, err)
				succeed(e, files.Put(ctx, e.Name, data))
			}
		}
	}
}
