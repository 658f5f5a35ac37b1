package logtail

import (
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
)

// An End is the observation that a log ended with a version at some time. The zero End proves nothing.
type End struct {
	version int64
	at      time.Time // before the log was listed
}

// SparesAfter reports whether the commits after a version are too young for any clean-up to have freed their names.
func (e End) SparesAfter(version int64) bool { return e.version <= version && Recent(e.at, time.Now()) }

// A Memory keeps a recent [End] of one log. The zero value works, and is safe for concurrent use.
type Memory struct {
	mu             sync.Mutex
	end            End
	hasMetadata    bool
	shortRetention bool // stays set, because the metadata of versions arrives in any order
}

// See records that the log ended with a version at some time. An older end spares more commits, so it stays until it
// nears its expiry.
func (m *Memory) See(version int64, at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if at.Sub(m.end.at) >= SparedAge/2 {
		m.end = End{version: version, at: at}
	}
}

// SeeMetadata records the log's retention. It ignores nil.
func (m *Memory) SeeMetadata(metadata *action.Metadata) {
	if metadata == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hasMetadata = true
	m.shortRetention = m.shortRetention || !SparesYoung(metadata.Configuration)
}

// Load returns the recorded end, and whether any metadata was seen. The end is zero unless clean-ups are known to spare
// young commits.
func (m *Memory) Load() (_ End, hasMetadata bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.hasMetadata || m.shortRetention {
		return End{}, m.hasMetadata
	}
	return m.end, true
}
