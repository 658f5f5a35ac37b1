package costs

import (
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

func init() {
	routes = append(routes,
		route{name: "ListFiles", run: listFiles, leaves: listedLeaves},
		route{name: "LocalListFiles", run: listFiles, leaves: listedLeaves, local: true})
}

func listedLeaves(*model) []string { return readerLeaves }

func listFiles(s *selection) {
	for got, err := range conflict.ListFiles(s.ctx, s.snapshot, predicate.Env{}, conflict.Read{SQL: s.query.sql()}) {
		s.succeed(err)
		file := s.next()
		asAdd := &action.Add{
			Path:                    got.Path,
			Size:                    got.Size,
			PartitionValues:         got.PartitionValues,
			DeletionVector:          got.DeletionVector,
			BaseRowID:               got.BaseRowID,
			DefaultRowCommitVersion: got.DefaultRowCommitVersion,
			ModificationTime:        modificationTime(file), // not listed
		}
		s.compare(asAdd, s.briefAdd(file))
		if want := s.verdict(file); got.Verdict != want {
			s.t.Fatalf("file %d has the verdict %v, want %v", file, got.Verdict, want)
		}
	}
}

// verdict returns the verdict of a survivor. Its bounds lie within those of the query, so only a NULL doesn't match.
func (s *selection) verdict(file int) vectorized.Verdict {
	if s.query.usesStatistics() && s.nullCount(file, 0) > 0 {
		return vectorized.Some
	}
	return vectorized.All
}
