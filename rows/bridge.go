package rows

import "github.com/deltaskip/deltaskip/internal/base/bridge"

func init() {
	bridge.Register(bridge.Matchers[Matcher, File, Hit]{
		EachHit:          (*Matcher).eachHit,
		MatchesAll:       (*Matcher).matchesAll,
		MatchesPartition: (*Matcher).matchesPartition,
	})
}
