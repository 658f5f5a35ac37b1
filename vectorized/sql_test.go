package vectorized

import (
	"strings"
	"testing"
)

func TestCompileSQLNamesTheInvalidRead(t *testing.T) {
	for _, invalid := range []string{"l =", "missing = 1"} {
		_, err := CompileSQL(testTable, []string{"l = 1", invalid}, Options{})
		if err == nil || !strings.Contains(err.Error(), "read 1") {
			t.Errorf("%s: the error is %v", invalid, err)
		}
	}
}
