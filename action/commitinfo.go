package action

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// CommitInfo describes the origin of a commit, such as its engine and operation. It can be any JSON object. The
// accessors read the members that engines agree on. They return the zero value or nil if a member is absent or has
// another type, so that an unusual commitInfo never makes a table unreadable.
type CommitInfo struct {
	Rest // Fields has all members, in the order of the log
}

func (c *CommitInfo) decode(d *decoder) {
	d.object(&c.Fields, func(string) bool { return false })
}

func (c *CommitInfo) encode(*encoder) {}

// Get returns the JSON of a member, or nil. The result shares memory with c.
func (c *CommitInfo) Get(name string) []byte {
	if i := c.index(name); i >= 0 {
		return c.Fields[i].Value
	}
	return nil
}

// Set replaces or appends a member. The value must be JSON, and c keeps the slice. A nil value removes the member.
func (c *CommitInfo) Set(name string, value []byte) {
	if trimmed := bytes.Trim(value, " \t\r\n"); len(trimmed) > 0 { // the accessors expect no white space
		value = trimmed
	}
	i := c.index(name)
	switch {
	case i < 0 && value != nil:
		c.Fields = append(c.Fields, Field{Name: name, Value: value})
	case i >= 0 && value != nil:
		c.Fields[i].Value = value
	case i >= 0:
		c.Fields = append(c.Fields[:i:i], c.Fields[i+1:]...)
	}
}

// SetString is like [CommitInfo.Set], for a string.
func (c *CommitInfo) SetString(name, value string) {
	c.Set(name, jsonscan.Quote(make([]byte, 0, len(value)+len(`""`)), value))
}

// SetInt is like [CommitInfo.Set], for an integer.
func (c *CommitInfo) SetInt(name string, value int64) { c.Set(name, strconv.AppendInt(nil, value, 10)) }

// SetBool is like [CommitInfo.Set], for a boolean.
func (c *CommitInfo) SetBool(name string, value bool) {
	c.Set(name, strconv.AppendBool(nil, value))
}

// index finds the last member with the given name. JSON readers use the last of several duplicates.
func (c *CommitInfo) index(name string) int {
	for i, v := range slices.Backward(c.Fields) {
		if v.Name == name {
			return i
		}
	}
	return -1
}

// Operation is the kind of operation, such as "WRITE" or "MERGE".
func (c *CommitInfo) Operation() string { return c.text("operation") }

// IsolationLevel is the isolation level at which the commit was checked for conflicts.
func (c *CommitInfo) IsolationLevel() string { return c.text("isolationLevel") }

// EngineInfo is the name of the program that wrote the commit.
func (c *CommitInfo) EngineInfo() string { return c.text("engineInfo") }

// TxnID identifies the transaction. All attempts to commit the transaction have the same id.
func (c *CommitInfo) TxnID() string { return c.text("txnId") }

// ReadVersion is the version that the transaction read.
func (c *CommitInfo) ReadVersion() *int64 { return c.int64("readVersion") }

// Timestamp is the time on the writer's clock, in milliseconds since 1970-01-01T00:00:00Z.
func (c *CommitInfo) Timestamp() *int64 { return c.int64("timestamp") }

// InCommitTimestamp is the in-commit timestamp, in milliseconds since 1970-01-01T00:00:00Z. It is nil for tables
// without in-commit timestamps.
func (c *CommitInfo) InCommitTimestamp() *int64 { return c.int64("inCommitTimestamp") }

// IsBlindAppend reports whether the transaction appended without reading the table. It is nil if unknown.
func (c *CommitInfo) IsBlindAppend() *bool {
	switch string(c.Get("isBlindAppend")) {
	case "true":
		return new(true)
	case "false":
		return new(false)
	}
	return nil
}

// OperationParameters are the details of the operation, by name. Strings are unquoted, and the result is often JSON
// again. Other values are returned as JSON.
func (c *CommitInfo) OperationParameters() map[string]string { return c.texts("operationParameters") }

// OperationMetrics are what the operation counted, in the form of [CommitInfo.OperationParameters].
func (c *CommitInfo) OperationMetrics() map[string]string { return c.texts("operationMetrics") }

// Tags are the tags of the commit, in the form of [CommitInfo.OperationParameters].
func (c *CommitInfo) Tags() map[string]string { return c.texts("tags") }

func (c *CommitInfo) text(name string) string {
	s, _ := unquote(c.Get(name))
	return s
}

func (c *CommitInfo) int64(name string) *int64 {
	value := c.Get(name)
	if value == nil { // an error of strconv would allocate
		return nil
	}
	v, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil {
		return nil
	}
	return &v
}

func (c *CommitInfo) texts(name string) map[string]string {
	value := c.Get(name)
	if !bytes.HasPrefix(value, []byte("{")) {
		return nil
	}
	texts := map[string]string{}
	_, err := jsonscan.Object(value, 0, func(key []byte, start, end int) error {
		if s, ok := unquote(value[start:end]); ok {
			texts[string(key)] = s
		} else {
			texts[string(key)] = string(value[start:end])
		}
		return nil
	})
	if err != nil {
		return nil
	}
	return texts
}

// unquote returns the characters of a JSON string literal, and false if value is not one.
func unquote(value []byte) (string, bool) {
	if len(value) < 2 || value[0] != '"' {
		return "", false
	}
	s, err := jsonscan.Unquote(nil, value, 0, len(value))
	return string(s), err == nil
}
