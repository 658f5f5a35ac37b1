package cloud

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

// An hdfsBackend stores the files of a table in Hadoop's file system. HDFS can't write a file atomically, but it can rename
// one so that the rename fails if the target exists. So each file is written under a temporary name first:
//
//	CREATE .NAME.RANDOM.tmp ──► RENAME to NAME, which the name node decides ──► exists: DELETE the temporary file
//
// Nothing else knows the temporary name, so a rename whose response was lost can be repeated: if the temporary file is gone,
// the first one succeeded.
type hdfsBackend struct{ *webHDFS }

// A fileStatus describes a file or folder.
type fileStatus struct {
	PathSuffix       string `json:"pathSuffix"` // the name in its folder; empty if the path itself is described
	Type             string `json:"type"`       // FILE, DIRECTORY or SYMLINK
	Length           int64  `json:"length"`
	ModificationTime int64  `json:"modificationTime"` // milliseconds
	FileID           int64  `json:"fileId"`
}

// entry describes a file. Its ETag is the file id and the time of change. A cluster never uses an id again, but another cluster
// that is set up at the same address does.
func (s fileStatus) entry(key string) logstore.Entry {
	return logstore.Entry{Name: key, Size: s.Length, ModTime: time.UnixMilli(s.ModificationTime), ETag: fmt.Sprintf("%d-%d", s.FileID, s.ModificationTime)}
}

func (b *hdfsBackend) list(ctx context.Context, prefix, delimiter, startAfter string, yield func(logstore.Entry) bool) error {
	after := ""
	if strings.HasPrefix(startAfter, prefix) && delimiter != "" {
		after = startAfter[len(prefix):]
	}
	_, err := b.listFolder(ctx, prefix, delimiter == "", after, yield)
	if delimiter == "" {
		err = final(err) // folder by folder is not the order of the names, so a listing can't resume after a name
	}
	return err
}

// listFolder yields the files of a folder and, if deep is set, those in its subfolders. It returns false if yield did.
func (b *hdfsBackend) listFolder(ctx context.Context, prefix string, deep bool, after string, yield func(logstore.Entry) bool) (bool, error) {
	for {
		var page struct {
			DirectoryListing struct {
				PartialListing struct {
					FileStatuses struct{ FileStatus []fileStatus }
				} `json:"partialListing"`
				RemainingEntries int64 `json:"remainingEntries"`
			}
		}
		params := url.Values{}
		if after != "" {
			params.Set("startAfter", after)
		}
		_, err := again(ctx, func() (struct{}, error) {
			return struct{}{}, b.call(ctx, http.MethodGet, "/"+prefix, "LISTSTATUS_BATCH", params, &page)
		})
		if errors.Is(err, logstore.ErrNotFound) {
			return true, nil // a missing folder counts as empty
		}
		if err != nil {
			return false, err
		}
		files := page.DirectoryListing.PartialListing.FileStatuses.FileStatus
		for _, f := range files {
			if f.PathSuffix <= after || strings.Contains(f.PathSuffix, "/") {
				return false, fmt.Errorf("the name node lists %q after %q", f.PathSuffix, after)
			}
			after = f.PathSuffix
			more := true
			switch {
			case f.Type == "FILE":
				more = yield(f.entry(prefix + f.PathSuffix))
			case f.Type == "DIRECTORY" && deep:
				more, err = b.listFolder(ctx, prefix+f.PathSuffix+"/", true, "", yield)
			}
			if !more {
				return false, err
			}
		}
		if page.DirectoryListing.RemainingEntries == 0 || len(files) == 0 {
			return true, nil
		}
	}
}

func (b *hdfsBackend) status(ctx context.Context, key string) (fileStatus, error) {
	var answer struct{ FileStatus fileStatus }
	err := b.call(ctx, http.MethodGet, "/"+key, "GETFILESTATUS", nil, &answer)
	if err == nil && answer.FileStatus.Type != "FILE" {
		err = fmt.Errorf("%w: %s is a folder", logstore.ErrNotFound, key)
	}
	return answer.FileStatus, err
}

func (b *hdfsBackend) stat(ctx context.Context, key string) (logstore.Entry, error) {
	s, err := b.status(ctx, key)
	return s.entry(key), err
}

// tail only describes the file, because WebHDFS can't count a range from the end.
func (b *hdfsBackend) tail(ctx context.Context, key string, _ int64) ([]byte, logstore.Entry, error) {
	e, err := b.stat(ctx, key)
	return nil, e, err
}

// read opens a file by its id, so that it never returns parts of two files when the name is given to another one.
func (b *hdfsBackend) read(ctx context.Context, key string, offset, n int64, etag string) (io.ReadCloser, logstore.Entry, error) {
	params := url.Values{"offset": {strconv.FormatInt(offset, 10)}}
	if n >= 0 {
		params.Set("length", strconv.FormatInt(n, 10))
	}
	for tries := 1; ; tries++ {
		e := logstore.Entry{Name: key, ETag: etag}
		if etag == "" {
			var err error
			if e, err = b.stat(ctx, key); err != nil {
				return nil, e, err
			}
		}
		id, _, _ := strings.Cut(e.ETag, "-")
		r, err := b.transfer(ctx, http.MethodGet, "/.reserved/.inodes/"+id, "OPEN", params, nil)
		if err == nil {
			return r.Body, e, nil
		}
		if etag != "" || !errors.Is(err, logstore.ErrNotFound) || tries == 5 {
			return nil, e, err
		}
		// The file was replaced in between.
	}
}

