package civil

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // Windows and small images have no database of zones

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// ErrNoZone says that a name is not a time zone for Spark, with any release of the zone database.
var ErrNoZone = errors.New("there is no time zone")

// loadedZones caches time zones by name. It needs no limit, because there are only a few hundred.
var loadedZones sync.Map

// LoadZone returns a zone of the IANA database, such as Europe/Paris. Whether it fails with [ErrNoZone] depends on the
// name alone. After any other error, the zone may exist, and other programs may know it.
//
// The rules are those of the machine's database if it has the zone, so that an update of the system brings a change of
// law. Otherwise they come from Go's own copy.
func LoadZone(name string) (*time.Location, error) {
	if zone, ok := loadedZones.Load(name); ok {
		return zone.(*time.Location), nil
	}
	if !mayBeZone(name) {
		return nil, fmt.Errorf("%w %s", ErrNoZone, name)
	}
	name = strings.Clone(name) // it may point into a batch of rows
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("%s can't be loaded (%w): check its spelling, or install a newer tzdata", name, err)
	}
	loadedZones.Store(name, zone)
	return zone, nil
}

// mayBeZone reports whether a name is that of a zone, or may become one. Package time can't decide that, because it
// takes the name for a path. Some machines have localtime, posix/Japan, Europe//Paris or EUROPE/PARIS, and Spark has
// none of them.
func mayBeZone(name string) bool {
	if spelling, ok := zoneSpellings()[strings.ToLower(name)]; ok {
		return name == spelling // no two zones differ only in case
	}
	region, place, _ := strings.Cut(name, "/")
	_, isRegion := zoneNames[region]
	return isRegion && region != "" && placeName().MatchString(place)
}

var placeName = lazy.Regexp(`^[A-Z][\w+-]*(/[A-Z][\w+-]*)?$`)

// zoneSpellings returns the names of the zones by their lower case.
var zoneSpellings = sync.OnceValue(func() map[string]string {
	spellings := map[string]string{}
	for region, places := range zoneNames {
		for place := range strings.FieldsSeq(places) {
			name := path.Join(region, place)
			spellings[strings.ToLower(name)] = name
		}
	}
	return spellings
})
