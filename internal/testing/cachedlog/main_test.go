// Package cachedlog tests the disk cache below logs, tables and their maintenance. The invariants that its tests cite
// are those of package diskcache. Inside that package, they would make Go compile all of its importers a second time.
package cachedlog

import (
	"testing"

	"go.uber.org/goleak"
)

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
