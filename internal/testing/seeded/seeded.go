// Package seeded gives property tests the same cases in each run. The tests of each package that uses rapid import it
// for its side effect. RAPID_SEED or the flag -rapid.seed chooses other cases, and 0 random ones. Unless all cases are
// wanted, rapid tries a fifth of its usual number, with half of the steps.
package seeded

import (
	"cmp"
	"flag"
	"fmt"
	"os"

	_ "pgregory.net/rapid" // defines the flags

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// The command line is parsed later, so it overrides this.
func init() {
	set("rapid.seed", fmt.Sprint(allcases.Seed()))
	set("rapid.checks", cmp.Or(os.Getenv("RAPID_CHECKS"), allcases.Share("20", "100")))
	set("rapid.steps", cmp.Or(os.Getenv("RAPID_STEPS"), allcases.Share("15", "30")))
}

func set(name, value string) {
	if err := flag.Set(name, value); err != nil {
		panic(err)
	}
}
