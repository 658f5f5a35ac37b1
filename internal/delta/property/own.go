package property

import (
	"fmt"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/value/edits"
)

// CommitInterval is the property with the least time between two versions.
const CommitInterval = "deltaskip.minCommitInterval"

// TrustSpark is the property which declares that no Spark overwrites the commits of a table.
const TrustSpark = "deltaskip.trustSpark"

const ownPrefix = "deltaskip."

// own has the properties of deltaskip. Other engines store them without a check, so an invalid value stops no work: it
// counts as false or as missing.
var own = []definition{
	{key: AutoVacuum, values: boolean},
	{key: "deltaskip.keys", values: anyText}, // package conflict compares it with the schema
	{key: CommitInterval, values: shortTime},
	{key: "deltaskip.sharedVersions", values: boolean},
	{key: TrustSpark, values: boolean},
	{key: "deltaskip.kafka.vacuum", values: boolean},
}

// MaxCommitInterval is the largest value of [CommitInterval]. It is far less than the lifetime of an offer.
const MaxCommitInterval = time.Minute

var shortTime = values{"a time of up to a minute, such as 2s or 500ms", func(text string) (string, bool) {
	_, ok := ParseCommitInterval(text)
	return text, ok
}}

// ParseCommitInterval reads a value of [CommitInterval], in Go's spelling or in Delta's. An invalid one gives 0.
func ParseCommitInterval(text string) (_ time.Duration, ok bool) {
	d, err := time.ParseDuration(text)
	if err != nil {
		var seconds float64
		seconds, err = ParseInterval(text)
		d = time.Duration(max(-1, min(seconds, 2*MaxCommitInterval.Seconds())) * float64(time.Second))
	}
	if err != nil || d < 0 || d > MaxCommitInterval {
		return 0, false
	}
	return d, true
}

// CheckOwn returns an error if a property is one of deltaskip's with an invalid value, or a near miss of one. It
// accepts other keys that begin with "deltaskip.", because a later release may know them.
func CheckOwn(key, value string) error {
	lower := strings.ToLower(key)
	if d := ownByKey[lower]; d != nil && d.key == key {
		return d.check(value)
	}
	if len(key) > longestKey || openPrefix(key) != "" {
		return nil
	}
	if strings.HasPrefix(lower, ownPrefix) {
		return misspelled(key, similarKey(lower))
	}
	const slips = 2 // as in deltaskp.keys, or delta-skip.key
	for _, d := range own {
		if edits.Distance([]byte(lower), []byte(strings.ToLower(d.key))) <= slips {
			return misspelled(key, d.key)
		}
	}
	return nil
}

// misspelled returns the error for a key that resembles a known one. It is nil if similar is empty.
func misspelled(key, similar string) error {
	if similar == "" {
		return nil
	}
	return fmt.Errorf("table property %s is not known: did you mean %s?", key, similar)
}
