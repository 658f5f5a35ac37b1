package conflict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
)

// A Level is an isolation level. The zero Level is the strictest.
type Level uint8

const (
	// Serializable means that the table's history is equivalent to running the transactions one after another in log
	// order.
	Serializable Level = iota
	// WriteSerializable: like Serializable, except that a blind append may be ordered after a transaction that did not
	// see it.
	WriteSerializable
	// SnapshotIsolation: only removed files can conflict. It is for transactions that change no data.
	SnapshotIsolation
)

func (l Level) String() string {
	switch l {
	case Serializable:
		return "Serializable"
	case WriteSerializable:
		return "WriteSerializable"
	case SnapshotIsolation:
		return "SnapshotIsolation"
	}
	return fmt.Sprintf("Level(%d)", uint8(l))
}

// ParseLevel parses the name of a level, ignoring case.
func ParseLevel(name string) (Level, error) {
	for l := Serializable; l <= SnapshotIsolation; l++ {
		if strings.EqualFold(name, l.String()) {
			return l, nil
		}
	}
	return Serializable, fmt.Errorf("unknown isolation level %q, want Serializable or WriteSerializable",
		name)
}

// Isolation is a level and its source. Source is worded to complete "isolation level … (…)".
type Isolation struct {
	Level  Level
	Source string
}

func (i Isolation) String() string {
	if i.Source == "" {
		return i.Level.String()
	}
	return i.Level.String() + " (" + i.Source + ")"
}

const isolationProperty = "delta.isolationLevel"

// dataOperations are the operations that count as changing data even if their actions don't, such as a DELETE that
// found nothing. The names are those that Delta writes to commitInfo.
var dataOperations = []string{
	"WRITE", "STREAMING UPDATE", "DELETE", "TRUNCATE", "CONVERT", "MERGE", "UPDATE", "RESTORE", "CLONE",
	"CREATE TABLE AS SELECT", "REPLACE TABLE", "REPLACE TABLE AS SELECT", "CREATE OR REPLACE TABLE",
	"CREATE OR REPLACE TABLE AS SELECT",
}

// TableIsolation returns the isolation level that a table's properties set: Serializable unless the property is
// WriteSerializable.
func TableIsolation(m *action.Metadata) Isolation {
	name, set := m.Configuration[isolationProperty]
	if !set {
		return Isolation{Serializable, "default, " + isolationProperty + " is unset"}
	}
	level, err := ParseLevel(name)
	if err != nil || level == SnapshotIsolation { // Delta allows no table to be that weak
		return Isolation{
			Serializable, fmt.Sprintf("default, the table property %s has the invalid value %q",
				isolationProperty, name),
		}
	}
	return Isolation{level, "table property " + isolationProperty}
}

// For returns the level at which a transaction runs on a table of level i: SnapshotIsolation if it changes no data,
// otherwise i. On a WriteSerializable table, its operation must not be one that changes data either.
func (i Isolation) For(actions []action.Action, operation string) Isolation {
	if changesData(actions) || i.Level == WriteSerializable && isDataOperation(operation) {
		return i
	}
	return Isolation{SnapshotIsolation, "the transaction changes no data"}
}

// isolationOf returns the level at which a transaction is checked in a mode. It differs from [Isolation.For] where only
// a zero value says that the transaction changes no data.
func isolationOf(t *Transaction, mode Mode) Isolation {
	level := t.level()
	if t.readsSomething() && !t.meansNoChange(mode) {
		return level
	}
	return level.For(t.Actions, t.operation())
}

// level returns the level of the transaction if it changes data. WriteSerializable may order a blind append after the
// transaction only if the two are concurrent. An old version may lack one that was acknowledged before Begin.
func (t *Transaction) level() Isolation {
	if t.mayBeOld && t.readsPastAppends() {
		return Isolation{Serializable, "the version read may be old"}
	}
	return t.wantedLevel()
}

// readsPastAppends reports whether the transaction reads, and wants a level that ignores blind appends.
func (t *Transaction) readsPastAppends() bool {
	return t.readsSomething() && t.wantedLevel().Level == WriteSerializable
}

// wantedLevel returns the level that the transaction or its table sets.
func (t *Transaction) wantedLevel() Isolation {
	switch {
	case t.Isolation != nil:
		return *t.Isolation
	case t.Metadata != nil:
		return TableIsolation(t.Metadata)
	}
	return Isolation{}
}

// meansNoChange reports whether actions that change no data can be taken at their word. A caller that only asks about
// its reads has no actions, and one that forgot DataChange has false.
func (t *Transaction) meansNoChange(mode Mode) bool {
	if t.CommitInfo != nil && t.CommitInfo.IsolationLevel() == SnapshotIsolation.String() {
		return true
	}
	// Delta commits such an operation, and ignores the files that were added meanwhile.
	likeDelta := mode == Off && !t.ByRows && t.Isolation == nil && t.operation() != ""
	if r := rearrangementOf(t); r != nil {
		return r.plausible() || likeDelta && r.named()
	}
	return likeDelta && !t.mayBeOld // it may have found nothing only because its version is old
}

// changesData reports whether any action does more than rearrange rows or update row tracking's own metadata.
func changesData(actions []action.Action) bool {
	return slices.ContainsFunc(actions, func(a action.Action) bool {
		switch a := a.(type) {
		case *action.Add:
			return a.DataChange
		case *action.Remove:
			return a.DataChange
		case *action.CDC:
			return a.DataChange
		case *action.DomainMetadata:
			return a.Domain != rowTrackingDomain
		}
		return true
	})
}

func isDataOperation(operation string) bool {
	return slices.ContainsFunc(dataOperations, func(o string) bool { return strings.EqualFold(o, operation) })
}
