package hedge_test

import (
	"fmt"
	"testing"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// BenchmarkRead shows what the guard adds to the read of a page.
func BenchmarkRead(b *testing.B) {
	page := make([]byte, 20<<10)
	mem := &storetest.Mem{}
	if err := mem.Put(b.Context(), "f", page); err != nil {
		b.Fatal(err)
	}
	bare := storetest.Faulty(mem, func(storetest.Call) storetest.Fault { return nil })
	for guarded, s := range map[bool]logstore.Store{false: bare, true: hedge.Store(bare)} {
		b.Run(fmt.Sprintf("guarded=%t", guarded), func(b *testing.B) {
			f, err := s.Open(b.Context(), "f")
			if err != nil {
				b.Fatal(err)
			}
			defer f.Close()
			b.ReportAllocs()
			for b.Loop() {
				if _, err := f.ReadAt(page, 0); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
