package faults

import "time"

// A rule says what the store refuses, and what that may cost besides the refused files.
type rule struct {
	request request
	what    string
	names   string        // a regular expression
	all     bool          // all of these names are refused, and not only one
	age     time.Duration // the least age of the one file when its refusal begins
	cost    cost
}

// A cost is a set of exceptions from the laws.
type cost uint8

const (
	unreported cost = 1 << iota // the work can be done in another way, so a report is optional
	failsCalls                  // the calls that need the refused request fail
	keepsData                   // no data file is deleted
	keepsLog                    // the log grows
	keepsAFew                   // the files that one commit has removed are left to a later search
)

const (
	dataFiles   = `^p=\d/`
	partition   = `^p=1/`
	commits     = `^_delta_log/\d*[1-9]\d*\.json$`
	firstCommit = `^_delta_log/0+\.json$`
	checkpoints = `^_delta_log/\d+\.checkpoint\.`
	checksums   = `^_delta_log/\d+\.crc$`
	sidecars    = `^_delta_log/_sidecars/`
	hint        = `^_delta_log/_last_checkpoint$`
	sparksMark  = `^_delta_log/_last_vacuum_info$`
	ownFolder   = `^_delta_log/_deltaskip/`
	ownMark     = ownFolder + `tidied$`
	notices     = ownFolder + `notices/`
)

var rules = []rule{
	{request: deleting, what: "a data file", names: dataFiles},
	{request: deleting, what: "a partition", names: partition, all: true},
	{request: deleting, what: "a commit", names: commits},
	{request: deleting, what: "a checkpoint", names: checkpoints},
	{request: deleting, what: "a checksum", names: checksums},
	{request: deleting, what: "a sidecar", names: sidecars},
	{request: deleting, what: "the sidecars", names: sidecars, all: true},
	{request: deleting, what: "an own file", names: ownFolder, cost: unreported},
	{request: deleting, what: "the own folder", names: ownFolder, all: true},
	{request: deleting, what: "the log", names: `^_delta_log/`, all: true},
	{request: deleting, what: "anything", names: `.`, all: true},

	{request: reading, what: "a data file", names: dataFiles, cost: failsCalls},
	{request: reading, what: "a file to compact", names: `^p=0/`, cost: failsCalls},
	{request: reading, what: "a partition", names: partition, all: true, cost: failsCalls},
	{request: reading, what: "an earlier checksum", names: checksums, age: 3 * time.Hour, cost: unreported},
	{request: reading, what: "the hint", names: hint, cost: unreported},
	{request: reading, what: "the mark", names: ownMark},
	{request: reading, what: "the own folder", names: ownFolder, all: true, cost: unreported},

	{request: listing, what: "a partition", names: partition, all: true},
	{request: listing, what: "a foreign folder", names: `^backup/`, all: true},
	{request: listing, what: "the sidecars", names: sidecars, all: true},

	{request: creating, what: "a partition", names: partition, all: true, cost: failsCalls},
	{request: creating, what: "a checkpoint", names: checkpoints},
	{request: creating, what: "a checksum", names: checksums, cost: unreported},
	{request: creating, what: "the checksums", names: checksums, all: true},
	{request: creating, what: "the sidecars", names: sidecars, all: true},

	{request: replacing, what: "the hint", names: hint},
	{request: replacing, what: "the mark", names: ownMark},
	{request: replacing, what: "the mark for Spark", names: sparksMark},
	{request: replacing, what: "anything", names: `.`, all: true},

	// In the remaining cases, safety needs a job to stop.

	// Other engines would answer a query for any time in the gap with version 0.
	{request: deleting, what: "the first commit", names: firstCommit, cost: keepsLog},
	// Without notices, a vacuum could delete a file that a restore is committing.
	{request: creating, what: "the notices", names: notices, all: true, cost: keepsData},
	{request: listing, what: "the notices", names: notices, all: true, cost: keepsData},
	{request: creating, what: "the own folder", names: ownFolder, all: true, cost: keepsData},
	{request: listing, what: "the own folder", names: ownFolder, all: true, cost: keepsData},
	// These may name any data file or sidecar, so deletions wait until they have expired.
	{request: reading, what: "an old commit", names: commits, age: filesKept, cost: keepsAFew | unreported},
	{request: reading, what: "an old checkpoint", names: checkpoints, age: filesKept, cost: unreported},
	// Nobody can read the newest version, so its files are unknown.
	{request: reading, what: "the checkpoints", names: checkpoints, all: true, cost: failsCalls | keepsData | keepsLog},
	// Nothing can verify a checkpoint, and the refused files may show that it has lost rows.
	{request: reading, what: "the checksums", names: checksums, all: true, cost: keepsData | keepsLog},
	// Only the newest one shows whether the commits have lost a file. A writer that is already running gets past it.
	{request: reading, what: "the newest checksum", names: checksums, cost: keepsData | keepsLog | unreported},
}

func (r rule) allows(c cost) bool { return r.cost&c != 0 }
