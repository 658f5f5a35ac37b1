package rowtext

import (
	"testing"

	"go.uber.org/goleak"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
)

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
