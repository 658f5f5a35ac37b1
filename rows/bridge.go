package rows

import (
	"github.com/deltaskip/deltaskip/internal/base/bridge"
	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
)

func init() {
	bridge.Register(bridge.Matchers[Matcher, File, Hit, datacolumn.Hulls]{
		EachHit:         (*Matcher).eachHit,
		MatchesAll:      (*Matcher).matchesAll,
		MatchesByFooter: (*Matcher).matchesByFooter,
		MatchesHulls:    (*Matcher).matchesHulls,
	})
}
