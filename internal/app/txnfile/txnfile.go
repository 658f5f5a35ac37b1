// Package txnfile parses the JSON files with transactions that `deltaskip check --txn` accepts:
//
//	{"readVersion": 1, "readPredicates": ["id < 50"], "readFiles": ["part-0.parquet"], "readWholeTable": false,
//	 "readAppIds": [], "readDomains": [], "isBlindAppend": false, "isolationLevel": "Serializable",
//	 "operation": "DELETE", "commitInfo": {…}, "actions": [{"remove": {…}}, {"add": {…}}]}
//
// Only readVersion is required. Members with other names are ignored and can hold notes, unless the name is likely a
// misspelling. The file doesn't contain the time at
// which the table was read, so a predicate that uses the current time may be TRUE for any row.
package txnfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
)

// ErrFormat matches every error about the file's contents.
var ErrFormat = errors.New("not a transaction")

type file struct {
	ReadVersion    *whole            `json:"readVersion"`
	ReadWholeTable bool              `json:"readWholeTable"`
	ReadPredicates texts             `json:"readPredicates"`
	ReadFiles      texts             `json:"readFiles"`
	ReadAppIDs     texts             `json:"readAppIds"`
	ReadDomains    texts             `json:"readDomains"`
	IsBlindAppend  *bool             `json:"isBlindAppend"`
	IsolationLevel string            `json:"isolationLevel"`
	Operation      string            `json:"operation"`
	CommitInfo     json.RawMessage   `json:"commitInfo"`
	Actions        []json.RawMessage `json:"actions"`
}

var (
	members = []string{
		"readVersion", "readWholeTable", "readPredicates", "readFiles", "readAppIds", "readDomains", "isBlindAppend",
		"isolationLevel",
		"operation", "commitInfo", "actions",
	}
	otherNames = map[string]string{
		"where": "readPredicates", "condition": "readPredicates", "conditions": "readPredicates",
		"filter": "readPredicates", "filters": "readPredicates",
		"reads": "readPredicates", "sql": "readPredicates", "blindappend": "isBlindAppend",
	}
)

// Parse parses a transaction. It doesn't set what the transaction read of the table's state (protocol, metadata, row
// ids). The caller adds this from the snapshot at ReadVersion.
func Parse(data []byte) (*conflict.Transaction, error) {
	var f file
	text := source(data)
	dec := json.NewDecoder(bytes.NewReader(data))
	if err := dec.Decode(&f); err != nil {
		return nil, text.undecodable(err)
	}
	if dec.More() {
		return nil, text.errorAt(dec.InputOffset(), errors.New("unexpected text follows the JSON object"))
	}
	if name, err := CheckKeys(data, members, otherNames); err != nil {
		return nil, text.errorIn(name, err)
	}
	if f.ReadVersion == nil {
		return nil, fmt.Errorf("%w: readVersion is missing: say which version the transaction read", ErrFormat)
	}
	txn := &conflict.Transaction{
		ReadVersion:    int64(*f.ReadVersion),
		ReadWholeTable: f.ReadWholeTable,
		ReadAppIDs:     f.ReadAppIDs,
		ReadDomains:    f.ReadDomains,
		SparkStatement: true,
	}
	for _, sql := range f.ReadPredicates {
		txn.Reads = append(txn.Reads, conflict.Read{SQL: sql})
	}
	// An empty list says "none". A missing one says nothing, and stays nil.
	if f.ReadFiles != nil {
		txn.ReadFiles = []conflict.ReadFile{}
	}
	if f.Actions != nil {
		txn.Actions = []action.Action{}
	}
	for _, path := range f.ReadFiles {
		txn.ReadFiles = append(txn.ReadFiles, conflict.ReadFile{Path: path})
	}
	for i, raw := range f.Actions {
		a, err := parseAction(raw)
		if err != nil {
			return nil, text.errorIn(actionName(i), fmt.Errorf("%s: %w", actionName(i), err))
		}
		txn.Actions = append(txn.Actions, a)
	}
	info, err := commitInfo(&f)
	if err != nil {
		return nil, text.errorIn("commitInfo", err)
	}
	txn.CommitInfo = info
	if f.IsolationLevel != "" {
		level, err := conflict.ParseLevel(f.IsolationLevel)
		if err != nil {
			return nil, text.errorIn("isolationLevel", fmt.Errorf("isolationLevel: %w", err))
		}
		txn.Isolation = &conflict.Isolation{Level: level, Source: "given with the transaction"}
	}
	return txn, nil
}

func parseAction(text []byte) (action.Action, error) {
	a, err := action.Parse(text)
	if _, ok := a.(*action.CommitInfo); ok {
		return nil, errors.New("it is a commitInfo: use the member commitInfo instead")
	}
	if unknown, ok := a.(*action.Unknown); ok {
		if meant := actionMeant(unknown.Key); meant != "" {
			return nil, fmt.Errorf("unknown action %q; did you mean %s?", unknown.Key, meant)
		}
	}
	return a, err
}

// actionMeant returns the action for which an unknown name is likely a mistake, or "". A check ignores unknown actions,
// as the protocol demands, so it would miss the conflict of a misspelled one.
func actionMeant(name string) string {
	for _, known := range []string{"add", "remove", "cdc", "metaData", "protocol", "txn", "domainMetadata"} {
		if similar(plain(name), plain(known)) {
			return known
		}
	}
	return map[string]string{"delete": "remove", "insert": "add", "path": `{"add":{…}} or {"remove":{…}}`}[plain(name)]
}

// commitInfo returns the file's commitInfo, completed with the separate members operation and isBlindAppend.
func commitInfo(f *file) (*action.CommitInfo, error) {
	info := &action.CommitInfo{}
	if f.CommitInfo != nil && !bytes.Equal(f.CommitInfo, []byte("null")) {
		a, err := action.Parse(append(append([]byte(`{"commitInfo":`), f.CommitInfo...), '}'))
		if err != nil {
			return nil, fmt.Errorf("commitInfo: %w", err)
		}
		info = a.(*action.CommitInfo)
	}
	if f.Operation != "" && info.Operation() == "" {
		info.SetString("operation", f.Operation)
	}
	if f.IsBlindAppend != nil && info.IsBlindAppend() == nil {
		info.SetBool("isBlindAppend", *f.IsBlindAppend)
	}
	return info, nil
}
