package costs

import (
	"context"
	"iter"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A walkableRemote store lists the table's folder for free.
type walkableRemote struct{ *remote }

func (s walkableRemote) Walk(ctx context.Context, skip func(string) bool) iter.Seq2[logstore.Entry, error] {
	return s.Store.(logstore.Walker).Walk(ctx, skip)
}

func TestVacuumReadsNoStatistics(t *testing.T) {
	m := &model{seed: 3, files: 5000, laterFiles: 3, columns: 2, texts: true, structs: true}
	tb := writePagedTable(t, m, true)
	simulate(t, "FindUnused", func(t *testing.T) {
		far := &remote{Store: tb.store, trip: roundTrip, responses: map[string][]span{}}
		log := deltalog.Open(walkableRemote{far}, deltalog.Options{})
		must(maintenance.FindUnused(t.Context(), log, maintenance.FilesOptions{}))
		g := tb.groups[0]
		responses := far.takeResponses()[g.file]
		if paths := g.chunkOf("path"); covered(paths.span, responses) < paths.bytes() {
			t.Errorf("didn't download %v", paths)
		}
		for _, c := range g.under("stats", "stats_parsed") {
			if n := covered(c.span, responses); n > 0 {
				t.Errorf("downloaded %d bytes of %v", n, c)
			}
		}
	})
}
