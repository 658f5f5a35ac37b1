package budget

import (
	"math"
	"sync/atomic"
)

// Default is the limit of a table whose caller sets none, in bytes.
const Default = 512 << 20

// LeastWork is the memory for calls under any limit. With less, they would mostly wait for round trips.
// Tests lower it.
var LeastWork int64 = 16 << 20

// A Table is the budget of one open table.
type Table struct {
	Commits int64 // bytes
	Files   *Account
	Rows    *Account
}

// New returns a budget of total bytes, of which the files may take fileBytes. If fileBytes is 0, they may take half. If
// total is 0, it is [Default] plus whatever the files may take beyond half of that. Negative numbers mean no memory.
func New(total, fileBytes int64) *Table {
	quarter := max(total, 0) / 4
	if total == 0 {
		quarter = Default / 4
		total = Default + min(max(fileBytes, Default/2)-Default/2, math.MaxInt64-Default)
	}
	rest := max(total-quarter, 0)
	if fileBytes == 0 {
		fileBytes = total / 2
	}
	files := &Account{most: min(max(fileBytes, 0), rest)}
	rows := &Account{most: rest, yieldsTo: files, forWork: quarter}
	rows.work = &Work{least: max(quarter, LeastWork), most: max(2*quarter, LeastWork), caches: rows}
	return &Table{Commits: quarter, Files: files, Rows: rows}
}

// An Account counts the bytes of one cache. It is safe for concurrent use. A nil Account has no limit, and counts
// nothing.
type Account struct {
	most     int64
	yieldsTo *Account // its bytes count against most, too; may be nil
	used     atomic.Int64
	shared   *Shared // may be nil

	work    *Work // may be nil
	forWork int64 // how much of its limit the cache gives up while calls need it
}

// Work returns the memory of the calls that share the limit with the cache, or nil.
func (a *Account) Work() *Work {
	if a == nil {
		return nil
	}
	return a.work
}

// Shared returns the limit that the table shares with others, or nil.
func (a *Account) Shared() *Shared {
	if a == nil {
		return nil
	}
	return a.shared
}

// Limit returns how many bytes the cache may hold now.
func (a *Account) Limit() int64 {
	if a == nil {
		return math.MaxInt64
	}
	return max(a.most-a.yieldsTo.Used(), 0)
}

// Used returns how many bytes the cache holds.
func (a *Account) Used() int64 {
	if a == nil {
		return 0
	}
	return a.used.Load()
}

// Over reports whether the cache has to shrink.
func (a *Account) Over() bool { return a.Used() > a.BesideWork() }

// BesideWork returns the part of the limit that the calls in flight leave to the cache.
func (a *Account) BesideWork() int64 {
	limit := a.Limit()
	if work := a.Work(); work != nil {
		limit -= min(work.Used(), a.forWork, limit)
	}
	return limit
}

// Reserve adds bytes if they fit, and reports whether they did.
func (a *Account) Reserve(bytes int64) bool {
	for a != nil {
		used := a.used.Load()
		if bytes > a.Limit()-used {
			return false
		}
		if a.used.CompareAndSwap(used, used+bytes) {
			break
		}
	}
	return true
}

// Add adds bytes, whether they fit or not. A negative number releases them.
func (a *Account) Add(bytes int64) {
	if a != nil {
		a.used.Add(bytes)
	}
}

// Set replaces the count, for a cache that keeps its own.
func (a *Account) Set(bytes int64) {
	if a != nil {
		a.used.Store(bytes)
	}
}
