package lookup

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// groupRows limits the rows of a group, which wait in memory for their callers.
	groupRows = 16 * groupKeys
	// filesAtOnce limits the files that a group searches and reads at once.
	filesAtOnce = 64
)

var errTooMany = errors.New("the keys have too many rows")

// A group is calls that are answered by one search.
type group struct {
	calls   []*Call
	callers atomic.Int64       // that still wait
	cancel  context.CancelFunc // is called when all of them have left
	done    chan struct{}
	err     error

	search      *keys.Search
	askers      [][]*Call // by the number of a key; each call once
	rows, bytes atomic.Int64
	mu          sync.Mutex // protects what the calls have found
}

// run searches the files for the keys of all calls, and gives each call its rows.
func (g *group) run(ctx context.Context) error {
	g.joinKeys()
	files, err := g.calls[0].Files(ctx, g.search.Predicate)
	if err != nil {
		return err
	}
	var descriptors *budget.Descriptors
	if logstore.IsLocal(g.calls[0].Search.Source.Table) {
		descriptors = budget.NewDescriptors()
	}
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(filesAtOnce)
	for _, f := range files {
		release, err := descriptors.Take(ctx)
		if err != nil {
			return cmp.Or(all.Wait(), err)
		}
		all.Go(func() error {
			defer release()
			return host.Guard(func() error { return g.lookIn(ctx, f.Add) })
		})
		// Goroutines that are ready go before the next file. With a local disk, hundreds of files would otherwise be
		// ready at once, and each step of a commit would wait behind them.
		if ctx.Err() == nil {
			runtime.Gosched()
		}
	}
	return all.Wait()
}

// joinKeys prepares the search for the keys of all calls.
func (g *group) joinKeys() {
	first := g.calls[0]
	set := keys.NewSet(first.KeyColumns, len(g.calls))
	for _, c := range g.calls {
		for _, key := range set.Add(c.Keys) {
			if key == keys.None {
				continue
			}
			if int(key) == len(g.askers) { // a new key gets the next number
				g.askers = append(g.askers, nil)
			}
			if others := g.askers[key]; len(others) == 0 || others[len(others)-1] != c {
				g.askers[key] = append(others, c)
			}
		}
	}
	g.search = keys.NewSearch(set, first.Search)
}

// lookIn gives the calls their rows of one file.
func (g *group) lookIn(ctx context.Context, add *action.Add) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	matches, fileRows, err := g.search.Live(ctx, add)
	if err != nil || len(matches) == 0 {
		return err
	}
	if g.rows.Add(int64(len(matches))) > groupRows {
		return errTooMany
	}
	batches, err := g.read(ctx, add, fileRows, matches)
	if err != nil {
		return err
	}
	g.handOut(batches)
	return nil
}

// handOut gives each row to the calls that have asked for its key.
//
// Arrow counts the NULLs of an array at the first use, and stores the number without a lock. So each call gets its own
// slice, and the nested arrays, which the slices share, are counted here.
func (g *group) handOut(batches []Placed) {
	g.mu.Lock()
	defer g.mu.Unlock()
	served := map[*Call]bool{}
	for _, batch := range batches {
		datacolumn.CountNulls(batch.Columns()...)
		for i, m := range batch.Matches {
			for _, c := range g.askers[m.Key] {
				row := batch.NewSlice(int64(i), int64(i+1))
				c.found.Rows = append(c.found.Rows, Placed{row, batch.Path, batch.FileRows, batch.Matches[i : i+1]})
				served[c] = true
			}
		}
	}
	for c := range served {
		c.found.Files++
	}
}
