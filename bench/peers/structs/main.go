// Command structs writes TPC-H's table lineitem from Go structs, with deltaskip and with parquet-go. See ../README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/parquet-go/parquet-go"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/bench/peers/internal/trial"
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

var programs = []struct {
	name  string
	write func(dir, codec string, items []item) error
}{{"deltaskip", ours}, {"parquet-go", theirs}}

func main() {
	log.SetFlags(0)
	rounds := flag.Int("rounds", 3, "how often each program runs")
	codec := flag.String("codec", "zstd", "zstd or snappy, for both programs")
	flag.Parse()
	if flag.NArg() != 1 || *codec != "zstd" && *codec != "snappy" {
		log.Fatal("usage: structs [options] FOLDER/rows.arrow, which ../lineitem generates")
	}
	items, err := load(flag.Arg(0))
	if err != nil {
		log.Fatal(err)
	}
	seconds, bytes := make([][]float64, len(programs)), make([]int64, len(programs))
	for round := range *rounds {
		for i, p := range programs {
			dir, err := os.MkdirTemp("", "structs-")
			if err != nil {
				log.Fatal(err)
			}
			runtime.GC()
			began := time.Now()
			err = p.write(dir, *codec, items)
			if seconds[i] = append(seconds[i], time.Since(began).Seconds()); err == nil && round == 0 {
				bytes[i], err = check(dir, items)
			}
			if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
				log.Fatalf("%s: %v", p.name, err)
			}
		}
	}
	for i, p := range programs {
		median := trial.Median(seconds[i])
		fmt.Printf("%-10s %d rows %6.3f s %5.2f times ours %6.1f MiB written\n",
			p.name, len(items), median, median/trial.Median(seconds[0]), float64(bytes[i])/(1<<20))
	}
}

func load(path string) (items []item, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	r, err := ipc.NewFileReader(f)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	batches := func(yield func(arrow.RecordBatch, error) bool) {
		for i := 0; i < r.NumRecords() && yield(r.RecordBatch(i)); i++ {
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

// ours creates a table and commits the rows.
func ours(dir, codec string, items []item) error {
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

// theirs writes one Parquet file, without a log.
func theirs(dir, codec string, items []item) error {
	f, err := os.Create(filepath.Join(dir, "items.parquet"))
	if err != nil {
		return err
	}
	compression := parquet.Compression(&parquet.Zstd)
	if codec == "snappy" {
		compression = parquet.Compression(&parquet.Snappy)
	}
	w := parquet.NewGenericWriter[item](f, compression)
	_, err = w.Write(items)
	return errors.Join(err, w.Close(), f.Sync(), f.Close())
}

// check lets parquet-go read the files in a folder, compares their rows, and returns their size.
func check(dir string, want []item) (bytes int64, err error) {
	paths, _ := filepath.Glob(filepath.Join(dir, "*.parquet"))
	var files [][]item
	for _, path := range paths {
		rows, err := parquet.ReadFile[item](path)
		info, errStat := os.Stat(path)
		if err := errors.Join(err, errStat); err != nil {
			return 0, err
		}
		files, bytes = append(files, rows), bytes+info.Size()
	}
	slices.SortFunc(files, func(a, b []item) int { return slices.Index(want, a[0]) - slices.Index(want, b[0]) })
	if !slices.Equal(slices.Concat(files...), want) {
		return 0, errors.New("the files have other rows than were written")
	}
	return bytes, nil
}
