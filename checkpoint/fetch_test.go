package checkpoint_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// selectEach returns a selection for each add of a checkpoint. Their batches are released.
func selectEach(t *testing.T, c *checkpoint.Checkpoint, seen checkpoint.Seen) (all []colstats.Selection) {
	t.Helper()
	for b, err := range c.Batches(t.Context(), checkpoint.Scan{Seen: seen, Stats: colstats.Options{Lines: true}}) {
		if err != nil {
			t.Fatal(err)
		}
		for row := range b.Len() {
			all = append(all, b.Adds().Select([]int{row}))
		}
	}
	return all
}

// checkRandomAdds reads few and many adds concurrently, in any order and with repeats, and compares them with Adds.
func checkRandomAdds(t *testing.T, rnd *rand.Rand, c *checkpoint.Checkpoint, seen checkpoint.Seen) {
	t.Helper()
	all := selectEach(t, c, seen)
	lines := collect(t, c.Adds(t.Context(), seen))
	checkDecodedAdds(t, c, seen, lines)
	var readers sync.WaitGroup
	defer readers.Wait()
	for _, n := range []int{min(len(all), 5), len(all) / 20, 2 * len(all)} {
		var some []colstats.Selection
		var want [][]byte
		for range n {
			i := rnd.IntN(len(all))
			some = append(some, all[i])
			want = append(want, lines[i])
		}
		readers.Go(func() {
			got, err := colstats.ReadAdds(t.Context(), some)
			if err != nil || !slices.EqualFunc(got, want, bytes.Equal) {
				t.Errorf("%d selected adds differ from those of Adds: %v", n, err)
			}
			checkFetchedActions(t, some, want)
		})
	}
}

// checkFetchedActions compares the adds that a fetch decodes from their columns with the parsed lines.
func checkFetchedActions(t *testing.T, selections []colstats.Selection, lines [][]byte) {
	t.Helper()
	adds, err := colstats.DecodeAdds(t.Context(), selections)
	isLine := func(add *action.Add, line []byte) bool {
		want, err := action.Parse(line)
		return err == nil && reflect.DeepEqual(add, want)
	}
	if err != nil || !slices.EqualFunc(adds, lines, isLine) {
		t.Errorf("%d fetched actions differ from the %d lines: %v", len(adds), len(lines), err)
	}
}

// checkDecodedAdds compares the adds that a scan decodes from their columns with the parsed lines.
func checkDecodedAdds(t *testing.T, c *checkpoint.Checkpoint, seen checkpoint.Seen, lines [][]byte) {
	t.Helper()
	table, _ := testTable(t)
	adds := survivingAdds(t, c, compile(t, table, "true"), checkpoint.Scan{Seen: seen})
	isLine := func(add *action.Add, line []byte) bool { return reflect.DeepEqual(add, parsedAdd(t, line)) }
	if !slices.EqualFunc(adds, lines, isLine) {
		t.Errorf("%d decoded adds differ from the %d of Adds", len(adds), len(lines))
	}
}

// storeWith returns a store with a checkpoint of one file.
func storeWith(t *testing.T, file []byte) logstore.Store {
	t.Helper()
	store := &storetest.Mem{}
	if err := store.Put(t.Context(), "_delta_log/"+checkpoint.Name{Version: 3}.String(), file); err != nil {
		t.Fatal(err)
	}
	return store
}

