package colstats

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/base/bridge"
)

func init() {
	bridge.Register(bridge.Batches[Batch, Raw]{
		Take:      (*Batch).take,
		Refined:   (*Batch).refined,
		WithFiles: (*Batch).withFiles,
	})
	bridge.Register(bridge.KeptFacts[Batch, Layout, Facts, Keys]{
		BatchOf: batchOfKept,
		KeysOf:  keptKeys,
	})
	bridge.Register(bridge.Selections[Selection, action.Add]{Decode: decodeAdds, Outline: outlineAdds})
}
