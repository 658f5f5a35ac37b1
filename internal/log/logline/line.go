// Package logline finds what a replay of the log needs from one line of a commit, in a single pass. In the same pass,
// package colstats reads the statistics of an add.
package logline

import (
	"bytes"
	"fmt"

	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/value/jsonindex"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/internal/value/valuetext"
)

// A Kind is the kind of action that a line of a commit contains.
type Kind uint8

// These are the kinds of lines. Other is an action that this version doesn't know, or no action.
const (
	Other Kind = iota
	Add
	Remove
	CDC
	Metadata
	Protocol
	Txn
	DomainMetadata
	CommitInfo
	CheckpointMetadata
	Sidecar
)

var actionKeys = jsonindex.NewKeys(map[string]int{
	"add":                int(Add),
	"remove":             int(Remove),
	"cdc":                int(CDC),
	"metaData":           int(Metadata),
	"protocol":           int(Protocol),
	"txn":                int(Txn),
	"domainMetadata":     int(DomainMetadata),
	"commitInfo":         int(CommitInfo),
	"checkpointMetadata": int(CheckpointMetadata),
	"sidecar":            int(Sidecar),
})

// These are the relevant keys of adds, removes and cdc actions, and of deletion vectors.
const (
	pathKey = iota
	dataChangeKey
	vectorKey
	statsKey
	partitionValuesKey

	storageTypeKey
	pathOrInlineKey
	offsetKey
)

var fileKeys = jsonindex.NewKeys(map[string]int{
	"path":            pathKey,
	"dataChange":      dataChangeKey,
	"deletionVector":  vectorKey,
	"stats":           statsKey,
	"partitionValues": partitionValuesKey,
})

var vectorKeys = jsonindex.NewKeys(map[string]int{
	"storageType":    storageTypeKey,
	"pathOrInlineDv": pathOrInlineKey,
	"offset":         offsetKey,
})

// A Line is what a replay of the log needs from one line of a commit, found in a single pass. The slices refer to the
// line's text or to memory of the Line. They are valid until the next Scan, and only as long as the text is.
type Line struct {
	Kind       Kind
	Path       []byte // of an add, remove or cdc; JSON escapes are decoded, percent escapes aren't
	DataChange bool   // of an add or remove: dataChange is present and true

	// DeletionVector is the unique id of the deletion vector of an add or remove: storageType, pathOrInlineDv, and
	// @offset if there is one (protocol, "Deletion Vector Descriptor Schema"). It is empty if there is no vector.
	DeletionVector []byte
	// PartitionValues is the JSON of that member of an add, remove or cdc. It is nil if there is none.
	PartitionValues []byte
	// Scratch is for a caller that has to copy the text before a scan. The copy then lives as long as the slices.
	Scratch []byte

	path, vector []byte // scratch
	problem      string // what is wrong with a line that is valid JSON
}

// Scan parses one line. The line must be white space, or one JSON object in UTF-8 with one action. Otherwise a
// *SyntaxError says where it is wrong.
func (l *Line) Scan(text []byte) error { return l.ScanWith(text, nil) }

// Facts takes the statistics and the partition values of an add. Its parsers get the text and the start of a value.
// They return the value's end, or the complement of the offset of an error.
type Facts interface {
	StatisticsString(s []byte, i int) int
	PartitionValuesAt(s []byte, i int) int
	ForgetStatistics()
	ForgetPartition()
}

// ScanWith is like [Line.Scan]. If r is not nil, the statistics and partition values of an add go to it.
func (l *Line) ScanWith(text []byte, r Facts) error {
	l.Kind = Other
	l.Path = nil
	l.DataChange = false
	l.DeletionVector = nil
	l.PartitionValues = nil
	l.problem = ""
	i := jsonscan.Space(text, 0)
	if i == len(text) {
		return nil
	}
	i = jsonindex.Members(text, i, actionKeys, jsonscan.MaxDepth, func(id, i int) int {
		switch c := jsonscan.At(text, i); {
		case c == 'n': // null means that the action is absent
			return jsonscan.SkipValue(text, i, jsonscan.Plain, 0)
		case c != '{':
			return l.fail(i, "an action that is not an object")
		case l.Kind != Other:
			return l.fail(i, "a second action")
		}
		l.Kind = Kind(id)
		if l.Kind > CDC {
			return jsonscan.SkipValue(text, i, jsonscan.Plain, jsonscan.MaxDepth-1)
		}
		end := l.fileAt(text, i, r)
		if end >= 0 && l.Path == nil {
			return l.fail(i, "an action without a path")
		}
		return end
	})
	if i >= 0 {
		i = jsonscan.Space(text, i)
		if i == len(text) {
			return nil
		}
		i = ^i
	}
	l.Kind = Other
	return &SyntaxError{Offset: ^i, Message: l.complaint(text, ^i)}
}

