package bounds

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

func TestMain(m *testing.M) {
	allcases.ShortByDefault()
	goleak.VerifyTestMain(m)
}
