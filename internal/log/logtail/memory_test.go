package logtail

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/property"
)

func TestAMemorySparesOnlyYoungCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Memory
		want := func(when string, version int64, spares bool) {
			t.Helper()
			if end, _ := m.Load(); end.SparesAfter(version) != spares {
				t.Errorf("%s: the commits after version %d are spared: %t", when, version, !spares)
			}
		}
		m.See(5, time.Now())
		m.SeeMetadata(nil)
		want("without metadata", 5, false)
		m.SeeMetadata(&action.Metadata{})
		want("at once", 5, true)
		want("at once", 4, false)
		m.See(6, time.Now())
		want("after another listing", 5, true)
		time.Sleep(SparedAge)
		want("after a pause", 6, false)
		m.See(7, time.Now())
		want("after a new listing", 7, true)
		m.SeeMetadata(&action.Metadata{Configuration: map[string]string{property.LogRetention: "1 second"}})
		m.SeeMetadata(&action.Metadata{})
		want("with a short retention", 7, false)
	})
}
