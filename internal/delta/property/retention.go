package property

import (
	"cmp"
	"time"
)

// These properties say what a table keeps of its past.
const (
	LogRetention  = "delta.logRetentionDuration"
	FileRetention = "delta.deletedFileRetentionDuration"
	LogCleanup    = "delta.enableExpiredLogCleanup"
	// AutoVacuum lets writers delete the files that have expired, without being asked each time.
	AutoVacuum = "deltaskip.autoVacuum"
)

const day = 24 * time.Hour

// LogKept returns for how long a table keeps the log of an old version.
func LogKept(properties map[string]string) (time.Duration, error) {
	return durationOf(properties, LogRetention, 30*day)
}

// FilesKept returns for how long a table keeps a file that was removed from it.
func FilesKept(properties map[string]string) (time.Duration, error) {
	return durationOf(properties, FileRetention, 7*day)
}

// durationOf returns a property that is an interval, or a default.
func durationOf(properties map[string]string, key string, absent time.Duration) (time.Duration, error) {
	const longest = 100 * 365 * day // an interval may be longer than a Duration
	text, ok := properties[key]
	if !ok {
		return absent, nil
	}
	seconds, err := ParseInterval(text)
	if err = cmp.Or(CheckValue(key, text), err); err != nil {
		return 0, err
	}
	return time.Duration(min(seconds, longest.Seconds()) * float64(time.Second)), nil
}
