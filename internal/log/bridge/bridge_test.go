package bridge

import (
	"strings"
	"testing"
)

type testSet[Store any] struct{ IsRemote func(Store) bool }

func TestSetsAreFoundByTheirTypeArguments(t *testing.T) {
	Register(testSet[string]{IsRemote: func(name string) bool { return name == "s3" }})
	if stores := Of[testSet[string]](); !stores.IsRemote("s3") || stores.IsRemote("folder") {
		t.Error("Of returns another function than the registered one")
	}
	defer func() {
		if text, _ := recover().(string); !strings.Contains(text, "testSet[int]") {
			t.Errorf("the panic doesn't name the set: %q", text)
		}
	}()
	Of[testSet[int]]()
}