// byArrow returns a store with the same checkpoint, as Arrow's writer encodes it.
func byArrow(t *testing.T, store logstore.Store, groupRows int64, o ...parquet.WriterProperty) logstore.Store {
	t.Helper()
	data, _, err := store.Get(t.Context(), topLevel(t, store), 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	rows, err := pqarrow.ReadTable(t.Context(), bytes.NewReader(data), nil, pqarrow.ArrowReadProperties{},
		memory.DefaultAllocator)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Release()
	var file bytes.Buffer
	err = pqarrow.WriteTable(rows, &file, groupRows, parquet.NewWriterProperties(o...), pqarrow.DefaultWriterProps())
	if err != nil {
		t.Fatal(err)
	}
	return storeWith(t, file.Bytes())
}

// opened opens the checkpoint of a store until the test ends.
func opened(t *testing.T, store logstore.Store) *checkpoint.Checkpoint {
	t.Helper()
	o := checkpoint.Options{Allocator: arrowtest.Allocator(t)}
	c, err := checkpoint.Open(t.Context(), store, topLevels(t, store), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func TestReadAddsInEveryEncoding(t *testing.T) {
	defer checkpoint.ReadInSmallPieces(10 << 10)()
	for seed := range allcases.Share[uint64](6, 24) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 7))
			adds := testAdds(rnd, 500)
			for _, a := range adds {
				if rnd.IntN(50) == 0 { // so that the front of a page is sometimes too short
					a.Path = strings.Repeat("x", 2000) + a.Path
					a.Tags = map[string]*string{"a": &a.Path, "b": nil}
				}
			}
			o := checkpoint.WriteOptions{Stats: checkpoint.StatsForm(1 + seed%3)}
			switch seed % 8 {
			case 0:
				o.Parts = 3
			case 1:
				o.V2 = true
				o.SidecarRows = 200
			}
			_, _, store := written(t, memory.DefaultAllocator, adds, o)
			if o.Parts == 0 && !o.V2 {
				codecs := []compress.Compression{compress.Codecs.Snappy, compress.Codecs.Uncompressed}
				store = byArrow(t, store, 100+rnd.Int64N(500),
					parquet.WithCompression(codecs[rnd.IntN(len(codecs))]),
					parquet.WithPageIndexEnabled(rnd.IntN(3) > 0),
					parquet.WithDictionaryDefault(rnd.IntN(3) == 0),
					parquet.WithDataPageVersion(parquet.DataPageVersion(rnd.IntN(4)/3)),
					parquet.WithBatchSize(1+rnd.Int64N(30)),
					parquet.WithDataPageSize(50<<rnd.IntN(10)))
			}
			checkRandomAdds(t, rnd, opened(t, store), nil)
			remote := storetest.Faulty(store, func(storetest.Call) storetest.Fault { return nil })
			checkRandomAdds(t, rnd, opened(t, remote), func(path, _ []byte) bool { return path[len(path)-9] == '7' })
		})
	}
}

func TestReadAddsMixesTextsStructsAndCommits(t *testing.T) {
	str := arrow.BinaryTypes.String
	add := group("path", str, "stats", str, "stats_parsed", group("numRecords", arrow.PrimitiveTypes.Int64))
	file := parquetFile(t, group("add", add), `[
		{"add":{"path":"struct","stats_parsed":{"numRecords":1}}},
		{"add":{"path":"both","stats":"{}","stats_parsed":{"numRecords":2}}},
		{"add":{"path":"neither"}}]`)
	want := []string{
		`{"add":{"path":"struct","stats":"{\"numRecords\":1}"}}`,
		`{"add":{"path":"commit"}}`,
		`{"add":{"path":"both","stats":"{}"}}`,
		`{"add":{"path":"neither"}}`,
	}
	builder := colstats.NewBuilder(&colstats.Layout{}, colstats.Options{Lines: true})
	if err := builder.AppendLine([]byte(want[1]), new(logline.Line)); err != nil {
		t.Fatal(err)
	}
	batch := builder.Flush()
	commit := batch.Adds()
	batch.Release()
	all := slices.Insert(selectEach(t, opened(t, storeWith(t, file)), nil), 1, commit.Select([]int{0}))
	got, err := colstats.ReadAdds(t.Context(), all)
	if err != nil || fmt.Sprintf("%s", got) != fmt.Sprint(want) {
		t.Errorf("got %s, %v", got, err)
	}
	checkFetchedActions(t, all, got)
	if _, err := colstats.ReadAdds(t.Context(), []colstats.Selection{commit.Select([]int{1})}); err == nil {
		t.Error("a row outside the batch has no error")
	}
}

