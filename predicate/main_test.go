package predicate

import (
	"testing"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
)

func TestMain(m *testing.M) {
	m.Run()
}
