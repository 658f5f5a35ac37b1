package rows

import (
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/log/bridge"
)

func init() {
	bridge.Register(bridge.Matchers[Matcher, File, Hit, datacolumn.Hulls]{
		EachHit:         (*Matcher).eachHit,
		MatchesAll:      (*Matcher).matchesAll,
		MatchesByFooter: (*Matcher).matchesByFooter,
		MatchesHulls:    (*Matcher).matchesHulls,
	})
}
