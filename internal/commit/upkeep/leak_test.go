package upkeep

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// TestMain fails if the tests leave a goroutine behind.
func TestMain(m *testing.M) {
	allcases.ShortByDefault()
	goleak.VerifyTestMain(m)
}
