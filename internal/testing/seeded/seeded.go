// Package seeded gives property tests the same cases in each run. The tests of each package that uses rapid import it
// for its side effect. RAPID_SEED or the flag -rapid.seed chooses other cases, and 0 random ones.
package seeded

import (
	"flag"
	"fmt"

	_ "pgregory.net/rapid" // defines the flag

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// The command line is parsed later, so it overrides this.
func init() {
	if err := flag.Set("rapid.seed", fmt.Sprint(allcases.Seed())); err != nil {
		panic(err)
	}
}
