package upkeep

import (
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/delta/property"
)

const (
	// From these figures on, there is advice.
	manyLogFiles    = 150_000 // Spark and delta-rs list them all, a thousand at a time
	manyDataFiles   = 100_000
	manyBytes       = 10e9
	manyDollars     = 15
	largeCheckpoint = 250e6

	// From these on, there is a warning.
	tooManyLogFiles = 1_000_000
	tooLarge        = 100 // times the data
)

// AdviceV2 is the remedy for checkpoints that take long.
const AdviceV2 = "set delta.checkpointPolicy=v2, with which a checkpoint reuses the sidecars in which no file has " +
	"changed"

// Large reports whether the next checkpoint takes long enough to tell the user.
func (l Last) Large() bool { return l.Bytes > largeCheckpoint }

// Notice describes the checkpoint that follows a large one, in a table with this metadata.
func (l Last) Notice(m *action.Metadata) string {
	if IsV2(m) { // it may reuse more than the last one did
		return fmt.Sprintf("writing a checkpoint of up to about %s, which can take minutes", size(l.Bytes))
	}
	return fmt.Sprintf("writing a checkpoint of about %s, which can take minutes: %s", size(l.Bytes), AdviceV2)
}

// Alarming reports whether the table is on its way to a million files in its log, or to a hundred times the size of its
// data.
func (f *Forecast) Alarming() bool {
	overhead := float64(f.LogBytes) + float64(f.UnusedBytes)
	return f.LogFiles >= tooManyLogFiles || overhead >= manyBytes && overhead >= tooLarge*float64(f.DataBytes)
}

const adviceCompact = "set delta.autoOptimize.autoCompact=true for fewer data files"

// advise names the settings that would lower the large figures of a forecast. Causes come before their symptoms.
func (l *model) advise(f *Forecast) []string {
	return slices.Concat(l.adviseLayout(f), l.adviseRetention(f), l.adviseRequests(f))
}

// tolerated returns the bytes of the log, or of unused files, that aren't worth a setting which has its own price.
func (f *Forecast) tolerated() float64 { return max(manyBytes, float64(f.DataBytes)) }

// needsVectors reports whether rewritten files are the cause of the table's cost.
func (l *model) needsVectors(f *Forecast) bool {
	// With deletion vectors, compaction would rewrite some rows, too.
	mostlyCopies := l.changes.copied > 2*rewriteFactor*l.changes.changed() && !HasVectors(l.m)
	return l.changes.Wasteful(l.m) || mostlyCopies && float64(f.UnusedBytes) > f.tolerated()
}

func (l *model) adviseLayout(f *Forecast) (advice []string) {
	if l.needsVectors(f) {
		return l.changes.Remedies(l.m)
	}
	if f.DataFiles > manyDataFiles && f.DataBytes/f.DataFiles < fullFileBytes/10 && !l.compacts {
		advice = append(advice, adviceCompact)
	}
	if l.changes.lacksKey(l.m) && f.DataBytes > fullFileBytes {
		advice = append(advice, l.changes.adviceKey())
	}
	return advice
}

func (l *model) adviseRetention(f *Forecast) (advice []string) {
	add := func(format string, args ...any) { advice = append(advice, fmt.Sprintf(format, args...)) }
	many := f.tolerated()
	largeLog := float64(f.LogBytes) > many
	longLog := f.LogFiles > manyLogFiles || largeLog
	manyUnused := float64(f.UnusedBytes) > many && !l.needsVectors(f)
	logHours := hours(l.logKept * margin * min(manyLogFiles/float64(f.LogFiles), many/float64(f.LogBytes)))
	logHours = max(logHours, hours(shortestLog.Seconds()))
	fileHours := min(hours(l.tombstonesKept), logHours)
	if manyUnused {
		fileHours = min(fileHours, hours(margin*many/l.unusedRate()))
	}

	if longLog && !l.cleans {
		add("set %s=true, or the log is never cleaned", property.LogCleanup)
	}
	if longLog && logHours < hours(l.logKept-l.round/2) {
		add("set %s='%d hours' for a shorter log; older versions are then gone, and no job of any engine may take "+
			"longer", property.LogRetention, logHours)
	}
	if (longLog || manyUnused) && fileHours < hours(l.tombstonesKept) {
		add("set %s='%d hours' for fewer unused files and smaller checkpoints; no query may then take longer, and no "+
			"reader of changes fall further behind", property.FileRetention, fileHours)
	}
	if (longLog || manyUnused) && !l.tidies {
		add("set %s=true, so that writers delete files as they expire", property.AutoVacuum)
	}
	if _, chosen := Interval(l.m); chosen && largeLog {
		add("unset delta.checkpointInterval, so that only checkpoints that pay off are written")
	}
	if f.CheckpointBytes > largeCheckpoint && !IsV2(l.m) {
		add(AdviceV2)
	}
	return advice
}

func (l *model) adviseRequests(f *Forecast) (advice []string) {
	readDollars := l.rowReads * Month.Seconds() * ReadPrice
	if readDollars > manyDollars {
		advice = append(advice, fmt.Sprintf("give the writers a local disk (Options.CacheDir, the sink's --cache-dir, "+
			"or the command's --cache-rows), or more memory: their reads of data files cost $%.0f", readDollars))
	}
	switch {
	case l.rate(l.commits)*shortestLog.Seconds() > manyLogFiles*margin:
		advice = append(advice, fmt.Sprintf("set %s=1s, or commit less often, in larger batches: even a day of "+
			"these commits is a long log", conflict.IntervalProperty))
	case f.RequestDollars-readDollars > manyDollars:
		advice = append(advice, "commit less often, in larger batches: requests grow with the number of commits")
	}
	return advice
}

const (
	// shortestLog is the least retention to advise. A job of Spark that outlasts the log loses its rows.
	shortestLog = day
	// margin leaves a third for checksum files, checkpoints, and the time until the next clean-up.
	margin = 2.0 / 3
)

// hours returns a retention in whole hours. Less than two would leave readers too little time.
func hours(seconds float64) int64 { return max(whole(seconds/time.Hour.Seconds()), 2) }
