package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

// A child is a process that makes the calls of one caller. It prints a line when it has started, and answers each line
// of its input with another. The job's process keeps the time, so all programs are measured alike.
type child struct {
	*harness.Session
	kill  func()
	calls int
}

const script = "loads/peers.py"

// startChildren starts a child for each caller. The time to start them isn't measured.
func (j job) startChildren(_ context.Context, l load, s shape) (_ *client, err error) {
	var children []*child
	killAll := func() {
		for _, c := range children {
			c.kill()
		}
	}
	defer func() {
		if err != nil {
			killAll()
		}
	}()
	for caller := range l.callers {
		session, err := j.startChild(l, s, caller)
		if err != nil {
			return nil, err
		}
		children = append(children, &child{Session: session, kill: sync.OnceFunc(session.Kill)})
	}
	for _, c := range children {
		if err := c.Receive(nil); err != nil {
			return nil, err
		}
	}
	call := func(ctx context.Context, caller int, from chooser) error {
		c := children[caller]
		defer context.AfterFunc(ctx, c.kill)() // a MERGE may take minutes
		if j.Program == ours {
			return c.Ask("call", nil)
		}
		return c.write(j.Folder, s, from)
	}
	peakKiB := func() (sum int64) {
		for _, c := range children {
			for _, pid := range harness.Family(c.PID()) {
				sum += harness.PeakKiB(pid)
			}
		}
		return sum
	}
	unknown := new(harness.Meter).Traffic
	return &client{call: call, began: time.Now(), traffic: unknown, peakKiB: peakKiB, close: killAll}, nil
}

func (j job) startChild(l load, s shape, caller int) (*harness.Session, error) {
	if l.oneFar && caller == 0 {
		j.URL = j.FarURL
	}
	if j.Program == ours {
		j.Caller = &caller
		return j.start()
	}
	action := "merge"
	if l.appends {
		action = "append"
	} else if l.processes {
		action = "compete"
	}
	cmd := exec.Command(j.Python, append([]string{script, j.Program, action, j.URL}, s.keyNames()...)...)
	cmd.Stderr = os.Stderr
	return harness.Start(cmd)
}

// serve is a child with deltaskip. It draws the accounts of its caller itself.
func (j job) serve(ctx context.Context) error {
	l, s, err := j.find()
	if err != nil {
		return err
	}
	program, err := j.startOurs(ctx, l, s)
	if err != nil {
		return err
	}
	defer program.close()
	fmt.Println("started")
	c := newChooser(l, s, j.Rows, *j.Caller)
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		if err := program.call(ctx, 0, c); err != nil {
			return err
		}
		fmt.Println("done")
	}
	return lines.Err()
}

// write makes a call of delta-rs or Spark, which get the rows as a Parquet file in a folder.
func (c *child) write(dir string, s shape, from chooser) error {
	accounts := from.next()
	c.calls++
	source := filepath.Join(dir, fmt.Sprintf("rows-%d-%d.parquet", c.PID(), c.calls))
	if err := writeParquet(source, batchOf(s.columns(), accounts, from.Rand)); err != nil {
		return err
	}
	var replaced int64
	if err := c.Ask(source, &replaced); err != nil || from.fresh {
		return err
	}
	return checkReplaced(replaced, accounts)
}

// writeParquet writes a batch to a file, and releases it.
func writeParquet(name string, batch arrow.RecordBatch) error {
	defer batch.Release()
	out, err := os.Create(name)
	if err != nil {
		return err
	}
	w, err := pqarrow.NewFileWriter(batch.Schema(), out, nil, pqarrow.DefaultWriterProps())
	if err != nil {
		return errors.Join(err, out.Close())
	}
	return errors.Join(w.Write(batch), w.Close())
}
