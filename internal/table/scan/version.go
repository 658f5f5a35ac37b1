package scan

import (
	"context"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/predicate"
)

// At returns a recent version of an open table.
func At(s *live.State, v live.Version) Version {
	return Version{
		Number:   v.Number,
		Protocol: v.Protocol,
		Metadata: v.Metadata,
		Env:      v.Env,
		Zone:     s.Table().Zone,
		Source:   s.Table().Source,
		Cache:    s.Table().Cache,
		stored:   s.Stored,
		Files: func(ctx context.Context, where predicate.Expr) ([]File, error) {
			return s.Files(ctx, v, where)
		},
		FileCount: func() int64 { return s.FileCount(v.Number) },
	}
}

// Shared is like [At], and lets a lookup by a few keys be answered together with others. Version.Files may then be
// called late, or not at all, so the caller must not replace it.
func Shared(s *live.State, v live.Version) Version {
	shared := At(s, v)
	shared.lookups = &s.Lookups
	shared.parts = func(ctx context.Context, where predicate.Expr, visit live.PartVisitor) error {
		return s.EachPart(ctx, v, where, visit)
	}
	shared.sift = func(ctx context.Context, reads []conflict.Read, sieve fileindex.Sieve) error {
		return s.Sift(ctx, v, reads, sieve)
	}
	return shared
}

// AtSnapshot returns any version of an open table. The snapshot has to stay open until [Open] or [Count] returns.
// The caller must not replace Version.Files.
func AtSnapshot(s *live.State, snapshot *deltalog.Snapshot) Version {
	env := s.Env()
	v := At(s, live.Version{
		Number: snapshot.Version, Protocol: snapshot.Protocol, Metadata: snapshot.Metadata, Env: env,
	})
	v.Files = func(ctx context.Context, where predicate.Expr) ([]File, error) {
		return s.FilesIn(ctx, snapshot, env, where)
	}
	v.parts = func(ctx context.Context, where predicate.Expr, visit live.PartVisitor) error {
		return s.EachPartIn(ctx, snapshot, env, where, visit)
	}
	v.sift = func(ctx context.Context, reads []conflict.Read, sieve fileindex.Sieve) error {
		return s.SiftIn(ctx, snapshot, env, reads, sieve)
	}
	return v
}
