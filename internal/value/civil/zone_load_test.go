package civil

import (
	"errors"
	"strings"
	"testing"
)

func TestEachZoneLoadsInOneSpelling(t *testing.T) {
	for lower, name := range zoneSpellings() {
		if zone, err := LoadZone(name); err != nil || zone.String() != name {
			t.Errorf("%s: got %v, %v", name, zone, err)
		}
		capitalAtEnd := name[:len(name)-1] + strings.ToUpper(name[len(name)-1:])
		for _, other := range []string{
			lower, capitalAtEnd, "posix/" + name, "right/" + name, "./" + name, "/" + name, name + ".", name + "/",
			strings.Replace(name, "/", "//", 1), strings.Replace(name, "/", `\`, 1),
		} {
			if _, err := LoadZone(other); other != name && !errors.Is(err, ErrNoZone) {
				t.Errorf("%s: got %v", other, err)
			}
		}
	}
}
