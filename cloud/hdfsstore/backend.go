package hdfsstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A backend stores the files of a table in Hadoop's file system. HDFS can't write a file atomically, but it can rename
// one so that the rename fails if the target exists. So each file is written under a temporary name first:
//
//	CREATE .NAME.RANDOM.tmp ──► RENAME to NAME, which the name node decides ──► exists: DELETE the temporary file
//
// Nothing else knows the temporary name, so a rename whose response was lost can be repeated: if the temporary file is
// gone, the first one succeeded.
type backend struct{ *webHDFS }

// A fileStatus describes a file or folder.
type fileStatus struct {
	PathSuffix       string `json:"pathSuffix"` // the name in its folder; empty if the path itself is described
	Type             string `json:"type"`       // FILE, DIRECTORY or SYMLINK
	Length           int64  `json:"length"`
	ModificationTime int64  `json:"modificationTime"` // milliseconds
	FileID           int64  `json:"fileId"`
	Encrypted        bool   `json:"encBit"`
}

// entry describes a file. Its ETag is the file id and the time of change. A cluster never uses an id again, but another
// cluster that is set up at the same address does.
func (s fileStatus) entry(key string) logstore.Entry {
	return logstore.Entry{
		Name: key, Size: s.Length, ModTime: time.UnixMilli(s.ModificationTime),
		ETag: fmt.Sprintf("%d-%d", s.FileID, s.ModificationTime),
	}
}

// Traits says that listings have no order, because HDFS compares bytes as signed numbers: "ü" comes before "u".
func (*backend) Traits() objects.Traits {
	return objects.Traits{Unordered: true, ReadsEarly: true, Streams: true}
}

func (b *backend) List(ctx context.Context, q objects.Query) (page objects.Page, err error) {
	after := q.Token
	// Starting after a name omits the later names that HDFS sorts before it. They have bytes beyond ASCII, so they are
	// never files of the log. Other folders are listed as a whole.
	if base, ok := strings.CutPrefix(q.StartAfter, q.Prefix); ok && after == "" && path.Base(q.Prefix) == deltalog.Dir {
		if !strings.ContainsFunc(base, func(r rune) bool { return r > unicode.MaxASCII }) {
			after = base
		}
	}
	params := url.Values{}
	if after != "" {
		params.Set("startafter", after) // as Hadoop's own client does: Hadoop 3.5 ignores the documented startAfter
	}
	var answer struct {
		DirectoryListing struct {
			PartialListing struct {
				FileStatuses struct{ FileStatus []fileStatus }
			} `json:"partialListing"`
			RemainingEntries int64 `json:"remainingEntries"`
		}
	}
	err = b.call(ctx, http.MethodGet, "/"+q.Prefix, "LISTSTATUS_BATCH", params, &answer)
	if errors.Is(err, logstore.ErrNotFound) {
		return page, nil // a missing folder counts as empty
	}
	if err != nil {
		return page, err
	}
	for _, f := range answer.DirectoryListing.PartialListing.FileStatuses.FileStatus {
		if compareSigned(f.PathSuffix, after) <= 0 || strings.Contains(f.PathSuffix, "/") {
			return page, fmt.Errorf("the name node lists %q after %q", f.PathSuffix, after)
		}
		after = f.PathSuffix
		switch {
		case f.Type == "FILE":
			page.Files = append(page.Files, f.entry(q.Prefix+f.PathSuffix))
		case f.Type == "DIRECTORY" && q.Deep:
			page.Folders = append(page.Folders, q.Prefix+f.PathSuffix+"/")
		}
		if answer.DirectoryListing.RemainingEntries > 0 {
			page.Next = after
		}
	}
	return page, nil
}

// compareSigned compares names as the name node does.
func compareSigned(a, b string) int {
	return slices.CompareFunc([]byte(a), []byte(b), func(x, y byte) int { return cmp.Compare(int8(x), int8(y)) })
}

func (b *backend) status(ctx context.Context, key string) (fileStatus, error) {
	var answer struct{ FileStatus fileStatus }
	err := b.call(ctx, http.MethodGet, "/"+key, "GETFILESTATUS", nil, &answer)
	if err == nil && answer.FileStatus.Type != "FILE" {
		err = fmt.Errorf("%w: %s is a directory", logstore.ErrNotFound, key)
	}
	return answer.FileStatus, err
}

// insistOnStatus is like status, but repeats the request.
func (b *backend) insistOnStatus(ctx context.Context, key string) (s fileStatus, err error) {
	err = again(ctx, func() error {
		s, err = b.status(ctx, key)
		return err
	})
	return s, err
}

func (b *backend) Stat(ctx context.Context, key string) (logstore.Entry, error) {
	s, err := b.status(ctx, key)
	return s.entry(key), err
}

// Tail only describes the file, because WebHDFS can't count a range from the end.
func (b *backend) Tail(ctx context.Context, key string, _ int64) ([]byte, logstore.Entry, error) {
	e, err := b.Stat(ctx, key)
	return nil, e, err
}

// Read opens a file by its id, so that it never returns parts of two files when the name is given to another one.
func (b *backend) Read(
	ctx context.Context, key string, offset, n int64, etag string,
) (io.ReadCloser, logstore.Entry, error) {
	params := url.Values{"offset": {strconv.FormatInt(offset, 10)}}
	if n >= 0 {
		params.Set("length", strconv.FormatInt(n, 10))
	}
	for tries := 1; ; tries++ {
		e := logstore.Entry{Name: key, ETag: etag}
		if etag == "" {
			var err error
			if e, err = b.Stat(ctx, key); err != nil {
				return nil, e, err
			}
		}
		id, _, _ := strings.Cut(e.ETag, "-")
		r, err := b.transfer(ctx, http.MethodGet, "/.reserved/.inodes/"+id, "OPEN", params, nil)
		if err == nil {
			return r.Body, e, nil
		}
		if etag != "" || !errors.Is(err, logstore.ErrNotFound) || tries == 5 {
			return nil, e, withLostBlock(key, err)
		}
		// The file was replaced in between.
	}
}