// Spark orders its rows by path, whatever their kind.
func TestReadAddsBetweenTombstones(t *testing.T) {
	defer checkpoint.ReadInSmallPieces(10 << 10)()
	str := arrow.BinaryTypes.String
	parsed := group("numRecords", arrow.PrimitiveTypes.Int64)
	add := group("path", str, "tags", arrow.MapOf(str, str), "stats", str, "stats_parsed", parsed)
	columns := group("add", add, "remove", group("path", str))
	encodings := []parquet.Encoding{parquet.Encodings.Plain, parquet.Encodings.DeltaByteArray}
	for seed := range allcases.Share[uint64](3, 12) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 8))
			store := byArrow(t, storeWith(t, parquetFile(t, columns, mixedRows(rnd))), 200+rnd.Int64N(500),
				parquet.WithCompression(compress.Codecs.Snappy),
				parquet.WithEncodingFor("add.path", encodings[seed%2]),
				parquet.WithPageIndexEnabled(seed%3 > 0),
				parquet.WithDictionaryDefault(rnd.IntN(3) == 0),
				parquet.WithBatchSize(1+rnd.Int64N(30)),
				parquet.WithDataPageSize(50<<rnd.IntN(8)))
			checkRandomAdds(t, rnd, opened(t, store), nil)
			remote := storetest.Faulty(store, func(storetest.Call) storetest.Fault { return nil })
			checkRandomAdds(t, rnd, opened(t, remote), endsInSeven)
		})
	}
}

// mixedRows returns tombstones and adds as JSON. Some adds lack the text of statistics, and some have long maps.
func mixedRows(rnd *rand.Rand) string {
	rows := make([]string, 600)
	for i := range rows {
		if rnd.IntN(3) == 0 {
			rows[i] = fmt.Sprintf(`{"remove":{"path":"%d.parquet"}}`, i)
			continue
		}
		var tags []string
		for key := range rnd.IntN(1 << rnd.IntN(7)) {
			tags = append(tags, fmt.Sprintf(`{"key":"%d","value":"%d"}`, key, i))
		}
		text := "null"
		if rnd.IntN(4) > 0 {
			text = fmt.Sprintf(`"{\"numRecords\": %d}"`, i)
		}
		rows[i] = fmt.Sprintf(`{"add":{"path":"%d.parquet","tags":[%s],"stats":%s,"stats_parsed":{"numRecords":%d}}}`,
			i, strings.Join(tags, ","), text, i)
	}
	return "[" + strings.Join(rows, ",") + "]"
}

// largeCheckpoint returns a checkpoint of 6 MB, which is much more than is read with the footer.
func largeCheckpoint(t *testing.T) logstore.Store {
	t.Helper()
	rnd := rand.New(rand.NewPCG(1, 2))
	adds := testAdds(rnd, 6000)
	for _, a := range adds {
		var noise []byte
		for range 64 {
			noise = fmt.Appendf(noise, "%x", rnd.Uint64())
		}
		a.Stats = fmt.Sprintf(`{"numRecords":1,"noise":"%s"}`, noise)
	}
	_, _, store := written(t, memory.DefaultAllocator, adds, checkpoint.WriteOptions{RowGroupRows: 2000})
	return store
}

func TestReadAddsTakesOneRoundTripForItsPages(t *testing.T) {
	own := largeCheckpoint(t)
	unindexed := byArrow(t, own, 2000, parquet.WithDictionaryDefault(false), parquet.WithBatchSize(64),
		parquet.WithDataPageSize(64<<10))
	for _, store := range []logstore.Store{own, unindexed} {
		synctest.Test(t, func(t *testing.T) {
			remote := storetest.Distant(store)
			c := opened(t, remote)
			all := selectEach(t, c, nil)
			read := func(first int) (trips int, requested int64) {
				some := []colstats.Selection{all[first], all[first+1500], all[first+3000]}
				trips, sent := remote.Trips(func() {
					if _, err := colstats.ReadAdds(t.Context(), some); err != nil {
						t.Error(err)
					}
				})
				for _, r := range sent {
					requested += r.Bytes
				}
				return trips, requested
			}
			before := c.KeptBytes()
			if trips, _ := read(0); trips != 1 {
				t.Errorf("the first call takes %d round trips", trips)
			}
			if trips, requested := read(300); trips != 1 || requested > 1<<20 {
				t.Errorf("a later call takes %d round trips and %d bytes", trips, requested)
			}
			if after := c.KeptBytes(); before < 1<<20 || after <= before || after > before+64<<10 {
				t.Errorf("the checkpoint counts %d bytes with its tail, and %d with its plans", before, after)
			}
		})
	}
}

