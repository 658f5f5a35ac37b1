package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/bench/peers/internal/minio"
)

// A query has several parameters. The first one is timed together with opening the table.
type query struct {
	name       string
	parameters []string
}

var queries = []query{
	{"lookup", []string{"1000003", "70", "2400001", "480001", "2999975", "1600002"}}, // l_orderkey of line 1
	{"q6", []string{"1994", "1993", "1995", "1996", "1997"}},                         // year
	{"all", []string{"", ""}},
}

const (
	queryScript = "lineitem/queries.py"
	queryAction = "query-" // begins the actions that run a query
)

// queried returns the table that delta-rs has written for the queries: a folder, or a name in MinIO.
func (c *comparison) queried(ctx context.Context) (string, error) {
	const name = "by-shipdate"
	folder := filepath.Join(c.data, name)
	_, err := harness.Exec[any](ctx, c.Python, queryScript, "write", c.data, folder)
	if err != nil || c.server == nil {
		return folder, err
	}
	return name, c.server.Upload(ctx, folder, name, func(string) bool { return true })
}

// compareQuery lets the programs take turns, each time in a new process.
func (c *comparison) compareQuery(ctx context.Context, q query) error {
	table, err := c.queried(ctx)
	if err != nil {
		return err
	}
	var all []*harness.Contestant
	enter := func(name string, argv ...string) {
		if c.Programs.MatchString(name) {
			all = append(all, &harness.Contestant{Name: name, Run: func(bool) (harness.Result, error) {
				return harness.Exec[harness.Result](ctx, slices.Concat(argv, q.parameters)...)
			}})
		}
	}
	location := table
	if c.far != "" {
		location = minio.URL(c.far, table)
	}
	enter("deltaskip", harness.Self, "-ours", queryAction+q.name, location)
	if q.name == "lookup" {
		enter("deltaskip Where", harness.Self, "-ours", queryAction+"where", location)
	}
	for _, name := range []string{"delta-rs", "Polars", "DuckDB"} {
		enter(name, c.Python, queryScript, name, q.name, c.far, table)
	}
	if err := (harness.Race{Rounds: c.Rounds}).Run(all); err != nil {
		return err
	}
	ours := all[0]
	for _, p := range all {
		fmt.Printf("%-7s %-16s first %7.1f ms %6.2f times ours    later %7.1f ms %6.2f times ours\n", q.name, p.Name,
			1000*p.Seconds(), p.Seconds()/ours.Seconds(), 1000*later(p), later(p)/later(ours))
	}
	return harness.Agree(all)
}

// later returns the median time of the queries after the first one of each process.
func later(c *harness.Contestant) float64 {
	var seconds []float64
	for _, r := range c.Results {
		seconds = append(seconds, r.Later...)
	}
	return harness.Median(seconds)
}

// runQuery opens a table, and runs a query with each parameter. Its answer has, for each, the number of rows and the
// sum of l_extendedprice in cents.
func runQuery(ctx context.Context, step, location string, parameters []string) error {
	if len(parameters) == 0 {
		return errors.New("the query needs a parameter")
	}
	began := time.Now()
	store, err := minio.Open(ctx, location)
	if err != nil {
		return err
	}
	defer store.Close()
	table, err := deltaskip.Open(ctx, store, deltaskip.Options{})
	if err != nil {
		return err
	}
	defer table.Close()
	var seconds []float64
	var answers []string
	for _, parameter := range parameters {
		n, _ := strconv.Atoi(parameter) // a scan of all rows has none
		var rows, cents int64
		for batch, err := range table.Scan(ctx, queryOf(step, n)) {
			if err != nil {
				return err
			}
			rows += batch.NumRows()
			prices := batch.Column(batch.Schema().FieldIndices("l_extendedprice")[0]).(*array.Decimal128)
			for _, price := range prices.Values() {
				cents += int64(price.LowBits())
			}
		}
		seconds = append(seconds, time.Since(began).Seconds())
		answers = append(answers, fmt.Sprint(rows, cents))
		began = time.Now()
	}
	return harness.Report(harness.Result{Seconds: seconds[0], Later: seconds[1:], Answer: strings.Join(answers, ", ")})
}

func queryOf(step string, n int) (q deltaskip.Query) {
	switch step {
	case "lookup":
		b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{
			{Name: "l_orderkey", Type: arrow.PrimitiveTypes.Int64},
			{Name: "l_linenumber", Type: arrow.PrimitiveTypes.Int64},
		}, nil))
		b.Field(0).(*array.Int64Builder).Append(int64(n))
		b.Field(1).(*array.Int64Builder).Append(1)
		q.Keys = b.NewRecordBatch()
	case "where":
		q = deltaskip.Where("l_orderkey = ? AND l_linenumber = 1", n)
	case "q6":
		year := time.Date(n, time.January, 1, 0, 0, 0, 0, time.UTC)
		q = deltaskip.Where(
			"l_shipdate >= ? AND l_shipdate < ? AND l_discount BETWEEN 0.05 AND 0.07 AND l_quantity < 24",
			year, year.AddDate(1, 0, 0))
		q.Columns = []string{"l_extendedprice", "l_discount"}
	}
	return q
}
