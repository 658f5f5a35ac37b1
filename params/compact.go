package params

import (
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
)

// CompactOptions control a compaction. The zero value works.
type CompactOptions struct {
	// Where is a predicate over partition columns, in SQL. Only partitions for which it is TRUE are compacted; empty
	// means all.
	Where string
	// TargetBytes is the size of the files that are made. Files of less than three quarters of it are small. 0 means
	// the table property delta.targetFileSize or, if it isn't set, 256 MiB. For a table with a declared key, the
	// default is 64 MiB, and files have between half and one and a half times the size.
	TargetBytes int64
	// KeepOrder leaves the rows in their order although the table has clustering columns or a declared key, by which
	// they are sorted otherwise. That is faster, and needs no temporary files.
	KeepOrder bool
	// Purge also writes files again that only lack few rows, so that no file of the newest version has deleted rows any
	// more.
	Purge bool
	// MemoryBytes limits the rows that are sorted at once; 0 means what the table's MaxCacheBytes allows, which is
	// up to 160 MiB by default. Rows that don't need sorting take less.
	MemoryBytes int64
	// TempDir is the directory for sorts that don't fit into MemoryBytes; empty means that of the system. It needs room
	// for about twice the size that the rows have in the table. Some of that is freed only seconds after the call,
	// because writers may still ask where their rows went. A process that is killed leaves nothing there.
	TempDir string
	// CommitBytes is the size of merged files after which they are committed, before the next ones are made; 0 means 4
	// GiB. Files that are sorted together are committed together. A commit also ends at as many files as the table's
	// MaxCacheBytes allows, which is 40,960 by default.
	CommitBytes int64
	Workers     int              // files that are made at once; 0 means GOMAXPROCS, up to 4 if memory allows
	Files       datafile.Options // how files are written. Its sizes of files are ignored
	// DryRun only finds what would be done.
	DryRun bool
	// UserMetadata is a text for the table's history, as in [Options].
	UserMetadata string
	// Progress is called after each file that was read, by one goroutine at a time; nil means never.
	Progress func(CompactProgress)
}

// CompactProgress tells how far a compaction has come.
type CompactProgress struct {
	Files, FilesDone int // small files. The totals can change while a call goes on
	Bytes, BytesDone int64
}

// A CompactGroup is a set of files of one partition whose rows are put together.
type CompactGroup struct {
	Partition   map[string]*string // as in the log. The groups of a partition may share it
	Files       int
	Bytes       int64
	DeletedRows int64 // that the files still have, with deletion vectors
}

// CompactResult tells what a compaction did.
type CompactResult struct {
	// Groups is what was planned. A call that starts over may also merge files that arrive meanwhile, which only the
	// other fields count. For DryRun, the other fields are empty.
	Groups []CompactGroup

	Version      int64 // the last version that was committed; -1 if there was nothing to do
	Commits      int
	FilesRemoved int
	BytesRemoved int64
	FilesAdded   int
	BytesAdded   int64
	Rows         int64 // in the new files
	// FilesLeft is the number of small files that were left alone because other writers changed some file of their
	// group meanwhile. The next compaction takes them.
	FilesLeft int
	Conflicts []*conflict.Conflict // why files were left alone
}
