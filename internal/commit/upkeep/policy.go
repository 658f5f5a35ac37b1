package upkeep

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
)

const (
	// Share is the part of the time that slow maintenance takes: a tenth.
	Share = 10
	// Slow is the duration from which a run of maintenance is followed by a pause.
	Slow = time.Second

	// shortLog is the last version that gets what Delta gives it. So few files are no burden to anyone.
	shortLog = 100

	// A checkpoint is considered after every tenth version, and in a busy table after every hundredth. Each version has
	// one writer, so processes seldom write checkpoints at the same time.
	deltaInterval = 10
	busyInterval  = 100
	// quietTime is the age of the last checkpoint from which a table doesn't count as busy.
	quietTime = 10 * time.Minute
	// A checkpoint is due after this many commits, or this time, whatever its size is. Spark opens commits one by one,
	// and the log can only be cleaned up to a checkpoint.
	longestTail = 1000
	longestTime = day
	// requestBytes is how many bytes take a reader about as long as the request for one more commit.
	requestBytes = 32 << 10
	// actionBytes is the size of an action in a checkpoint whose own size is unknown.
	actionBytes = 100
	// bytesPerSecond is the speed of a checkpoint until one has been timed. It is that of a modest line.
	bytesPerSecond = 25e6

	// checksumPause is the time between two commits from which each gets a checksum file.
	checksumPause = time.Minute

	day = 24 * time.Hour
)

// Interval returns the number of versions between checkpoints, and whether the table's owner has chosen it. Otherwise
// it is only the number between the versions that [Last.Due] has to be asked about.
func Interval(m *action.Metadata) (versions int64, chosen bool) {
	versions, err := strconv.ParseInt(strings.TrimSpace(m.Configuration["delta.checkpointInterval"]), 10, 64)
	if err != nil || versions <= 0 {
		return deltaInterval, false
	}
	return versions, true
}

// Workers returns the workers for each stage of a checkpoint in the background. One stage decodes the previous
// checkpoint while another converts its actions, and both together get half of the processors.
func Workers(processors int) int {
	const stages = 2
	return max(processors/2/stages, 1)
}

// IsV2 reports whether a table asks for V2 checkpoints.
func IsV2(m *action.Metadata) bool {
	return strings.EqualFold(m.Configuration["delta.checkpointPolicy"], "v2")
}

// Last describes the newest checkpoint. It is a hint, and its zero value means that none is known.
type Last struct {
	Version int64
	Actions int64
	Bytes   int64 // that it has written, without reused sidecars; the next one probably writes as many
	Time    time.Time
}

// ReadLast reads _last_checkpoint. After an error a checkpoint seems due, and writing it reports what is wrong.
func ReadLast(ctx context.Context, log *deltalog.Log) Last {
	const limit = 16 << 20
	text, entry, err := log.Guarded().Get(ctx, deltalog.Dir+"/_last_checkpoint", limit)
	if err != nil {
		return Last{}
	}
	hint, err := checkpoint.ParseLastCheckpoint(text)
	if err != nil {
		return Last{}
	}
	last := Last{Version: hint.Version, Actions: hint.Size, Bytes: hint.SizeInBytes, Time: entry.ModTime}
	if last.Bytes == 0 {
		last.Bytes = last.Actions * actionBytes
	}
	if hint.ReusedBytes < last.Bytes {
		last.Bytes -= hint.ReusedBytes
	}
	return last
}

// Takes estimates the time for the next checkpoint.
func (l Last) Takes() time.Duration {
	return time.Duration(min(float64(l.Bytes)/bytesPerSecond, day.Seconds()) * float64(time.Second))
}

// Due reports whether a version gets a checkpoint. If the table has an interval, that decides. Otherwise a checkpoint
// has to pay off: the commits since the last one must cost a reader as much as the bytes that it has written.
func (l Last) Due(ctx context.Context, log *deltalog.Log, m *action.Metadata, version int64, now time.Time) bool {
	interval, chosen := Interval(m)
	tail, age := version-l.Version, now.Sub(l.Time)
	busy := version > shortLog && age < quietTime
	switch {
	case version <= 0 || version%interval != 0:
		return false
	case chosen, age >= longestTime:
		return true
	case tail <= 0: // another writer is further, or the hint is wrong
		return version%busyInterval == 0 || hintIsWrong(ctx, log)
	case version%busyInterval == 0 && tail >= longestTail:
		return true
	case version%busyInterval != 0 && busy:
		return false
	case tail*requestBytes >= l.Bytes:
		return true
	}
	commits, err := log.Since(ctx, l.Version)
	cost := tail * requestBytes
	for _, c := range commits {
		cost += c.Entry.Size
	}
	return err != nil || cost >= l.Bytes
}

// hintIsWrong reports whether _last_checkpoint is known to be wrong. The next checkpoint then replaces it.
func hintIsWrong(ctx context.Context, log *deltalog.Log) bool {
	fault, _ := checkpoint.HintFault(ctx, log.Guarded(), nil) // after an error, a later version asks again
	return fault != ""
}

// pauseAfter returns how long after the start of a checkpoint the next one may start. l is the one before.
//
// Waiting saves only the work of copying the old files. Each commit has to be read once in any case. If that time
// counted, too, a longer pause would make the next checkpoint slower, and a busy table's pauses would grow without end.
// After a failure the same commits are read again, so all the time counts.
func (l Last) pauseAfter(ctx context.Context, log *deltalog.Log, took time.Duration) time.Duration {
	if took <= Slow {
		return 0
	}
	reached := ReadLast(ctx, log).Version
	commits, _ := log.Since(ctx, l.Version) // after an error, all the time counts
	var tail int64
	for _, c := range commits {
		if c.Version <= reached {
			tail += c.Entry.Size
		}
	}
	old := float64(l.Bytes) + Slow.Seconds()*bytesPerSecond // the round trips of even a small checkpoint take time
	return time.Duration(Share * float64(took) * old / (old + float64(tail)))
}

// spacing returns about how many versions [Last.Due] leaves between checkpoints of a size, for a steady load.
func spacing(m *action.Metadata, commitsPerSecond, commitBytes, checkpointBytes float64) float64 {
	interval, chosen := Interval(m)
	if chosen {
		return float64(interval)
	}
	paying := min(checkpointBytes/(commitBytes+requestBytes), longestTail, commitsPerSecond*longestTime.Seconds())
	if quiet := commitsPerSecond * quietTime.Seconds(); paying < quiet {
		return min(roundUp(paying, busyInterval), roundUp(quiet, deltaInterval))
	}
	return roundUp(paying, deltaInterval)
}

// roundUp returns the first multiple of step above n.
func roundUp(n float64, step int64) float64 { return float64((int64(n)/step + 1) * step) }

// ChecksumDue reports whether a version gets a checksum file, given the recent time between commits. A
// reader needs only the newest such file, and reads the few commits after it at once. One for each commit would double
// the files of the log.
func ChecksumDue(version int64, pause time.Duration) bool {
	return version <= shortLog || version%deltaInterval == 0 || pause >= checksumPause
}

// TidyEvery returns the time between two rounds of deleting, for a table with these retentions.
func TidyEvery(log, files time.Duration) time.Duration {
	const rounds = 8 // in the shorter retention, so that the table is larger by an eighth at most
	return min(max(min(log, files)/rounds, 5*time.Minute), time.Hour)
}
