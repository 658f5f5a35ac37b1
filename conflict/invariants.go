package conflict

import "github.com/deltaskip/deltaskip/action"

// checkInvariants checks the actions that are about to be written, whether rebased or not. No path may be added twice
// or removed twice. No file may be both added and removed with the same deletion vector. All actions must agree whether
// data changes.
func (t *candidate) checkInvariants() error {
	if t.hasPassed() {
		return nil
	}
	type fileActions struct {
		add    *action.Add
		remove *action.Remove
	}
	files := map[string]fileActions{}
	var data, noData string // a path of each kind, for the message
	for _, a := range t.actions {
		var path string
		var dataChange bool
		switch a := a.(type) {
		case *action.Add:
			path, dataChange = a.Path, a.DataChange
		case *action.Remove:
			path, dataChange = a.Path, a.DataChange
		default:
			continue
		}
		canonical := action.CanonicalPath(path)
		f := files[canonical]
		switch a := a.(type) {
		case *action.Add:
			if f.add != nil {
				return &TransactionError{Path: path, Reason: "the file is added twice"}
			}
			f.add = a
		case *action.Remove:
			if f.remove != nil {
				return &TransactionError{Path: path, Reason: "the file is removed twice"}
			}
			f.remove = a
		}
		if f.add != nil && f.remove != nil && f.add.Key().DV == f.remove.Key().DV {
			return &TransactionError{Path: path, Reason: "the file is added and removed with the same deletion vector"}
		}
		files[canonical] = f
		if dataChange {
			data = path
		} else {
			noData = path
		}
	}
	if data != "" && noData != "" {
		return &TransactionError{
			Path: data, Reason: "it has dataChange true and " + noData + " has it false; one commit must not mix them",
		}
	}
	return nil
}
