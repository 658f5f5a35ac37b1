package allcases

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
)

// Seed returns the seed for tests that should try other cases each night: RAPID_SEED, or 1 as in CI.
func Seed() uint64 {
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("RAPID_SEED"), "1"), 0, 64)
	if err != nil {
		panic(fmt.Errorf("RAPID_SEED must be a number: %w", err))
	}
	return seed
}
