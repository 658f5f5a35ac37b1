package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress/zstd"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/records"
)

// An item has tags for both libraries. Columns with few values get dictionaries, which deltaskip chooses itself.
type item struct {
	Order        int64        `delta:"l_orderkey" parquet:"l_orderkey"`
	Part         int64        `delta:"l_partkey" parquet:"l_partkey"`
	Supplier     int64        `delta:"l_suppkey" parquet:"l_suppkey"`
	Line         int32        `delta:"l_linenumber" parquet:"l_linenumber,dict"`
	Quantity     int64        `delta:"l_quantity,decimal(15,2),unscaled" parquet:"l_quantity,decimal(2:15),dict"`
	Price        int64        `delta:"l_extendedprice,decimal(15,2),unscaled" parquet:"l_extendedprice,decimal(2:15)"`
	Discount     int64        `delta:"l_discount,decimal(15,2),unscaled" parquet:"l_discount,decimal(2:15),dict"`
	Tax          int64        `delta:"l_tax,decimal(15,2),unscaled" parquet:"l_tax,decimal(2:15),dict"`
	Returned     string       `delta:"l_returnflag" parquet:"l_returnflag,dict"`
	Status       string       `delta:"l_linestatus" parquet:"l_linestatus,dict"`
	Shipped      arrow.Date32 `delta:"l_shipdate" parquet:"l_shipdate,date,dict"`
	Committed    arrow.Date32 `delta:"l_commitdate" parquet:"l_commitdate,date,dict"`
	Received     arrow.Date32 `delta:"l_receiptdate" parquet:"l_receiptdate,date,dict"`
	Instructions string       `delta:"l_shipinstruct" parquet:"l_shipinstruct,dict"`
	Mode         string       `delta:"l_shipmode" parquet:"l_shipmode,dict"`
	Comment      string       `delta:"l_comment" parquet:"l_comment"`
}

// compareStructs writes the rows from Go structs, with deltaskip and with parquet-go.
func (c *comparison) compareStructs() error {
	if c.codec != "zstd" && c.codec != "snappy" {
		return errors.New("the step structs needs -codec zstd or snappy")
	}
	items, err := loadItems(filepath.Join(c.data, "rows.arrow"))
	if err != nil {
		return err
	}
	all := []*harness.Contestant{
		contestant("deltaskip", appendItems, c.codec, items),
		contestant("parquet-go", writeWithParquetGo, c.codec, items),
	}
	if err := (harness.Race{Rounds: c.Rounds}).Run(all); err != nil {
		return err
	}
	for _, p := range all {
		fmt.Printf("%-25s %-14s %7.3f s %6.2f times ours %6.1f MiB written\n",
			"structs", p.Name, p.Seconds(), p.Seconds()/all[0].Seconds(), float64(p.Results[0].Written)/(1<<20))
	}
	return nil
}

// contestant returns a contestant that writes the items to a new folder, in this process.
func contestant(name string, write func(string, string, []item) error, codec string, items []item) *harness.Contestant {
	return &harness.Contestant{Name: name, Run: func(first bool) (harness.Result, error) {
		dir, err := os.MkdirTemp("", "structs-")
		if err != nil {
			return harness.Result{}, err
		}
		defer os.RemoveAll(dir)
		runtime.GC()
		began := time.Now()
		err = write(dir, codec, items)
		r := harness.Result{Seconds: time.Since(began).Seconds()}
		if err == nil && first {
			r.Written, err = checkItems(dir, items)
		}
		return r, err
	}}
}

func loadItems(path string) (items []item, err error) {
	loaded, err := load(path)
	if err != nil {
		return nil, err
	}
	batches := func(yield func(arrow.RecordBatch, error) bool) {
		for _, batch := range loaded {
			if !yield(batch, nil) {
				return
			}
		}
	}
	for item, err := range records.Structs[item](batches) {
		if err != nil {
			return nil, err
		}
		items = append(items, item)
	}
	return items, nil
}

// appendItems creates a table and commits the rows.
func appendItems(dir, codec string, items []item) error {
	store, err := logstore.CreateLocal(dir)
	if err != nil {
		return err
	}
	defer store.Close()
	ctx := context.Background()
	d := deltaskip.Definition{Properties: map[string]string{"delta.parquet.compression.codec": codec}}
	table, err := deltaskip.CreateFor[item](ctx, store, d, deltaskip.Options{})
	if err != nil {
		return err
	}
	defer table.Close()
	_, err = deltaskip.AppendRows(ctx, table, items)
	return err
}

// writeWithParquetGo writes Parquet files without a log. A writer uses one core, so each core gets its own file.
func writeWithParquetGo(dir, codec string, items []item) error {
	compression := parquet.Compression(&zstd.Codec{Level: zstd.SpeedFastest}) // deltaskip's level
	if codec == "snappy" {
		compression = parquet.Compression(&parquet.Snappy)
	}
	perFile := len(items)/runtime.GOMAXPROCS(0) + 1
	var writers errgroup.Group
	for some := range slices.Chunk(items, perFile) {
		writers.Go(func() error { return writeFile(dir, compression, some) })
	}
	return writers.Wait()
}

func writeFile(dir string, compression parquet.WriterOption, items []item) error {
	f, err := os.CreateTemp(dir, "*.parquet")
	if err != nil {
		return err
	}
	w := parquet.NewGenericWriter[item](f, compression)
	_, err = w.Write(items)
	return errors.Join(err, w.Close(), f.Sync(), f.Close())
}

// checkItems lets parquet-go read the files in a folder, compares their rows, and returns their size.
func checkItems(dir string, want []item) (bytes int64, err error) {
	paths, _ := filepath.Glob(filepath.Join(dir, "*.parquet"))
	var files [][]item
	for _, path := range paths {
		rows, err := parquet.ReadFile[item](path)
		info, errStat := os.Stat(path)
		if err := errors.Join(err, errStat); err != nil {
			return 0, err
		}
		files = append(files, rows)
		bytes += info.Size()
	}
	slices.SortFunc(files, func(a, b []item) int { return slices.Index(want, a[0]) - slices.Index(want, b[0]) })
	if !slices.Equal(slices.Concat(files...), want) {
		return 0, errors.New("the files have other rows than were written")
	}
	return bytes, nil
}
