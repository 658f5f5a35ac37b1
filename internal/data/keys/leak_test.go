package keys

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
)

// TestMain fails if the tests leave a goroutine behind.
func TestMain(m *testing.M) {
	allcases.ShortByDefault()
	goleak.VerifyTestMain(m)
}
