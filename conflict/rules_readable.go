package conflict

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/action"
)

// checkReadable refuses a commit that readers can't get past, or whose files they can't find. A version can't be taken
// back, so one such commit would make the table unreadable.
func checkReadable(t *candidate) error {
	if err := checkCommitInfo(t.info); err != nil {
		return err
	}
	for _, a := range t.actions {
		err := action.Validate(a)
		if err != nil {
			return &TransactionError{Action: a.Name(), Reason: err.Error()}
		}
		switch a := a.(type) {
		case *action.Add:
			if !t.addsExisting(a) && !t.updatesOnly(a) && !t.backfill { // otherwise the log has spelled the path
				err = checkNewFile(a, a.Path, a.PartitionValues)
			}
		case *action.CDC:
			err = checkNewFile(a, a.Path, a.PartitionValues)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// objectMembers are the members of commitInfo that Delta on Spark parses as maps. It fails on any other type.
var objectMembers = []string{"operationParameters", "operationMetrics", "tags"}

func checkCommitInfo(info *action.CommitInfo) error {
	if err := action.Validate(info); err != nil {
		return &TransactionError{Action: info.Name(), Reason: err.Error()}
	}
	for _, name := range objectMembers {
		value := bytes.TrimSpace(info.Get(name))
		if len(value) > 0 && value[0] != '{' && string(value) != "null" {
			return &TransactionError{Action: info.Name(), Reason: fmt.Sprintf(
				"commitInfo.%s must be a JSON object: pass its JSON to CommitInfo.Set", name)}
		}
	}
	return nil
}

// checkNewFile checks that the log will name a new file as the caller means it.
func checkNewFile(a action.Action, path string, partition map[string]*string) error {
	if err := checkURI(a, path); err != nil {
		return err
	}
	for column, value := range partition {
		if value != nil && !utf8.ValidString(*value) { // the log would hold another value
			return &TransactionError{Path: path, Action: a.Name(), Column: column,
				Reason: fmt.Sprintf("%s: the partition value %q isn't UTF-8", a.Name(), *value)}
		}
	}
	return nil
}

func checkURI(a action.Action, path string) error {
	if err := action.CheckURI(path); err != nil {
		return &TransactionError{Path: path, Action: a.Name(), Reason: fmt.Sprintf(
			"%s: %v: a path in the log is the file's name with percent escapes, as (&url.URL{Path: name}).String() "+
				"returns it", a.Name(), err)}
	}
	return nil
}

// checkSchema refuses metadata whose columns can't be parsed, unless the table has that fault already.
func checkSchema(t *candidate) error {
	own, before := first[*action.Metadata](t.actions), t.txn.Metadata
	if own == nil || own.SchemaString == "" && before == nil { // a table may get its schema later
		return nil
	}
	_, err := schemaOf(own)
	if err == nil {
		return nil
	}
	if before != nil {
		if _, was := schemaOf(before); was != nil {
			return nil
		}
	}
	return &TransactionError{Action: own.Name(), Reason: "metaData: " + err.Error()}
}
