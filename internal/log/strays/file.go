package strays

import (
	"bytes"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
)

// A File identifies the file of an add or remove within one process. A remove misses a file that has the same Data,
// but another Key.
type File struct {
	Data uint64 // whatever the deletion vector and the escapes in the path
	Key  uint64 // as in replay
}

// FileOf returns the file with a path and the unique id of a deletion vector, which may be empty.
func FileOf(path, vector []byte) File { return FileBy(filehash.KeyOf(path, vector), path, vector) }

// FileBy is [FileOf] for a caller that has the file's key.
func FileBy(key filehash.Key, path, vector []byte) File {
	return File{Data: filehash.DataFileBy(key, path, vector), Key: key.Lo}
}

// IsBare reports whether the file has neither a deletion vector nor an escape.
func (f File) IsBare() bool { return f.Key == f.Data }

// IsFragile reports whether a remove can miss a file: it has a deletion vector, or its path has several spellings.
func IsFragile[T string | []byte](path T, hasVector bool) bool {
	return hasVector || !HasOneSpelling(path)
}

// HasOneSpelling reports whether all writers spell a path in the same way. This is so if the path has only characters
// that no writer escapes, and is not a local path, because local paths have many schemes.
func HasOneSpelling[T string | []byte](path T) bool {
	if len(path) > 0 && path[0] == '/' {
		return false
	}
	for i := range len(path) {
		if !neverEscaped[path[i]] {
			scheme, rest, isURI := strings.Cut(string(path), "://")
			return isURI && scheme != "file" && !strings.ContainsFunc(rest, mayBeEscaped)
		}
	}
	return true
}

func mayBeEscaped(r rune) bool { return int(r) >= len(neverEscaped) || !neverEscaped[r] }

// neverEscaped marks the bytes that all writers leave as they are. Comparisons would be mispredicted in each UUID.
var neverEscaped = func() (marks [256]bool) {
	for _, c := range "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.=/" {
		marks[c] = true
	}
	return marks
}()

// ownKey marks the commitInfo of a commit that this library has written under another engine's name.
const ownKey = "deltaskip.committer"

// MarkOwn makes [IsExact] true for the commitInfo of a commit that this library writes.
func MarkOwn(info *action.CommitInfo) {
	if !IsExact(info) {
		info.SetBool(ownKey, true)
	}
}

// IsExact reports whether a commit's writer is known to keep a file in its checkpoints after a stray remove. Its
// removes then leave no doubt. delta-rs respells paths in removes, but since 1.0 it keeps the file. info may be nil.
func IsExact(info *action.CommitInfo) bool {
	if info == nil {
		return false
	}
	engine := info.EngineInfo()
	if operation.FollowsSpark(engine) || info.Get(ownKey) != nil {
		return true
	}
	client := info.Get("clientVersion")
	isDeltaRS := strings.HasPrefix(engine, "delta-rs:") || bytes.HasPrefix(client, []byte(`"delta-rs.`))
	return isDeltaRS && !ledger.Respells(info)
}

// IsTrusted reports whether a checkpoint by a commit's writer is taken to drop no file. A commit without removes has no
// mark of [MarkOwn]. But each commit of this library has a txnId, and Trino's have none. info may be nil.
func IsTrusted(info *action.CommitInfo) bool {
	return IsExact(info) || info != nil && info.TxnID() != ""
}
