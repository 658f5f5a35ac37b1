package upkeep

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/delta/sidecars"
)

// Month is how far a forecast looks ahead.
const Month = 30 * day

// These are the prices of S3 Standard, in dollars.
const (
	WritePrice   = 5e-6     // a PUT or a LIST
	ReadPrice    = 0.4e-6   // a GET or a HEAD
	storagePrice = 0.023e-9 // a byte, for a month
)

// These figures come from loads in simulated time, such as those of TestMonth.
const (
	tombstoneBytes   = 40   // in a checkpoint
	vectorBytes      = 30   // more, if the tombstone has a deletion vector
	checkpointBytes  = 10e3 // of a checkpoint without files
	checksumBytes    = 1e3
	checkpointWrites = 5  // the checkpoint and its hint, and listings
	tidyWrites       = 12 // listings and marks of a round
	raceWrites       = 2  // a lost attempt, and the listing after it

	// Each V2 checkpoint rewrites the sidecars that are less than half full. They have this many rows on average.
	unfinishedAdds       = 4 << 10
	unfinishedTombstones = 32 << 10
	// The other sidecars are between half full and full.
	sidecarFill = 0.75
	// A V2 checkpoint lists all sidecars, a page at a time.
	listingPage = 1000

	// While offers come, the collector lists them, and their writers poll. Neither goes faster than round trips allow.
	offerListings     = 10
	listingsPerSecond = 10
	offerPolls        = 40
	pollsPerSecond    = 5 // of each writer

	// Automatic compaction merges 16 files at a time until they are full, and rewrites one when a quarter is dead.
	tierFiles     = 16
	rewriteFactor = 4
	fullFileBytes = 128 << 20
)

// A Forecast is the state of a table after a month of the same load. It is within a factor of two for steady loads of
// this library's writers. It counts no process that only reads. The names of its fields are part of the command's JSON.
type Forecast struct {
	Commits int64   `json:"commits"` // in the sample
	Seconds float64 `json:"seconds"` // that they took

	LogFiles        int64 `json:"logFiles"`        // with sidecars
	LogBytes        int64 `json:"logBytes"`        // with checkpoints
	CheckpointBytes int64 `json:"checkpointBytes"` // of the newest one
	UnusedBytes     int64 `json:"unusedBytes"`     // of data files, deletion vectors and change data of old versions
	DataFiles       int64 `json:"dataFiles"`
	DataBytes       int64 `json:"dataBytes"`

	Writes         int64   `json:"writes"` // requests at the price of a PUT, in the month
	Reads          int64   `json:"reads"`
	RequestDollars float64 `json:"requestDollars"`
	StorageDollars float64 `json:"storageDollars"` // for keeping all this for another month
	// ReadsMissing means that Reads lacks the requests by which changes found their rows. Only this library reports
	// them, and only on a distant store.
	ReadsMissing bool `json:"readsMissing,omitempty"`

	Advice []string `json:"advice,omitempty"`
}

// A model is a load on a table with some properties. Its times are seconds.
type model struct {
	*Sample
	m       *action.Metadata
	seconds float64 // of the sample

	compacts, tidies, cleans bool
	logKept, tombstonesKept  float64
	unusedKept               float64
	round                    float64 // between two rounds of deleting
	rowReads                 float64 // the reads in a second that changes report, beyond those for the log
}

// Forecast applies the load to a table with the given properties.
func (s *Sample) Forecast(m *action.Metadata) *Forecast {
	l := s.model(m)
	month := Month.Seconds()
	commits := l.rate(s.commits)
	checksums := commits / deltaInterval
	if commits*checksumPause.Seconds() < 1 {
		checksums = commits
	}
	checkpoints, keptSidecars, storedCheckpoints := l.keptCheckpoints()
	checksumsKept := l.logKept
	if l.tidies && l.cleans {
		checksumsKept = l.unusedKept
	}
	sums := checksums * checksumsKept
	f := &Forecast{
		Commits:         whole(s.commits),
		Seconds:         l.seconds,
		LogFiles:        whole(commits*l.logKept + sums + checkpoints + keptSidecars),
		LogBytes:        whole(l.rate(s.commitBytes)*l.logKept + sums*checksumBytes + storedCheckpoints),
		CheckpointBytes: whole(l.checkpointAt(month)),
		UnusedBytes:     whole(l.unusedRate() * l.unusedKept),
		DataFiles:       whole(l.filesAt(month)),
		DataBytes:       whole(l.bytesAt(month)),
		ReadsMissing:    s.changes.uncounted,
	}
	writes, reads := l.requests(checksums, keptSidecars)
	l.rowReads = max(l.rate(s.changes.reads)-reads, 0)
	f.Writes, f.Reads = whole(writes*month), whole((reads+l.rowReads)*month)
	f.RequestDollars = float64(f.Writes)*WritePrice + float64(f.Reads)*ReadPrice
	f.StorageDollars = (float64(f.LogBytes) + float64(f.UnusedBytes) + float64(f.DataBytes)) * storagePrice
	f.Advice = l.advise(f)
	return f
}

