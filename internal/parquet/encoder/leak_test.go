package encoder

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// TestMain fails when the tests leave a goroutine behind.
//
// Invariant 4.
func TestMain(m *testing.M) {
	allcases.ShortByDefault()
	goleak.VerifyTestMain(m)
}
