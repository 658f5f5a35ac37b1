package diagnose

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/spill"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/vectorized"
)

// sortedPaths has the lists of files in the JSON answers of one scan, in a fixed amount of memory. Call collect,
// and then write the lists: for each search in turn, its candidates before its verdicts.
//
// The lists share one sorter. A key is the number of a list, followed by a path. A value is a verdict.
type sortedPaths struct {
	verdicts bool // the answers have the verdicts of all files

	sorter spill.Sorter
	key    []byte
	cursor *spill.Cursor
}

// The lists of a search, in the order of its answer.
const (
	candidateList = iota
	verdictList
	listsOfSearch
)

func appendList(key []byte, search, list int) []byte {
	return binary.BigEndian.AppendUint32(key, uint32(search*listsOfSearch+list))
}

// collect runs a scan, and sorts the files of its searches.
func (s *sortedPaths) collect(ctx context.Context, snapshot *deltalog.Snapshot, scan *sharedScan) error {
	scan.everyFile = s.verdicts
	scan.visit = s.addBatch
	if err := scan.run(ctx, snapshot); err != nil {
		return err
	}
	s.cursor = s.sorter.Sort()
	return nil
}

func (s *sortedPaths) addBatch(search int, b pathsBatch, r vectorized.Result) error {
	rows := r.May
	if s.verdicts {
		rows = bitset.Range(0, len(b.paths))
	}
	return eachBit(rows, func(row int) error { return s.add(search, b.paths[row], r.Verdict(row)) })
}

// add notes the verdict of a search on a file.
func (s *sortedPaths) add(search int, path string, v vectorized.Verdict) error {
	addTo := func(list int) error {
		s.key = append(appendList(s.key[:0], search, list), path...)
		return s.sorter.Add(s.key, []byte{byte(v)})
	}
	if v != vectorized.None {
		if err := addTo(candidateList); err != nil {
			return err
		}
	}
	if s.verdicts {
		return addTo(verdictList)
	}
	return nil
}

func (s *sortedPaths) close() { s.sorter.Close() }

// each calls write with the files of a list. It skips earlier lists, such as those of a search that has failed.
func (s *sortedPaths) each(
	ctx context.Context, j *base.JSONWriter, search, list int, write func(path []byte, v vectorized.Verdict),
) {
	prefix := appendList(nil, search, list)
	eachRecord(ctx, j, s.cursor, func(key, value []byte) bool {
		order := bytes.Compare(key[:len(prefix)], prefix)
		if order == 0 {
			write(key[len(prefix):], vectorized.Verdict(value[0]))
		}
		return order <= 0
	})
}

// eachRecord passes records to take, until it leaves one or the output fails. An error of the cursor fails the output.
func eachRecord(ctx context.Context, j *base.JSONWriter, c *spill.Cursor, take func(key, value []byte) bool) {
	for c.Valid() && j.Err() == nil && ctx.Err() == nil && take(c.Key(), c.Value()) {
		c.Next()
	}
	j.Fail(cmp.Or(c.Err(), ctx.Err()))
}

// writeCandidates writes the member with the paths of the files that may match, as the log spells them.
func (s *sortedPaths) writeCandidates(ctx context.Context, j *base.JSONWriter, search int) {
	j.Key([]byte("candidates"))
	j.Array(func() {
		s.each(ctx, j, search, candidateList, func(path []byte, _ vectorized.Verdict) { j.Text(path) })
	})
}

// writeVerdicts writes the member with the verdict of each file by its path, unless there are no files.
func (s *sortedPaths) writeVerdicts(ctx context.Context, j *base.JSONWriter, search int, files int64) {
	if !s.verdicts || files == 0 {
		return
	}
	var path, verdict []byte // of the file before
	write := func() {
		j.Key(path)
		j.Text(verdict)
	}
	j.Key([]byte("verdicts"))
	j.Object(func() {
		s.each(ctx, j, search, verdictList, func(next []byte, v vectorized.Verdict) {
			// A faulty log may have a path twice. An object has each key once, so the last file counts.
			if verdict != nil && !bytes.Equal(next, path) {
				write()
			}
			path = append(path[:0], next...)
			verdict = append(verdict[:0], v.String()...)
		})
		write()
	})
}
