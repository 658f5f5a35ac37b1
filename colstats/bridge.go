package colstats

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

func init() {
	bridge.Register(bridge.Batches[Batch, Raw]{
		Take:      (*Batch).take,
		Refined:   (*Batch).refined,
		WithFiles: (*Batch).withFiles,

		Columns:    func(b *Batch) *storedadds.Columns { return b.columns },
		SetColumns: func(b *Batch, c *storedadds.Columns) { b.columns = c },
	})
	bridge.Register(bridge.KeptFacts[Batch, Layout, Facts, Keys]{
		BatchOf: batchOfKept,
		KeysOf:  keptKeys,
	})
	bridge.Register(bridge.Selections[Selection, action.Add]{Decode: decodeAdds})
}
