package predicate

import (
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
)

func TestMain(m *testing.M) {
	allcases.ShortByDefault()
	m.Run()
}
