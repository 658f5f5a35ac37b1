package colstats

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/internal/value/civil"
)

func TestParseTimestamp(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// Years 1 to 9999.
		micros := rapid.Int64Range(-62_135_596_800_000_000, 253_402_300_799_999_999).Draw(t, "micros")
		at := time.UnixMicro(micros).UTC()
		digits := rapid.IntRange(0, 6).Draw(t, "digits")
		layout := "2006-01-02T15:04:05"
		if digits > 0 {
			layout += "." + strings.Repeat("0", digits)
		}
		unit := int64(math.Pow10(6 - digits))
		want := civil.FloorDiv(micros, unit) * unit
		offset := rapid.SampledFrom([]int{0, 0, 3600, -4 * 3600, 5*3600 + 1800, 53*60 + 28}).Draw(t, "offset")
		text := at.In(time.FixedZone("", offset)).Format(layout)
		slack := int64(0)
		switch {
		case offset == 0:
			text += "Z"
		case offset%60 != 0:
			text += fmt.Sprintf("+%02d:%02d:%02d", offset/3600, offset/60%60, offset%60)
		default:
			text = at.In(time.FixedZone("", offset)).Format(layout + "-07:00")
			if at.In(time.FixedZone("", offset)).Year() < 1972 {
				slack = 60_000_000
			}
		}
		if at.In(time.FixedZone("", offset)).Year() > 9999 || at.In(time.FixedZone("", offset)).Year() < 1 {
			return
		}
		padded := []byte(text + "99999999") // digits beyond the text must not count, and needn't exist
		for _, b := range [][]byte{padded[:len(text)], slices.Clip(padded[:len(text)])} {
			got, ok := parseTimestamp(b, false, civil.UnknownZone)
			if !ok || got.lo != want-slack || got.hi != want+slack {
				t.Fatalf("%q: %d to %d (%t), want %d", text, got.lo, got.hi, ok, want)
			}
		}
	})
}
