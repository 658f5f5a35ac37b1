package claims

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/refusal"
)

// Remedy says what to do if the store refuses a request for the files by which writers coordinate.
const Remedy = "let this user list, read, write and delete all files in _delta_log/_deltaskip"

// These are the costs of refused requests.
const (
	cannotList     = "this writer can't list claims, so it ignores pauses, and may starve other writers"
	cannotWrite    = "this writer can't write or renew its claims, so busy writers may starve it"
	cannotWithdraw = "this writer can't delete its claims, so each one delays other writers for seconds"
	cannotLease    = "this writer can't take the compaction lease, so several processes may do the same work"
	cannotRelease  = "this writer can't delete the compaction lease, so each compaction delays the next"
)

// ReportTo sets the function that is told of refusals. Call it before the writer's first commit.
func (l *Line) ReportTo(report func(error)) { l.report = report }

// Refused reports whether an error is a lasting refusal by the store. No call returns such an error, so the program
// is told of it, once for each cost. l may be nil.
func (l *Line) Refused(cost string, err error) bool {
	if !refusal.Is(err) {
		return false
	}
	if l == nil {
		return true
	}
	if _, told := l.refusals.LoadOrStore(cost, true); !told && l.report != nil {
		l.report(fmt.Errorf("%s: %s: %w", cost, Remedy, err))
	}
	return true
}

// keepName remembers a claim whose file can't be deleted, so that a later claim can use the file.
func (c *Claim) keepName() {
	l := c.line
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.exclusive || len(l.leftovers) == maxClaims { // the log may have announced an exclusive claim by its name
		return
	}
	l.leftovers[c.name] = l.clock.Now()
}

// forgetNames forgets the leftovers in a range that listings skip. No writer would see a claim there.
func (l *Line) forgetNames(from, to string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.leftovers, func(name string, _ time.Time) bool { return from <= name && name < to })
}

// chooseName gives a claim the name of a file that its writer couldn't delete, so that such files don't pile up. The
// name must come after all known claims of its kind, as a new name would.
func (c *Claim) chooseName() {
	l := c.line
	if _, refused := l.refusals.Load(cannotWrite); refused || c.exclusive { // new names may still be allowed
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	kind := kindOf(c.name)
	names := ofKind(slices.Sorted(maps.Keys(l.leftovers)), kind)
	last := l.lastInLine(kind)
	i := slices.IndexFunc(names, func(name string) bool { return name > last })
	if i < 0 {
		return
	}
	c.name = names[i]
	if kind == logPrefix {
		c.rank = last + "\x00" // it races with the claims that were made since the last poll
	}
	delete(l.leftovers, c.name)
}

// lastInLine returns the last claim of a kind that other writers may be waiting for, or the kind if there is none.
func (l *Line) lastInLine(kind string) string {
	names := []string{kind}
	for _, s := range l.others {
		if !s.expired {
			names = append(names, s.Name)
		}
	}
	for _, c := range l.own {
		names = append(names, c.name)
	}
	for name, withdrawn := range l.leftovers {
		if !lapsed(withdrawn, claimLease, l.clock.Now()) {
			names = append(names, name)
		}
	}
	return slices.Max(ofKind(names, kind))
}

func ofKind(names []string, kind string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return kindOf(name) != kind })
}

// kindOf returns the prefix of a claim's name.
func kindOf(name string) string {
	for _, prefix := range []string{pausePrefix, logPrefix} {
		if strings.HasPrefix(name, prefix) {
			return prefix
		}
	}
	return rowsPrefix
}
