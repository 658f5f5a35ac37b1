// Package table tests package deltaskip through what it exports. Only examples, and tests that look inside a table, are
// in the root.
package table

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

const root = "../../.."

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) {
	allcases.ShortByDefault()
	goleak.VerifyTestMain(m)
}
