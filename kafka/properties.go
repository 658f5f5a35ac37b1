package kafka

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
)

// DefaultInterval is the time between commits unless [Config] has another. At the prices of S3, the requests of a sink
// then cost about $10 a month, and other engines find the time to commit between two versions.
const DefaultInterval = 5 * time.Second

// versionInterval is the least time between two versions of a new table. A sink with a backlog commits each batch as
// soon as it is full, and so do several instances together. Spark, which checks each version that it lost to, would
// then never get its turn. memory.go says how a backlog gets through all the same.
const versionInterval = 2 * time.Second

const (
	logRetention  = "delta.logRetentionDuration"
	fileRetention = "delta.deletedFileRetentionDuration"

	// keptCommits is how many intervals the log of a new table reaches back. Spark and delta-rs list the whole log, a
	// thousand files at a time. With the default interval, a reader of changes may be away for three days.
	keptCommits = 3 * 24 * time.Hour / DefaultInterval

	// leastLogRetention outlasts the jobs of other engines. Spark commits without polling the log first. If the
	// version after the one that it read has been cleaned up, it writes there, reports success, and loses its rows.
	leastLogRetention  = 24 * time.Hour
	leastFileRetention = 2 * time.Hour
	deltaLogRetention  = 30 * 24 * time.Hour
	deltaFileRetention = 7 * 24 * time.Hour
)

// defaultProperties returns the properties of a table that gets many small commits from several processes.
func (c *Config) defaultProperties() map[string]string {
	p := map[string]string{
		"deltaskip.sharedVersions":       "true",
		"deltaskip.autoVacuum":           "true",
		"delta.autoOptimize.autoCompact": "true",
	}
	// Spark refuses a table that keeps its files for longer than its log. So a user who sets one decides on both.
	if !c.sets(logRetention) && !c.sets(fileRetention) {
		log, files := c.retention()
		p[logRetention] = hours(log)
		p[fileRetention] = hours(files)
	}
	return p
}

// tableProperties returns the properties of a new table for the messages.
func (c *Config) tableProperties() map[string]string {
	p := c.defaultProperties()
	if c.upserts() || c.KeyFromMessage { // appends need none, and some readers refuse a table that may have them
		p["delta.enableDeletionVectors"] = "true"
	}
	if c.Interval >= versionInterval { // a shorter one asks for fresh rows, even if other engines must wait
		p[conflict.IntervalProperty] = versionInterval.String()
	}
	maps.DeleteFunc(p, func(key, _ string) bool { return c.sets(key) })
	maps.Copy(p, c.Properties)
	return p
}

// tableInterval returns the least time between the table's versions. It is 0 for a value in Delta's own spelling, which
// only a person who knows of the interval can have set.
func (a *attempt) tableInterval() time.Duration {
	if a.head == nil {
		return 0
	}
	least, _ := time.ParseDuration(a.head.Metadata.Configuration[conflict.IntervalProperty])
	return least
}

// checkInterval warns if the table keeps the sink from committing as often as it was told to.
func (a *attempt) checkInterval() {
	if least := a.tableInterval(); a.config.Interval < least {
		a.warnf("--interval is %s, but the table leaves %s between its versions, so that other engines can commit. "+
			"For faster commits, run: %s", a.config.Interval, least, alter("--unset", conflict.IntervalProperty))
	}
}

// explainRate says once what limits a sink whose batches are full.
func (a *attempt) explainRate() {
	if a.tableInterval() == 0 || a.hasExplainedRate {
		return
	}
	a.hasExplainedRate = true
	a.config.Logger.Info(fmt.Sprintf("a batch is full, and the table takes one every %s, so that other engines can "+
		"commit. If the lag grows, raise --batch-mib, or run: %s",
		a.tableInterval(), alter("--unset", conflict.IntervalProperty)))
}

// sets reports whether the user has chosen a property. A new table takes its keys in any letter case.
func (c *Config) sets(property string) bool {
	for key := range c.Properties {
		if strings.EqualFold(key, property) {
			return true
		}
	}
	return false
}

// retention returns for how long a new table keeps its log, and the files that were removed from it.
func (c *Config) retention() (log, files time.Duration) {
	log = min(c.Interval, deltaLogRetention/keptCommits) * keptCommits
	files = min(log, deltaFileRetention)
	if c.upserts() || c.KeyFromMessage { // commits replace deletion vectors, and compaction keeps rewriting files
		files /= 3
	}
	return max(log, leastLogRetention), max(files, leastFileRetention)
}

// longLogWarning returns a warning if the sink chooses the retention of a new table, and even the shortest one leaves
// more commits in the log than other engines list quickly. Otherwise it returns "".
func (c *Config) longLogWarning() string {
	commits := leastLogRetention / max(c.Interval, time.Millisecond)
	if c.sets(logRetention) || c.sets(fileRetention) || commits <= keptCommits {
		return ""
	}
	return fmt.Sprintf("with --interval %s, the table's log will have up to %d commits, which makes Spark and "+
		"delta-rs slow to open it. It is kept for a day, because a job of Spark that outlasts the log loses its rows. "+
		"Raise --interval, or if no job takes that long, shorten %s", c.Interval, int64(commits), logRetention)
}

// hours spells a duration as an interval of whole hours, rounded up.
func hours(d time.Duration) string {
	return fmt.Sprintf("interval %d hours", (d+time.Hour-1)/time.Hour)
}
