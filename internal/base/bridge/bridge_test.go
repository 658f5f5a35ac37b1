package bridge

import (
	"strings"
	"testing"
)

func TestSetsAreFoundByTheirTypeArguments(t *testing.T) {
	Register(Stores[string]{IsRemote: func(name string) bool { return name == "s3" }})
	if stores := Of[Stores[string]](); !stores.IsRemote("s3") || stores.IsRemote("folder") {
		t.Error("Of returns another function than the registered one")
	}
	defer func() {
		if text, _ := recover().(string); !strings.Contains(text, "Stores[int]") {
			t.Errorf("the panic doesn't name the set: %q", text)
		}
	}()
	Of[Stores[int]]()
}