// whole rounds a figure. A log can claim any sizes, so it also keeps the figure within what sums can hold.
func whole(x float64) int64 {
	const most = 1e18
	if x > 0 {
		return int64(math.Round(min(x, most)))
	}
	return 0
}

func (s *Sample) model(m *action.Metadata) *model {
	// Nothing is deleted while a retention is invalid.
	log, invalidLog := property.LogKept(m.Configuration)
	files, invalidFiles := property.FilesKept(m.Configuration)
	valid := invalidLog == nil && invalidFiles == nil
	l := &model{
		Sample: s, m: m, seconds: s.time.Seconds(),
		compacts: property.Compacts(m.Configuration),
		tidies:   valid && m.Enabled(property.AutoVacuum),
		cleans:   valid && !strings.EqualFold(m.Configuration[property.LogCleanup], "false"),
	}
	if invalidFiles != nil {
		files = Month
	}
	l.tombstonesKept = files.Seconds()
	l.round = day.Seconds()
	if l.tidies {
		l.round = TidyEvery(log, files).Seconds()
		log = max(log, files)
	}
	kept := func(retention time.Duration, deletes bool) float64 {
		if !deletes {
			return Month.Seconds()
		}
		return min(max(retention, time.Hour).Seconds()+l.round/2, Month.Seconds())
	}
	l.logKept = kept(log, l.cleans)
	l.unusedKept = kept(files, l.tidies || valid && m.Enabled("deltaskip.kafka.vacuum"))
	return l
}

// rate returns how much of a sum there is each second.
func (l *model) rate(sum float64) float64 { return sum / l.seconds }

func (l *model) rowBytes() float64 { return l.largestBytes / max(l.largestRows, 1) }

// bytesAt returns the size of the table's data files, some time from now.
func (l *model) bytesAt(t float64) float64 {
	rows := l.grownRows
	if l.compacts {
		rows -= l.markedRows
	}
	return float64(l.size.Bytes) + max(l.rate(rows*l.rowBytes()+l.grownBytes), 0)*t
}

func (l *model) filesAt(t float64) float64 {
	if l.compacts {
		return float64(l.size.Files) + (l.bytesAt(t)-float64(l.size.Bytes))/fullFileBytes
	}
	return float64(l.size.Files) + max(l.rate(l.dataFiles-l.removedFiles), 0)*t
}

// unusedRate returns the bytes that become unused each second. Large files are rewritten too seldom for a sample to
// show it, so the rules of automatic compaction stand in.
func (l *model) unusedRate() float64 {
	removed := l.removedBytes
	if l.compacts && l.insertedBytes > 0 {
		largest := min(fullFileBytes, l.bytesAt(Month.Seconds())/tierFiles)
		merges := max(math.Log(largest/(l.insertedBytes/l.insertedFiles))/math.Log(tierFiles), 0)
		merged := l.insertedBytes*min(merges, 1) + l.insertedRows*l.rowBytes()*max(merges-1, 0)
		removed = max(removed, merged+rewriteFactor*l.markedRows*l.rowBytes())
	}
	return l.rate(removed + l.otherBytes)
}

// checkpointAt returns the size of a checkpoint, some time from now.
func (l *model) checkpointAt(t float64) float64 {
	return max(l.checkpointOf(l.filesAt(t), l.tombstonesAt(t)), float64(l.last.Bytes))
}

func (l *model) tombstonesAt(t float64) float64 {
	return l.rate(l.tombstones) * min(t, l.tombstonesKept)
}

// checkpointOf returns the size of a checkpoint with some actions like those of the sample.
func (l *model) checkpointOf(files, tombstones float64) float64 {
	perFile := l.addBytes / max(l.adds, 1)
	perTombstone := tombstoneBytes + vectorBytes*l.withVectors/max(l.tombstones, 1)
	return checkpointBytes + files*perFile + tombstones*perTombstone
}

// writtenAt returns the bytes that a checkpoint writes, some time from now.
func (l *model) writtenAt(t float64) float64 {
	if !IsV2(l.m) {
		return l.checkpointAt(t)
	}
	unfinished := l.checkpointOf(min(l.filesAt(t), unfinishedAdds), min(l.tombstonesAt(t), unfinishedTombstones))
	if l.tombstones == 0 { // appends change no other sidecar, even if the last checkpoint had to write all
		return unfinished
	}
	// Removes may hit one sidecar or all of them. Only the last checkpoint shows which.
	return max(unfinished, float64(l.last.Bytes))
}

