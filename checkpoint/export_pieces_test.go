package checkpoint

import "github.com/deltaskip/deltaskip/colstats"

// PieceRows returns the length of each piece into which a scan divides the checkpoint for some workers.
func (c *Checkpoint) PieceRows(layout *colstats.Layout, workers int) (rows []int64, _ error) {
	c.SetWorkers(workers)
	for p, err := range c.pieces(&Scan{Layout: layout, Report: new(Report), c: c}) {
		if err != nil {
			return nil, err
		}
		rows = append(rows, p.to-p.from)
	}
	return rows, nil
}

// SetWorkers changes Options.Workers.
func (c *Checkpoint) SetWorkers(n int) { c.o.Workers = n }

// AddsByFooters returns the number of adds for which an index makes room.
func (c *Checkpoint) AddsByFooters() int64 { return c.MostAdds() }
