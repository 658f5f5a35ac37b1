package colstats

import "github.com/deltaskip/deltaskip/internal/base/bridge"

func init() {
	bridge.Register(bridge.Batches[Batch, Raw]{
		Take:      (*Batch).take,
		Refined:   (*Batch).refined,
		WithFiles: (*Batch).withFiles,
		Lines:     func(b *Batch) any { return b.lines },
	})
	bridge.Register(bridge.KeptFacts[Batch, Layout, Facts]{
		BatchOf: batchOfKept,
		Covers:  (*Layout).covers,
	})
	bridge.Register(bridge.KeptKeys[Facts, Encoded, Keys]{
		Make: keptKeys,
		Lend: (*Encoded).borrowKeys,
	})
}
