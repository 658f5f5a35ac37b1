package datafile

// An open file takes a file descriptor, and buffers for each of its columns. So a writer has only a few open. The rows
// of other partitions wait in memory, and get their files when the memory is used up, or when the writer is closed.
const (
	maxOpenFiles = 64
	// These are estimates of the memory that is needed besides the values.
	openLeafBytes     = 32 << 10 // for a column of an open file
	waitingLeafBytes  = 512      // for a column of a batch that waits
	waitingGroupBytes = 256      // for the rows of a partition in such a batch
)

// waiting are the rows for which no file is open.
type waiting struct {
	partitions [][]waitingRows // in the order in which they appeared
	index      map[string]int  // by partition, see appendKey
	copies     []*records      // what the partitions refer to, unless it is the batch that is being written
	bytes      int64
}

// waitingRows are the rows of one batch and one partition.
type waitingRows struct {
	records *records
	group   *partitionRows
}

func (w *waiting) has(key string) bool {
	_, ok := w.index[key]
	return ok
}

func (w *waiting) add(r *records, g *partitionRows) {
	if !w.has(g.key) {
		if w.index == nil {
			w.index = map[string]int{}
		}
		w.index[g.key] = len(w.partitions)
		w.partitions = append(w.partitions, nil)
	}
	i := w.index[g.key]
	w.partitions[i] = append(w.partitions[i], waitingRows{r, g})
}

func (w *waiting) release() {
	for _, r := range w.copies {
		r.release()
	}
	*w = waiting{}
}

// hasRoom reports whether another file may be opened.
func (w *Writer) hasRoom() bool {
	return len(w.open) == 0 || len(w.open) < maxOpenFiles &&
		int64(len(w.open)+1)*int64(w.t.leaves)*openLeafBytes <= w.o.MemoryBytes/2
}

// wait keeps a copy of the rows of some groups. If the memory doesn't suffice for that, it writes all rows.
func (w *Writer) wait(r *records, groups []*partitionRows) error {
	count := 0
	for _, g := range groups {
		count += g.len()
	}
	overhead := int64(w.t.leaves)*waitingLeafBytes + int64(len(groups))*waitingGroupBytes
	if share := float64(count) / float64(r.len); w.held()+int64(share*float64(r.bytes()))+overhead > w.o.MemoryBytes {
		for _, g := range groups {
			w.waiting.add(r, g)
		}
		return w.flush()
	}
	rows := make([]int, 0, count)
	for _, g := range groups {
		from := len(rows)
		rows = append(rows, g.rows...)
		if g.rows == nil {
			rows = appendRange(rows, g.from, g.to)
		}
		*g = partitionRows{key: g.key, from: from, to: len(rows)}
	}
	copied, err := r.take(rows, w.o.Allocator)
	if err != nil {
		return err
	}
	w.waiting.copies = append(w.waiting.copies, copied)
	w.waiting.bytes += copied.bytes() + overhead
	for _, g := range groups {
		w.waiting.add(copied, g)
	}
	return w.shrink()
}

// flush finishes the open files, and writes the rows that wait to files of their own.
func (w *Writer) flush() error {
	defer w.waiting.release()
	for _, partition := range w.waiting.partitions {
		if !w.hasRoom() || w.held()-w.waiting.bytes > w.o.MemoryBytes/4 {
			if err := w.finishOpen(); err != nil {
				return err
			}
		}
		for _, rows := range partition {
			if err := w.append(rows.records, rows.group); err != nil {
				return err
			}
		}
	}
	return w.finishOpen()
}