func (*hdfsBackend) readsEarly() bool { return true }

func (b *hdfsBackend) put(ctx context.Context, key string, data []byte, ifAbsent bool) error {
	temp, err := again(ctx, func() (string, error) {
		temp := temporaryName(key) // another one for each try, because an earlier one may still be written to
		err := b.create(ctx, temp, bytes.NewReader(data))
		if e := exception(err); e == "FileAlreadyExistsException" || e == "AlreadyBeingCreatedException" {
			err = fmt.Errorf("%w: %w", errLater, err) // a proxy has sent the request twice
		}
		return temp, err
	})
	if err != nil {
		return notWritten(err)
	}
	return b.publish(ctx, temp, key, int64(len(data)), ifAbsent)
}

// temporaryName returns a name that readers of the log ignore, and that the cleanup of the log recognizes.
func temporaryName(key string) string {
	dir, base := path.Split(key)
	return fmt.Sprintf("%s.%s.%016x.tmp", dir, base, rand.Uint64())
}

func (b *hdfsBackend) create(ctx context.Context, temp string, data io.Reader) error {
	r, err := b.transfer(ctx, http.MethodPut, "/"+temp, "CREATE", url.Values{"overwrite": {"false"}}, data)
	if err != nil {
		b.drop(ctx, temp)
		return err
	}
	return r.Body.Close()
}

// drop deletes a temporary file, and reports whether it existed. It does so even if ctx has ended.
func (b *hdfsBackend) drop(ctx context.Context, temp string) (existed bool, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), firstPatience)
	defer cancel()
	var answer struct{ Boolean bool }
	err = b.call(ctx, http.MethodDelete, "/"+temp, "DELETE", nil, &answer)
	return answer.Boolean, err
}

// errIgnoresOptions reports a server that renames without the options, as HttpFS does.
var errIgnoresOptions = errors.New("the server can't rename on condition, as HttpFS can't: use the address of the name node")

// publish gives a temporary file its name.
func (b *hdfsBackend) publish(ctx context.Context, temp, key string, size int64, ifAbsent bool) error {
	file, err := again(ctx, func() (fileStatus, error) { return b.status(ctx, temp) })
	if err == nil && file.Length != size {
		err = fmt.Errorf("%d of %d bytes were written", file.Length, size)
	}
	if err != nil {
		b.drop(ctx, temp)
		return notWritten(err)
	}
	option := "OVERWRITE"
	if ifAbsent {
		option = "NONE"
	}
	_, err = again(ctx, func() (struct{}, error) {
		return struct{}{}, b.rename(ctx, temp, key, option)
	})
	if err == nil {
		return nil
	}
	// An earlier try may have succeeded, although its response was lost.
	ctx = context.WithoutCancel(ctx)
	now, statErr := b.status(ctx, key)
	if statErr == nil && now.FileID == file.FileID {
		return nil
	}
	existed, dropErr := b.drop(ctx, temp) // if the temporary file still existed, no rename has succeeded, nor can a delayed one
	switch {
	case dropErr != nil || !existed:
		return fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, err)
	case ifAbsent && (statErr == nil || errors.Is(statErr, errLater) && exception(err) == "FileAlreadyExistsException"):
		return fmt.Errorf("%w: %w", logstore.ErrExists, err)
	}
	return notWritten(err)
}

// notWritten converts the error of a write of which at most the temporary file was written.
func notWritten(err error) error {
	if errors.Is(err, errLater) {
		return fmt.Errorf("%w: %w", logstore.ErrNotWritten, err)
	}
	return err
}

func (b *hdfsBackend) rename(ctx context.Context, from, to, option string) error {
	r, err := b.ask(ctx, http.MethodPut, "/"+from, "RENAME", url.Values{"destination": {"/" + to}, "renameoptions": {option}})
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

func (b *hdfsBackend) delete(ctx context.Context, key string) error {
	var answer struct{ Boolean bool }
	err := b.call(ctx, http.MethodDelete, "/"+key, "DELETE", nil, &answer)
	if err == nil && !answer.Boolean {
		err = logstore.ErrNotFound
	}
	return err
}

// hdfsParts streams a temporary file to a data node.
type hdfsParts struct {
	*hdfsBackend
	temp, key string
	size      int64
	data      *io.PipeWriter
	created   chan error
}

func (b *hdfsBackend) begin(ctx context.Context, key string) (parts, error) {
	r, w := io.Pipe()
	p := &hdfsParts{hdfsBackend: b, temp: temporaryName(key), key: key, data: w, created: make(chan error, 1)}
	go func() {
		err := b.create(ctx, p.temp, r)
		r.CloseWithError(cmp.Or(err, io.ErrClosedPipe))
		p.created <- err
	}()
	return p, nil
}

func (p *hdfsParts) send(_ context.Context, data []byte) error {
	n, err := p.data.Write(data)
	p.size += int64(n)
	return err
}

func (p *hdfsParts) finish(ctx context.Context, ifAbsent bool) error {
	p.data.Close()
	err := <-p.created
	p.created <- err // for abort
	if err != nil {
		return notWritten(err)
	}
	return p.publish(ctx, p.temp, p.key, p.size, ifAbsent)
}

func (p *hdfsParts) abort() {
	p.data.CloseWithError(context.Canceled)
	<-p.created
	_, _ = p.drop(context.Background(), p.temp)
}