func (l *Line) fail(i int, problem string) int {
	l.problem = problem
	return ^i
}

func (l *Line) complaint(text []byte, i int) string {
	if l.problem != "" {
		return l.problem
	}
	return jsonscan.Unexpected(text, i)
}

// fileAt parses an add, remove or cdc that starts at i.
func (l *Line) fileAt(s []byte, i int, r Facts) int {
	if l.Kind != Add {
		r = nil
	}
	var times [partitionValuesKey + 1]int // how often each key occurred
	end := jsonindex.Members(s, i, fileKeys, jsonscan.MaxDepth-1, func(id, i int) int {
		times[id]++
		switch c := jsonscan.At(s, i); {
		case id == pathKey:
			end := l.textAt(s, i, &l.Path, &l.path)
			if end >= 0 && len(l.Path) > logpath.MaxBytes {
				return l.fail(i, "a path that is too long")
			}
			return end
		case id == dataChangeKey:
			l.DataChange = c == 't'
		case id == vectorKey:
			l.DeletionVector = nil
			if c != 'n' {
				return l.vectorAt(s, i)
			}
		case id == statsKey && c == '"':
			if r != nil && times[id] == 1 {
				return r.StatisticsString(s, i)
			}
			return jsonindex.SkipString(s, i)
		case id == partitionValuesKey:
			return l.partitionValuesAt(s, i, r)
		}
		return jsonscan.SkipValue(s, i, jsonscan.Plain, jsonscan.MaxDepth-2)
	})
	// If a key occurs twice, readers disagree on which one counts.
	if r != nil && times[statsKey] > 1 {
		r.ForgetStatistics()
	}
	if r != nil && times[partitionValuesKey] > 1 {
		r.ForgetPartition()
	}
	return end
}

// partitionValuesAt parses the partition values that start at i. If r is not nil, they go to it.
func (l *Line) partitionValuesAt(s []byte, i int, r Facts) (end int) {
	if r != nil && jsonscan.At(s, i) == '{' {
		end = r.PartitionValuesAt(s, i)
	} else {
		end = jsonscan.SkipValue(s, i, jsonscan.Plain, jsonscan.MaxDepth-2)
	}
	if end >= 0 {
		l.PartitionValues = s[i:end]
	}
	return end
}

// textAt parses a string at i that is part of an action's meaning, so its escapes must be valid.
func (l *Line) textAt(s []byte, i int, to, scratch *[]byte) int {
	if jsonscan.At(s, i) != '"' {
		return l.fail(i, "expected a string")
	}
	end, plainText := jsonscan.SkipString(s, i, jsonscan.Plain)
	if end < 0 {
		return end
	}
	*to = s[i+1 : end-1]
	if !plainText {
		broken := false
		if *scratch, broken = jsonscan.Unescape((*scratch)[:0], *to); broken {
			return l.fail(i, "half a surrogate pair")
		}
		*to = *scratch
	}
	return end
}

// vectorAt parses a deletion vector's descriptor, which starts at i.
func (l *Line) vectorAt(s []byte, i int) int {
	var storage, path, offset []byte
	var storageScratch, pathScratch []byte // descriptors have few escapes
	end := jsonindex.Members(s, i, vectorKeys, jsonscan.MaxDepth-2, func(id, i int) int {
		switch id {
		case storageTypeKey:
			return l.textAt(s, i, &storage, &storageScratch)
		case pathOrInlineKey:
			return l.textAt(s, i, &path, &pathScratch)
		}
		end := jsonscan.SkipValue(s, i, jsonscan.Plain, jsonscan.MaxDepth-3)
		offset = nil
		if end >= 0 && jsonscan.At(s, i) != 'n' {
			offset = s[i:end]
			if n, ok := valuetext.Int(offset); !ok || n < 0 {
				return l.fail(i, "a deletion vector's offset that is not a count of bytes")
			}
		}
		return end
	})
	if end < 0 {
		return end
	}
	if len(storage) == 0 || len(path) == 0 {
		return l.fail(i, "a deletion vector without storageType or pathOrInlineDv")
	}
	l.vector = append(append(l.vector[:0], storage...), path...)
	if offset != nil {
		l.vector = append(append(l.vector, '@'), bytes.TrimLeft(offset, "-")...)
	}
	l.DeletionVector = l.vector
	return end
}

// A SyntaxError reports where a line isn't a valid action.
type SyntaxError struct {
	Offset  int // in bytes from the start of the line
	Message string
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("invalid action at byte %d: %s", e.Offset, e.Message)
}
