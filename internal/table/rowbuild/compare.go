package rowbuild

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"
)

var (
	errNoReading = errors.New("write all values as plain numbers, or as times such as 2026-01-31T12:00:00Z")
	errOneOffset = errors.New("only one has an offset, so set a time zone")
)

// CompareTexts orders two texts as the numbers or the times that a column would read, but without rounding. Its result
// is as for [strings.Compare]. It fails unless one reading fits both, because the order of their bytes would be a
// guess. An empty text is the smallest, like NULL.
//
// zone is that of times without an offset. It may be nil, and is only needed if the other time has an offset.
func CompareTexts(a, b string, zone *time.Location) (int, error) {
	a = strings.TrimSpace(a)
	b = strings.TrimSpace(b)
	if a == b || a == "" || b == "" {
		return strings.Compare(a, b), nil
	}
	if first, ok := parseClock(BytesOf(a)); ok {
		if second, ok := parseClock(BytesOf(b)); ok {
			return compareClocks(first, second, zone)
		}
	}
	if first, ok := parseCertainNumber(a); ok {
		if second, ok := parseCertainNumber(b); ok {
			return first.compare(second), nil
		}
	}
	return 0, errNoReading
}

func compareClocks(a, b clock, zone *time.Location) (int, error) {
	if a.hasOffset != b.hasOffset {
		local := &a
		if a.hasOffset {
			local = &b
		}
		if zone == nil {
			return 0, errOneOffset
		}
		var count int
		if local.offset, count = offsetsIn(zone, local.seconds); count != 1 {
			return 0, fmt.Errorf("the clocks of %s skip or repeat the local time, so add its offset", zone)
		}
	}
	return cmp.Or(
		cmp.Compare(a.seconds-a.offset, b.seconds-b.offset),
		cmp.Compare(a.micros, b.micros),
		bytes.Compare(a.finer, b.finer),
	), nil
}

// parseCertainNumber is like [ParseNumber], but refuses a text such as 12e4, which may as well be hexadecimal.
func parseCertainNumber(text string) (number, bool) {
	n, ok := ParseNumber(BytesOf(text))
	return n, ok && (n.plain || strings.ContainsAny(text, ".+-"))
}

func (n number) compare(other number) int {
	if order := cmp.Compare(n.sign(), other.sign()); order != 0 {
		return order
	}
	return n.sign() * cmp.Or(
		cmp.Compare(n.count+n.exponent, other.count+other.exponent), // the place of the first digit
		bytes.Compare(n.appendDigits(nil), other.appendDigits(nil)),
	)
}

func (n number) sign() int {
	switch {
	case n.count == 0:
		return 0
	case n.negative:
		return -1
	}
	return 1
}
