package main

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"math/bits"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/vectorized"
)

// This file has the table "deltars", which delta-rs writes, and the step that parses its statistics in memory.

// textsFile has the statistics of the table, one text on each line.
const textsFile = "deltars.texts"

// makeDeltaRS writes the table and its textsFile, unless they exist.
func (c *comparison) makeDeltaRS() error {
	table := filepath.Join(c.dir, "deltars")
	if _, err := os.Stat(table); err != nil {
		log.Print("making deltars")
		half := table + ".half"
		cmd := exec.Command(c.Python, "deltars_table.py", half, strconv.Itoa(c.sizes.DeltaRS))
		cmd.Stderr = os.Stderr
		if err := errors.Join(os.RemoveAll(half), cmd.Run()); err != nil {
			return fmt.Errorf("deltars_table.py, which needs setup.sh: %w", err)
		}
		if err := os.Rename(half, table); err != nil {
			return err
		}
	}
	return writeTexts(c.dir)
}

func writeTexts(dir string) error {
	name := filepath.Join(dir, textsFile)
	if _, err := os.Stat(name); err == nil {
		return nil
	}
	return (&engine{dir: dir}).snapshot("deltars", func(s *deltalog.Snapshot) error {
		var texts bytes.Buffer
		for add, err := range s.Adds(background) {
			if err != nil {
				return err
			}
			fmt.Fprintln(&texts, add.Stats)
		}
		return os.WriteFile(name, texts.Bytes(), 0o666)
	})
}

// texts parses statistics that are in memory, and counts the files that may match.
func (o *engine) texts(sql string) (task, error) {
	file, err := os.ReadFile(filepath.Join(o.dir, textsFile))
	if err != nil {
		return nil, err
	}
	var texts [][]byte
	for line := range bytes.Lines(file) {
		texts = append(texts, file[:len(line)-1]) // with spare capacity, as in a page of a checkpoint
		file = file[len(line):]
	}
	var p *vectorized.Program
	err = o.snapshot("deltars", func(s *deltalog.Snapshot) (err error) {
		p, err = o.program(s, sql)
		return err
	})
	return func() (total int64, _ error) {
		for some := range slices.Chunk(texts, colstats.MaxBatchLen) {
			n, err := countMatches(p, some)
			if err != nil {
				return 0, err
			}
			total += n
		}
		return total, nil
	}, err
}

func countMatches(p *vectorized.Program, texts [][]byte) (n int64, err error) {
	raw := &colstats.Raw{
		Len:           len(texts),
		Demands:       make([]colstats.RawDemand, len(p.Layout().Demands)),
		HasStruct:     make([]uint64, (len(texts)+63)/64),
		StatsText:     func(i int) ([]byte, error) { return texts[i], nil },
		StatsBuffered: func(int) bool { return true },
	}
	batch, err := colstats.NewBatch(p.Layout(), raw, colstats.Options{})
	if err != nil {
		return 0, err
	}
	defer batch.Release()
	result, err := p.Eval(batch, new(vectorized.Scratch))
	for _, word := range result.May {
		n += int64(bits.OnesCount64(word))
	}
	return n, err
}
