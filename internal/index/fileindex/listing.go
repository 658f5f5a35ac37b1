package fileindex

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A Listing has the files of a version that a program keeps, for maintenance. Such a caller chooses among all files by
// a few columns, again and again, and needs the whole adds of few.
type Listing interface {
	// Follow tells a follower what has changed since a cursor, and moves the cursor on. If it can't tell that, it
	// resets the follower, and adds all files. After an error, the cursor is valid for what the follower has been told.
	//
	// The result only guides. It may have a file that a newer checkpoint lacks.
	Follow(ctx context.Context, cursor *Cursor, to Follower) error
	// Adds returns the whole adds that the version has for the paths of some files, whatever their deletion vectors are
	// by now. Invariant 1 holds for them. The files were all in the version of the cursor, which is no later.
	Adds(ctx context.Context, cursor Cursor, files []Ref) ([]*action.Add, error)
	// Lease counts some bytes that a follower keeps against the memory of the index. The index calls end once, when the
	// follower has to free them: at an eviction, with the generation, or for the next lease. That may be at once. end
	// runs under the index's lock, so it must not wait or use the index.
	Lease(bytes int64, end func())
	// Room returns the limit of the index, by which a lease should be sized.
	Room() int64
}

// ListedFields are what maintenance needs to choose among files.
const ListedFields = storedadds.Identity | storedadds.Size | storedadds.Modified | storedadds.TypedRecords |
	storedadds.Deleted | storedadds.Partition | storedadds.Tags | storedadds.Provider

// A Follower keeps what it needs of the files of a listing. It may be told of a change twice.
type Follower interface {
	Reset()
	Remove(file uint64) // by [FileHash]; the follower may never have had the file
	// Choose is that of a [storedadds.Request]. The follower may be told of other files, too.
	Choose(*storedadds.Columns) []int
	// NeedsRecords reports whether to read the statistics of a file whose columns lack the number of rows.
	NeedsRecords(c *storedadds.Columns, i int) bool
	// Add adds a file of some columns with the [ListedFields]. Any earlier add with the same [FileHash] was removed
	// before. The follower may keep values, but not the columns.
	Add(c *storedadds.Columns, i int, ref Ref)
}

// A Cursor says what a follower has been told. The zero Cursor means nothing.
type Cursor struct {
	generation int64 // its id; 0 after a scan of the log
	base       int64 // the version of its checkpoint
	version    int64
}

// generations counts the generations of all indexes, and gives each its id.
var generations atomic.Int64

// A Ref names a file, and says where its add is.
type Ref struct {
	Path, File uint64 // see [PathHash] and [FileHash]
	// place is the position in the checkpoint of the cursor's generation, or the complement of the version that has
	// added the file.
	place int64
}

// unknownPlace is the place of a file that no generation has found.
const unknownPlace = ^0

// refAt returns the Ref of a file of some columns, which has the given key.
func refAt(c *storedadds.Columns, i int, k key, place int64) Ref {
	ref := Ref{Path: k.Lo, File: k.Lo, place: place}
	if c.Vectors.At(i) != nil {
		ref.Path = PathHash(c.Paths[i])
	}
	return ref
}

// PathHash identifies a path within one process. A collision may cost work, but must not give a wrong result.
func PathHash(path string) uint64 { return filehash.KeyOf([]byte(path), nil).Lo }

// FileHash is like [PathHash], for the path together with the deletion vector.
func FileHash(add *action.Add) uint64 { return keyOf(add).Lo }

func keyOf(add *action.Add) key {
	return filehash.KeyOf([]byte(add.Path), []byte(add.DeletionVector.UniqueID()))
}

// A listing is the Listing of an index.
type listing struct {
	index   *Index
	at      Version
	program *vectorized.Program
	confirm func(context.Context) error
}

// Listing returns the listing of a version. The program must be compiled for its schema. confirm may be nil, or is
// called after the index has found whole adds, and may reject them.
func (x *Index) Listing(at Version, p *vectorized.Program, confirm func(context.Context) error) Listing {
	return &listing{index: x, at: at, program: p, confirm: confirm}
}

func listingFailure(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("finding the files: %w", err)
}

// A lease is memory that a follower keeps. The zero lease has none.
type lease struct {
	bytes int64
	end   func()
}

func (l *listing) Lease(bytes int64, end func()) {
	x := l.index
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.current == nil {
		end()
		return
	}
	x.endLease()
	x.lease = lease{bytes: bytes, end: end}
	x.account()
}

// endLease makes the follower free its memory. The caller holds mu, and calls account afterward.
func (x *Index) endLease() {
	if x.lease.end != nil {
		x.lease.end()
	}
	x.lease = lease{}
}

func (l *listing) Room() int64 {
	if l.index.o.Memory.Limit() == 0 { // nothing is kept
		return math.MaxInt64
	}
	return l.index.room()
}
