package conflict

import (
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/base/operation"
)

// Describe sets the members of CommitInfo that Spark's DESCRIBE HISTORY shows, and a new txnId. A check recognizes the
// transaction's own commit by that id. name is the operation, such as "DELETE", "MERGE", "OPTIMIZE" or "WRITE". writer
// names your program, as in "loader/1.2".
//
// Call it once for each transaction, when its reads and actions are complete. Don't call it again for another attempt:
// with a new id, the check can't recognize an attempt whose answer got lost. Other members of CommitInfo stay.
func (t *Transaction) Describe(name, writer string) {
	blind, _ := t.blindAppend() // an error means that it isn't
	info := &action.CommitInfo{}
	if t.CommitInfo != nil {
		info.Fields = slices.Clone(t.CommitInfo.Fields)
	}
	info.SetInt("timestamp", time.Now().UnixMilli())
	info.SetString("operation", name)
	operation.SetParameters(info, t.parameters(name))
	if t.ReadVersion >= 0 {
		info.SetInt("readVersion", t.ReadVersion)
	}
	info.Set("isolationLevel", nil)
	if level, ok := t.shownLevel(name); ok {
		info.SetString("isolationLevel", level.String())
	}
	info.SetBool("isBlindAppend", blind)
	info.SetString("engineInfo", writer)
	info.SetString("txnId", uuid.NewString())
	t.CommitInfo = info
}

// shownLevel returns the isolation level for the commitInfo of an operation. A check takes SnapshotIsolation there as
// the claim that dataChange is false on purpose, so only operations that make this claim anyway get it.
func (t *Transaction) shownLevel(name string) (_ Level, ok bool) {
	if slices.Contains(upkeepOperations, name) {
		return t.level().For(t.Actions, name).Level, true
	}
	level := t.level().Level
	return level, level != SnapshotIsolation
}

// maxPredicateBytes limits the text of the reads in a commitInfo, which is only for people.
const maxPredicateBytes = 4096

// parameters returns the operationParameters of an operation.
func (t *Transaction) parameters(name string) map[string]string {
	if name == "WRITE" && first[*action.Remove](t.Actions) == nil {
		return map[string]string{"mode": "Append"}
	}
	if len(t.Reads) == 0 {
		return map[string]string{}
	}
	text := t.Reads[0].String()
	for _, read := range t.Reads[1:] {
		if len(text) > maxPredicateBytes {
			break
		}
		text += " OR " + read.String() // no operator binds less tightly
	}
	if len(text) > maxPredicateBytes {
		text = strings.ToValidUTF8(text[:maxPredicateBytes], "") + "..."
	}
	return map[string]string{"predicate": operation.List(text)}
}