// withLostBlock lets the error of a read match [logstore.ErrDenied] if a data file has a block without a live replica.
// The name node reports that only after it has given up on the data nodes, which takes ten minutes by default. While it
// waits for them after a start, it reports its safe mode instead. So a person usually has to act.
//
// The read is still repeated. Files of the log are left out, so that a commit keeps waiting for them.
func withLostBlock(key string, err error) error {
	remote, ok := errors.AsType[*remoteError](err)
	lost := ok && remote.Exception == "IOException" && strings.Contains(remote.Message, noLiveReplica)
	if !lost || strings.Contains("/"+key, "/"+deltalog.Dir+"/") {
		return err
	}
	return fmt.Errorf("%w: a block is missing: start its data nodes, or run hdfs fsck: %w", logstore.ErrDenied, err)
}

// noLiveReplica is the name node's message for such a block. The exception has no class of its own.
const noLiveReplica = "No active nodes contain this block"

func (b *backend) Put(ctx context.Context, key string, data []byte, c objects.Condition) (string, error) {
	return "", b.write(ctx, key, io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), c)
}

// write writes a temporary file, and gives it its name.
func (b *backend) write(ctx context.Context, key string, data *io.SectionReader, c objects.Condition) error {
	var temp string
	err := again(ctx, func() error {
		temp = objects.TemporaryName(key) // another one for each try, because an earlier one may still be written to
		return b.create(ctx, temp, io.NewSectionReader(data, 0, data.Size()))
	})
	if err != nil {
		return objects.NotWritten(err)
	}
	return b.publish(ctx, temp, key, data.Size(), c)
}

// again repeats a request that is safe to repeat.
func again(ctx context.Context, request func() error) error {
	return objects.Reads.While(ctx, objects.ErrLater, request)
}

func (b *backend) create(ctx context.Context, temp string, data io.Reader) error {
	r, err := b.transfer(ctx, http.MethodPut, "/"+temp, "CREATE", url.Values{"overwrite": {"false"}}, data)
	if err != nil {
		b.drop(ctx, temp)
		if e := exception(err); e == "FileAlreadyExistsException" || e == "AlreadyBeingCreatedException" {
			return fmt.Errorf("%w: %w", objects.ErrLater, err) // a proxy has sent the request twice
		}
		return err
	}
	return r.Body.Close()
}

// drop deletes a temporary file, and reports whether it existed. It does so even if ctx has ended.
func (b *backend) drop(ctx context.Context, temp string) (existed bool, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), objects.CleanupPatience)
	defer cancel()
	var answer struct{ Boolean bool }
	err = again(ctx, func() error { return b.call(ctx, http.MethodDelete, "/"+temp, "DELETE", nil, &answer) })
	return answer.Boolean, err
}

// errIgnoresOptions reports a server that renames without the options, as HttpFS does.
var errIgnoresOptions = errors.New(
	"the server can't rename on condition, as HttpFS can't: use the address of the name node")

// publish gives a temporary file its name.
func (b *backend) publish(ctx context.Context, temp, key string, size int64, c objects.Condition) error {
	file, err := b.insistOnStatus(ctx, temp)
	if err == nil && file.Length != size {
		err = fmt.Errorf("%d of %d bytes were written", file.Length, size)
	}
	if err != nil {
		b.drop(ctx, temp)
		return objects.NotWritten(err)
	}
	option := "OVERWRITE"
	if c == objects.IfAbsent {
		option = "NONE"
	}
	err = again(ctx, func() error { return b.rename(ctx, temp, key, option) })
	if err == nil {
		return nil
	}
	// An earlier try may have succeeded, although its response was lost.
	ctx = context.WithoutCancel(ctx)
	now, statErr := b.insistOnStatus(ctx, key)
	if statErr == nil && now.FileID == file.FileID {
		return nil
	}
	// If the temporary file still existed, no rename has succeeded, nor can a delayed one.
	existed, dropErr := b.drop(ctx, temp)
	taken := exception(err) == "FileAlreadyExistsException"
	switch {
	case dropErr != nil || !existed:
		return fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, err)
	case c == objects.IfAbsent && (statErr == nil || errors.Is(statErr, objects.ErrLater) && taken):
		return fmt.Errorf("%w: %w", logstore.ErrExists, err)
	}
	return objects.NotWritten(err)
}

func (b *backend) rename(ctx context.Context, from, to, option string) error {
	params := url.Values{"destination": {"/" + to}, "renameoptions": {option}}
	r, err := b.ask(ctx, http.MethodPut, "/"+from, "RENAME", params)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(r.Body, 100))
	if err == nil && len(answer) > 0 {
		return errIgnoresOptions // it answers true or false
	}
	return nil
}

func (b *backend) Delete(ctx context.Context, key string) error {
	var answer struct{ Boolean bool }
	err := b.call(ctx, http.MethodDelete, "/"+key, "DELETE", nil, &answer)
	if err == nil && !answer.Boolean {
		err = logstore.ErrNotFound
	}
	return err
}

func (b *backend) Encryption(ctx context.Context, key string) (string, error) {
	s, err := b.status(ctx, key)
	if s.Encrypted {
		return "the key of an encryption zone", err
	}
	return "none", err
}
