package catalog

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync"

	"github.com/deltaskip/deltaskip/deltalog"
)

// metricsEndpoint is how a server's configuration says that it takes metrics.
const metricsEndpoint = "POST /v1/catalogs/{catalog}/schemas/{schema}/tables/{table}/metrics"

// maxWaitingMetrics limits the commits whose metrics wait for a slow catalog. Those of further commits are dropped.
const maxWaitingMetrics = 32

// A commitReport says what a commit has changed. The catalog plans maintenance by it. The optional histogram of file
// sizes is left out, because it describes the whole table, which a store doesn't know.
type commitReport struct {
	FilesAdded   int64  `json:"num-files-added"`
	BytesAdded   int64  `json:"num-bytes-added"`
	FilesRemoved int64  `json:"num-files-removed"`
	BytesRemoved int64  `json:"num-bytes-removed"`
	RowsInserted *int64 `json:"num-rows-inserted,omitempty"`
	RowsRemoved  *int64 `json:"num-rows-removed,omitempty"`
	RowsUpdated  *int64 `json:"num-rows-updated,omitempty"`
}

// reportOf takes the numbers of rows from the commit's operationMetrics, whose names depend on the operation.
func reportOf(c *deltalog.Commit) (r commitReport, err error) {
	for add, err := range c.Adds() {
		if err != nil {
			return r, err
		}
		r.FilesAdded, r.BytesAdded = r.FilesAdded+1, r.BytesAdded+add.Size
	}
	for _, remove := range c.Removes {
		r.FilesRemoved++
		if remove.Size != nil {
			r.BytesRemoved += *remove.Size
		}
	}
	metrics := c.Info.OperationMetrics()
	first := func(names ...string) *int64 {
		for _, name := range names {
			if n, err := strconv.ParseInt(metrics[name], 10, 64); err == nil {
				return &n
			}
		}
		return nil
	}
	r.RowsInserted = first("numTargetRowsInserted", "numOutputRows")
	r.RowsRemoved = first("numTargetRowsDeleted", "numDeletedRows")
	r.RowsUpdated = first("numTargetRowsUpdated", "numUpdatedRows")
	return r, nil
}

// A metricsQueue has the accepted commits whose metrics are not sent yet.
type metricsQueue struct {
	mu      sync.Mutex
	waiting []*deltalog.Commit
	busy    bool // a goroutine sends them
	refused bool // the catalog doesn't take metrics from this client
}

// reportMetrics sends the metrics of an accepted commit in the background. Call it only from work that
// Close waits for.
func (s *Store) reportMetrics(c *deltalog.Commit) {
	q := &s.metrics
	q.mu.Lock()
	defer q.mu.Unlock()
	if s.o.SkipMetrics || !s.client.takesMetrics.Load() || q.refused || len(q.waiting) == maxWaitingMetrics {
		return
	}
	q.waiting = append(q.waiting, c)
	if !q.busy {
		q.busy = true
		s.publisher.running.Go(s.sendMetrics)
	}
}

// sendMetrics empties the queue. Each report is sent once, because the catalog would count a repeated one twice. After
// a failure it drops the others, so that Close doesn't wait for them.
func (s *Store) sendMetrics() {
	for c := s.metrics.next(nil); c != nil; {
		err := s.sendReport(s.publisher.ctx, c)
		if err != nil {
			s.reportError(fmt.Errorf("catalog: sending the metrics of version %d of %s: %w", c.Version, s.name, err))
		}
		c = s.metrics.next(err)
	}
}

// next returns the next commit, or nil if the goroutine has to end. failure is the error for the commit before.
func (q *metricsQueue) next(failure error) *deltalog.Commit {
	q.mu.Lock()
	defer q.mu.Unlock()
	if failure != nil || len(q.waiting) == 0 {
		q.waiting = nil
		q.busy = false
		q.refused = failure != nil && !passing(failure)
		return nil
	}
	c := q.waiting[0]
	q.waiting[0], q.waiting = nil, q.waiting[1:]
	return c
}

func (s *Store) sendReport(ctx context.Context, c *deltalog.Commit) error {
	report, err := reportOf(c)
	if err != nil {
		return err
	}
	body := map[string]any{"table-id": s.uuid, "report": map[string]any{"commit-report": report}}
	return s.client.send(ctx, http.MethodPost, s.name.path()+"/metrics", body, nil)
}