func TestReadAddsEndsWithItsContext(t *testing.T) {
	store := largeCheckpoint(t)
	synctest.Test(t, func(t *testing.T) {
		var silent atomic.Bool
		release := make(chan struct{})
		defer close(release)
		c := opened(t, storetest.Faulty(store, func(storetest.Call) storetest.Fault {
			if silent.Load() {
				return storetest.Delay(release)
			}
			return nil
		}))
		all := selectEach(t, c, nil)
		silent.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		_, err := colstats.ReadAdds(ctx, all)
		if waited := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || waited > 2*time.Second {
			t.Errorf("after %v of simulated time: %v", waited, err)
		}
		silent.Store(false)
		if _, err := colstats.ReadAdds(t.Context(), all[:1]); err != nil {
			t.Errorf("the next call: %v", err)
		}
	})
}

func TestReadAddsSurvivesADamagedPageIndex(t *testing.T) {
	rnd := rand.New(rand.NewPCG(3, 4))
	checkpoint.SmallPages(true)
	defer checkpoint.SmallPages(false)
	state := checkpoint.State{Adds: each(testAdds(rnd, 40))}
	good := fileOf(t, state, checkpoint.WriteOptions{Stats: checkpoint.StatsAsJSON})
	file, err := leaf.Open(bytes.NewReader(good), int64(len(good)), leaf.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	add := file.Root.Child("add")
	chunks, err := file.Chunks(file.RowGroups()-1, add.Child("path"), add.Find("partitionValues", "key_value", "value"))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range chunks {
		index := file.OffsetIndexRange(&c)
		for at := range min(index.Bytes, 40) {
			bad := bytes.Clone(good)
			bad[index.Offset+at] ^= 2 // changes a number by one
			checkRandomAdds(t, rnd, opened(t, storeWith(t, bad)), nil)
		}
	}
}

// readBytes returns how many bytes it takes to fetch one add of a remote checkpoint again.
func readBytes(t *testing.T, store logstore.Store, add int) (requested int64) {
	synctest.Test(t, func(t *testing.T) {
		remote := storetest.Distant(store)
		c := opened(t, remote)
		one := selectEach(t, c, nil)[add : add+1]
		want := collect(t, c.Adds(t.Context(), nil))[add]
		read := func() {
			if got, err := colstats.ReadAdds(t.Context(), one); err != nil || !bytes.Equal(got[0], want) {
				t.Errorf("got %s, %v", got, err)
			}
		}
		read()
		trips, sent := remote.Trips(read)
		if trips != 1 {
			t.Errorf("%d round trips", trips)
		}
		for _, r := range sent {
			requested += r.Bytes
		}
	})
	return requested
}

func TestReadAddsRequestsOnlyAPartOfAKnownPage(t *testing.T) {
	store := byArrow(t, largeCheckpoint(t), 3000, parquet.WithDictionaryDefault(false), parquet.WithDataPageSize(2<<20))
	if requested := readBytes(t, store, 1000); requested > 1<<20 {
		t.Errorf("an add takes %d bytes", requested)
	}
}

func TestStructOnlyCheckpointHasSmallDictionaries(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	adds := testAdds(rnd, 12_000)
	for _, a := range adds {
		a.Stats = fmt.Sprintf(`{"numRecords":%d}`, rand.NewPCG(rnd.Uint64N(8000), 1).Uint64()/2)
	}
	data := fileOf(t, checkpoint.State{Adds: each(adds)}, checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct})
	file, err := leaf.Open(bytes.NewReader(data), int64(len(data)), leaf.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	chunks, err := file.Chunks(file.RowGroups()-1, file.Root.Find("add", "stats_parsed", "numRecords"))
	if err == nil {
		err = file.Locate(&chunks[0])
	}
	if err != nil {
		t.Fatal(err)
	}
	if needed := ahead.Total(chunks[0].PickedRanges(nil, 5000, new(leaf.ValueCounter))); needed > 32<<10 {
		t.Errorf("one value takes %d bytes", needed)
	}
}
