package change

import "context"

// A progress counts the files of an attempt that are done. It is safe for concurrent use.
type progress struct {
	Progress
	tell      func(Progress) // may be nil
	reporting chan struct{}  // no mutex, because the caller's function may make requests
}

// newProgress begins with the files that earlier attempts have done.
func (x *execution) newProgress(files []File) *progress {
	p := &progress{Progress{Attempt: x.result.Attempts, Files: len(files)}, x.o.Progress, make(chan struct{}, 1)}
	for _, f := range files {
		if e := x.edits[f.Key()]; e != nil && (!e.postponed || e.copies != nil) {
			p.count(e)
		}
	}
	return p
}

func (p *progress) count(e *fileEdit) {
	p.FilesDone++
	p.RowsDeleted += e.deletedRows
}

// report counts an edit unless it is nil, and tells the caller.
func (p *progress) report(ctx context.Context, e *fileEdit) {
	p.reporting <- struct{}{}
	defer func() { <-p.reporting }()
	if e != nil {
		p.count(e)
	}
	if p.tell != nil {
		callProgram(ctx, func() { p.tell(p.Progress) })
	}
}

// pairsPerReport take some tenths of a second to compare.
const pairsPerReport = 1 << 24

// compared counts pairs of rows that a MERGE has compared, and tells the caller from time to time.
func (p *progress) compared(ctx context.Context, pairs int) {
	p.reporting <- struct{}{}
	before := p.PairsCompared
	p.PairsCompared += int64(pairs)
	due := p.PairsCompared/pairsPerReport > before/pairsPerReport
	<-p.reporting
	if due {
		p.report(ctx, nil)
	}
}
