package fileindex

import (
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
)

// ForHazards returns the parts of a commit that a [hazards.Record] needs.
func ForHazards(c *deltalog.Commit) *hazards.Commit {
	return &hazards.Commit{
		Version:        c.Version,
		Timestamp:      c.Timestamp(),
		Entry:          c.Entry,
		Info:           c.Info,
		Metadata:       c.Metadata,
		AnnouncesPause: claims.AnnouncesPause(c.Info),
	}
}
