package base

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// Latest is the --version that stands for the newest one.
const Latest = -1

// A Moment selects a version of the table, by the flags --version and --timestamp.
type Moment struct {
	Version   int64
	Timestamp string
}

func (m *Moment) AddTo(flags *pflag.FlagSet) {
	flags.Int64Var(&m.Version, "version", Latest, "`VERSION` of the table; by default, the latest")
	Newest(flags, "version")
	flags.StringVar(&m.Timestamp, "timestamp", "",
		"the table as of this `TIME`, such as '2026-01-31 12:00:00', in the time zone of --zone")
}

func (m *Moment) Options(zone *time.Location) (at deltalog.SnapshotOptions, err error) {
	switch {
	case m.Version < Latest:
		return at, Usagef("--version %d: versions begin at 0", m.Version)
	case m.Version != Latest && m.Timestamp != "":
		return at, Usagef("give --version or --timestamp, not both")
	case m.Version != Latest:
		at.Version = &m.Version
	case m.Timestamp != "":
		at.Time, err = ParseTime("--timestamp", m.Timestamp, zone)
	}
	return at, err
}

// ParseTime reads the time that a flag gives, as SQL does.
func ParseTime(flag, text string, zone *time.Location) (time.Time, error) {
	v, err := predicate.CastValue(predicate.StringOf(text), schema.Type{Kind: schema.Timestamp},
		&predicate.Env{Zone: zone})
	if err != nil {
		return time.Time{}, Usagef("%s %q: give a time such as '2026-01-31 12:00:00' or 2026-01-31T12:00:00Z",
			flag, text)
	}
	return time.UnixMicro(v.I).UTC(), nil
}
