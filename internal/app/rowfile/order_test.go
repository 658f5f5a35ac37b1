package rowfile

import (
	"strings"
	"testing"
	"time"
)

func TestOrderGoesByMeaning(t *testing.T) {
	order := NewReader(nil, Options{}).Order("at")
	for _, pair := range [][2]string{
		{"9", "10"}, {"-2", "-1"}, {"9.5", "10"}, {"200", "1e3"}, {"009", "10"}, {" 9", "10"}, {"", "-1"},
		{"99999999999999999999", "100000000000000000000"}, {"999999999.999999998", "0999999999.999999999"},
		{"2026-01-31T10:00:00Z", "2026-01-31T10:00:00.25Z"},
		{"2026-01-31T10:00:00.1234561Z", "2026-01-31T10:00:00.12345612Z"},
		{"2026-01-31T11:00:00.1234561+01:00", "2026-01-31T10:00:00.12345612Z"},
		{"2026-10-25T02:50:00+02:00", "2026-10-25T02:10:00+01:00"},
		{"2026-01-31T09:00:00", "2026-01-31 10:00:00"}, {"2026-01-31", "2026-01-31T00:00:01"},
		{"2026-01-31 12:30 AM", "2026-01-31 1:30 AM"}, {"31.01.2026", "13.02.2026"}, {"Jan 31, 2026", "Feb 1, 2026"},
		{"2026-01-31 10:00:00 GMT", "2026-01-31 10:00:00.5 GMT"},
		{"1,000", "2,000"}, {"0f", "10"}, {"12e4", "1300"}, {"apple", "fig"}, {"none", "some"},
		{"v1", "v10"}, {"a10", "a9f"}, {"v1-rc", "v2"}, {"Monday", "Sun Valley"},
		{"add", "be"}, {"0/9", "0/A0"}, {"v01-rc", "v2"}, {"1.0-alpha", "1.0-beta"},
		{"0194b7c2-1f00-7000-8000-000000000009", "0194b7c2-1f01-7000-8000-000000000001"},
	} {
		less, err := order.Compare(pair[0], pair[1])
		more, _ := order.Compare(pair[1], pair[0])
		if err != nil || less >= 0 || more <= 0 {
			t.Errorf("%q: got %d and %d, %v", pair, less, more, err)
		}
	}
	for _, pair := range [][2]string{
		{"1.0", "1"}, {"2026-01-31T10:00:00.50Z", "2026-01-31T11:00:00.5+01:00"},
		{"2026-01-31T10:00Z", "2026-01-31 10:00:00.0Z"},
	} {
		if got, err := order.Compare(pair[0], pair[1]); got != 0 || err != nil {
			t.Errorf("%q: got %d, %v", pair, got, err)
		}
	}
}

func TestOrderRefusesWhatItDoubts(t *testing.T) {
	order := NewReader(nil, Options{}).Order("at")
	for _, c := range []struct{ a, b, advice string }{
		{"2026-01-31T10:00:00Z", "2026-01-31T10:00:00", "--zone"},
		{"01/02/2026", "02/01/2026", "--date-order"},
		{"2026-01-31T10:00:00Z", "unknown", ""}, {"2026-01-31", "1769853600", ""}, {"100", "n/a", ""},
		{"f", "10", ""}, {"999", "1,000", ""}, {"-1,000", "-2,000", ""}, {"6/28/19", "1/28/20", ""},
		{"2026-10-25 02:50:00 CEST", "2026-10-25 02:10:00 CET", ""},
		{"v9", "v10", ""}, {"9:00", "10:00", ""}, {"1.19.0", "1.100.0", ""}, {"0/9A", "0/16B", ""},
		{"Tue, 03 Feb 2026 10:00:00 GMT", "Fri, 06 Feb 2026 10:00:00 GMT", ""},
		{"0/FF", "0/A00", ""}, {"0xff", "0x100", ""}, {"09:00 AM", "01:00 PM", ""}, {"Jan 2026", "Feb 2026", ""},
		{"Jan 31 10:00:00", "Feb  1 10:00:00", ""}, {"31/Jan/2026:10:00:00 +0000", "01/Feb/2026:10:00:00 +0000", ""},
	} {
		_, err := order.Compare(c.a, c.b)
		if err == nil || !strings.Contains(err.Error(), c.advice) || !strings.Contains(err.Error(), "--schema") {
			t.Errorf("%q and %q: got %v", c.a, c.b, err)
		}
	}
	o := Options{Zone: time.FixedZone("", 3600), CSV: CSVOptions{DateOrder: monthFirst}}
	order = NewReader(nil, o).Order("at")
	for _, pair := range [][2]string{{"2026-01-31T10:30:00", "2026-01-31T10:00:00Z"}, {"12/01/2025", "01/02/2026"}} {
		if got, err := order.Compare(pair[0], pair[1]); got >= 0 || err != nil {
			t.Errorf("%q: got %d, %v", pair, got, err)
		}
	}
}
