package workload

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/deltaskip/deltaskip/action"
)

// WriteLog writes the workload's log to the folder dir. Version 0 creates the table. Each later commit adds perCommit
// files; 0 means all files in one commit. progress, if not nil, is called after each commit with the number of files
// written so far. WriteLog returns the log's last version. If the folder already has a log, WriteLog changes nothing
// and returns an error.
func (w Workload) WriteLog(dir string, perCommit int, progress func(adds int)) (version int64, err error) {
	w, err = w.defaults()
	if err != nil {
		return 0, err
	}
	if perCommit == 0 {
		perCommit = w.Adds
	}
	if perCommit < 0 {
		return 0, fmt.Errorf("%d adds in a commit: give a positive number, or 0 for all", perCommit)
	}
	files, err := w.Files()
	if err != nil {
		return 0, err
	}
	metadata, err := w.Metadata()
	if err != nil {
		return 0, err
	}
	log := filepath.Join(dir, "_delta_log")
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return 0, err
	}
	if err := os.Mkdir(log, 0o777); err != nil {
		return 0, fmt.Errorf("a synthetic log needs a directory without one: %w", err)
	}
	c := &commits{log: log}
	defer func() {
		err = cmp.Or(err, c.close())
	}()
	if err := c.begin(0, "CREATE TABLE"); err != nil {
		return 0, err
	}
	c.append(w.Protocol())
	c.append(metadata)
	written := 0
	for add := range files {
		if written%perCommit == 0 {
			version++
			if err := c.begin(version, "WRITE"); err != nil {
				return 0, err
			}
		}
		c.append(add)
		written++
		if progress != nil && (written%perCommit == 0 || written == w.Adds) {
			progress(written)
		}
	}
	return version, nil
}

// commits writes one commit file after the other. close returns the first error.
type commits struct {
	log  string
	file *os.File
	buf  *bufio.Writer
	line []byte
}

func (c *commits) begin(version int64, operation string) error {
	if err := c.close(); err != nil {
		return err
	}
	f, err := os.Create(filepath.Join(c.log, fmt.Sprintf("%020d.json", version)))
	if err != nil {
		return err
	}
	c.file, c.buf = f, bufio.NewWriterSize(f, 1<<20)
	info := &action.CommitInfo{}
	info.SetInt("timestamp", Epoch.Add(time.Duration(version)*time.Second).UnixMilli())
	info.SetString("operation", operation)
	info.SetInt("readVersion", max(0, version-1))
	info.SetString("isolationLevel", "Serializable")
	info.SetBool("isBlindAppend", true)
	info.SetString("engineInfo", "deltaskip-bench")
	c.append(info)
	return nil
}

func (c *commits) append(a action.Action) {
	c.line = append(action.Append(c.line[:0], a), '\n')
	_, _ = c.buf.Write(c.line) // Flush returns the error
}

func (c *commits) close() error {
	if c.file == nil {
		return nil
	}
	flushed, closed := c.buf.Flush(), c.file.Close()
	c.file = nil
	if flushed != nil {
		return flushed
	}
	return closed
}
