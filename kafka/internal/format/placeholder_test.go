package format

import (
	"testing"

	"github.com/tidwall/gjson"
)

func TestPlaceholderWithANewCharacter(t *testing.T) {
	const text = "<\U0001FAE9>" // of Unicode 16
	inString := gjson.Result{Type: gjson.String, Str: `{"` + text + `":"` + text + `"}`}
	if !newPlaceholders(text).has(inString) {
		t.Errorf("%s counts as a value", inString.Str)
	}
}
