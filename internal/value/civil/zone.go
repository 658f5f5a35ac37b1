package civil

import (
	"math"
	"strings"
	"sync"
	"time"
)

// UnknownZone stands for a time zone that the reader was not told. A nil [time.Location] means the same.
var UnknownZone = time.FixedZone("unknown", 0)

// Reach is how many seconds the clocks of an unknown zone may be ahead of UTC or behind it: java.time allows no offset
// beyond 18 hours. The widest that a place ever had is 15:56, of Manila before 1845.
const Reach = 18 * 3600

const secondsPerDay = 24 * 60 * 60

// Known reports whether the offset of a zone from UTC is certain at a time, in seconds since 1970 by UTC or by the
// zone's clock. Where it is not, it may be any offset within [Reach].
func Known(zone *time.Location, second int64) bool {
	if zone == nil || zone == UnknownZone {
		return false
	}
	return zone == time.UTC || second >= agreedSince(zone)+secondsPerDay || !Disputed(zone)
}

// KnownSince returns the first second for which [Known] is true, or the greatest int64 if there is none.
func KnownSince(zone *time.Location) int64 {
	switch {
	case zone == nil || zone == UnknownZone:
		return math.MaxInt64
	case Disputed(zone):
		return agreedSince(zone) + secondsPerDay
	}
	return math.MinInt64
}

// Fixed reports a known zone whose offset never changes.
func Fixed(zone *time.Location) bool {
	if zone == nil || zone == UnknownZone {
		return false
	}
	if zone == time.UTC {
		return true
	}
	start, end := time.Unix(0, 0).In(zone).ZoneBounds()
	return start.IsZero() && end.IsZero()
}

// agreedSince returns the time from which databases agree on a disputed zone, in seconds since 1970.
func agreedSince(zone *time.Location) int64 {
	// Go's database has the histories of Athens and Lisbon under these names. That of Debian 12 doesn't.
	switch zone.String() {
	case "EET":
		return 347_155_200 // 1981-01-01
	case "WET":
		return 852_076_800 // 1997-01-01
	}
	return 315_532_800 // 1980-01-01
}

// Disputed reports whether zone databases tell different histories of a zone.
func Disputed(zone *time.Location) bool {
	region, place, ok := strings.Cut(zone.String(), "/")
	if !ok {
		region, place = "", region
	}
	return disputed()[region][place]
}

// disputed are the zones by region whose histories differ between databases. Some are built so that a zone is a link to
// a neighbour with the same clock since 1970, which gives Amsterdam the history of Brussels, others keep its own; and
// releases correct old times.
//
// The list was measured: at every change of offset since 1653 of the 590 zones that both know, Java 17 with release
// 2025a was compared with Go 1.26's own database and with that of Debian 12. 109 zones differ, most by up to 3 hours
// and Pacific/Midway by a day. All but Tijuana, Tehran and their other names agree from 1970 on, and those from 1980
// on. Older names of the same zones, which are links, were added, and Local, of which only the machine knows what it
// is.
var disputed = sync.OnceValue(func() map[string]map[string]bool {
	zones := map[string]map[string]bool{}
	for region, places := range disputedNames {
		zones[region] = map[string]bool{}
		for place := range strings.FieldsSeq(places) {
			zones[region][place] = true
		}
	}
	return zones
})

var disputedNames = map[string]string{
	"": `Local CET CST6CDT EET EST5EDT Iceland Iran MET MST7MDT PST8PDT WET`,
	"Africa": `Accra Addis_Ababa Asmara Asmera Bamako Bangui Banjul Blantyre Brazzaville Bujumbura Conakry Dakar
		Dar_es_Salaam Djibouti Douala Freetown Gaborone Harare Kampala Kigali Kinshasa Libreville Lome Luanda
		Lubumbashi Lusaka Malabo Maseru Mbabane Mogadishu Niamey Nouakchott Ouagadougou Porto-Novo Timbuktu`,
	"America": `Anguilla Antigua Aruba Atikokan Blanc-Sablon Cayman Creston Curacao Dominica Ensenada Grenada
		Guadeloupe Montserrat Nassau Port_of_Spain Santa_Isabel St_Kitts St_Lucia St_Thomas St_Vincent Tijuana
		Tortola`,
	"Antarctica": `DumontDUrville McMurdo South_Pole Syowa`,
	"Arctic":     `Longyearbyen`,
	"Asia":       `Aden Bahrain Brunei Kuala_Lumpur Kuwait Muscat Phnom_Penh Tehran Vientiane`,
	"Atlantic":   `Jan_Mayen Reykjavik St_Helena`,
	"Europe": `Amsterdam Copenhagen Guernsey Isle_of_Man Jersey Ljubljana Luxembourg Monaco Oslo Sarajevo Skopje ` +
		`Stockholm Vaduz Zagreb`,
	"Indian":  `Antananarivo Christmas Cocos Comoro Kerguelen Mahe Mayotte Reunion`,
	"Mexico":  `BajaNorte`,
	"Pacific": `Chuuk Funafuti Majuro Midway Pohnpei Ponape Saipan Samoa Truk Wake Wallis Yap`,
	"US":      `Samoa`,
}