// sidecarsAt returns how many sidecars a checkpoint writes, some time from now.
func (l *model) sidecarsAt(t float64) float64 {
	if !IsV2(l.m) {
		return 0
	}
	if l.tombstones == 0 {
		return 1
	}
	bytes := l.writtenAt(t)
	adds := l.filesAt(t) * min(bytes/l.checkpointOf(l.filesAt(t), 0), 1)
	full := float64(sidecars.Rows(sidecars.UsualRows, adds, bytes))
	const forTombstones = 1
	return math.Ceil(adds/(sidecarFill*full)) + forTombstones
}

// checkpointRate returns how many checkpoints are written each second, some time from now, and the bytes of each.
func (l *model) checkpointRate(t float64) (rate, bytes float64) {
	bytes = l.writtenAt(t)
	commits := l.rate(l.commits)
	rate = commits / spacing(l.m, commits, l.commitBytes/l.commits, bytes)
	if takes := bytes / bytesPerSecond; takes > Slow.Seconds() {
		rate = min(rate, 1/(Share*takes))
	}
	return rate, bytes
}

// keptCheckpoints returns what the log has for checkpoints after a month: top-level files, sidecars, and bytes.
func (l *model) keptCheckpoints() (count, sidecarCount, size float64) {
	const steps = 100
	var sidecarsKept float64 // even if their checkpoint is gone
	if IsV2(l.m) {
		sidecarsKept = day.Seconds()
	}
	step := max(l.logKept, sidecarsKept) / steps
	for i := range steps {
		age := (float64(i) + 0.5) * step
		rate, bytes := l.checkpointRate(Month.Seconds() - age)
		kept := rate
		switch {
		case age > l.logKept:
			kept = 0
		case l.tidies && l.cleans && age > l.unusedKept:
			kept = min(rate, 1/l.round)
			count += kept * step // each keeps a checksum file
		}
		count += kept * step
		if age > sidecarsKept {
			rate = kept
		}
		sidecarCount += rate * step * l.sidecarsAt(Month.Seconds()-age)
		size += rate * step * bytes
	}
	return count, sidecarCount, size
}

// requests returns the requests of all writers in a second, given the checksum files that they write in it, and the
// sidecars that the log keeps.
func (l *model) requests(checksums, keptSidecars float64) (writes, reads float64) {
	checkpoints, _ := l.checkpointRate(Month.Seconds())
	commits := l.rate(l.commits)
	offers := l.rate(l.offers)
	writers := max(l.writers, 1+l.passed/l.commits)
	listings := min(commits+offers, writers/time.Minute.Seconds()) // each writer looks for overwritten commits
	writes = commits + checksums + listings + checkpoints*checkpointWrites
	writes += checkpoints * (l.sidecarsAt(Month.Seconds()) + keptSidecars/listingPage)
	writes += l.rate(l.dataFiles + l.otherFiles + l.compactions + l.late*raceWrites)
	writes += offers + min(offers*offerListings, listingsPerSecond)
	// Each commit is read by the other writers and by a checkpoint, and each file by compaction.
	reads = writers*commits + l.rate(l.removedFiles)
	reads += min(offers*offerPolls, writers*pollsPerSecond)
	if l.tidies {
		writes += min(checkpoints, 1/l.round) * tidyWrites
		reads += commits + l.rate(l.removedFiles+l.otherFiles)
	}
	return writes, reads
}

// String describes the forecast.
func (f *Forecast) String() string {
	took := time.Duration(f.Seconds * float64(time.Second)).Round(time.Second / 10)
	text := fmt.Sprintf("at the rate of its last %d commits (%v), the table will have %s files and %s in its log, "+
		"%s of unused files and %s of data after a month. Its writers will make %s requests, for $%.2f at S3's "+
		"prices, and storage will cost $%.2f a month", f.Commits, took, number(f.LogFiles), size(f.LogBytes),
		size(f.UnusedBytes), size(f.DataBytes), number(f.Writes+f.Reads), f.RequestDollars, f.StorageDollars)
	if f.ReadsMissing {
		text += fmt.Sprintf(". That leaves out the reads by which changes find their rows, because these commits "+
			"don't report them: up to one for each changed key, at $%.2f a million", 1e6*ReadPrice)
	}
	return text
}

func number(n int64) string { return scaled(n, "", " thousand", " million", " billion") }
func size(n int64) string   { return scaled(n, " bytes", " kB", " MB", " GB", " TB", " PB") }

// scaled prints a number with the largest unit that fits. Each unit is a thousand of the one before.
func scaled(n int64, units ...string) string {
	x, unit := float64(n), 0
	for ; x >= 1000 && unit < len(units)-1; unit++ {
		x /= 1000
	}
	if x < 10 && unit > 0 {
		return fmt.Sprintf("%.1f%s", x, units[unit])
	}
	return fmt.Sprintf("%.0f%s", x, units[unit])
}
