package recompute

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/internal/testing/randomrows"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
	"github.com/deltaskip/deltaskip/schema"
)

const (
	vectors     = "enableDeletionVectors=true"
	rowTracking = "enableRowTracking=true"
	mapped      = "columnMapping.mode=name"
)

var onlyStructs = []string{"checkpoint.writeStatsAsJson=false", "checkpoint.writeStatsAsStruct=true"}

func (f fixture) checkpoint() {
	_, err := maintenance.Checkpoint(f.Context(), f.log(), maintenance.CheckpointOptions{})
	f.check(err)
}

// randomTable returns a table with one file of random columns.
func randomTable(t *testing.T, random randomrows.Source) fixture {
	rows := 1 + random.IntN(40)
	var fields []*schema.Field
	var given []arrow.Field
	var columns []arrow.Array
	for len(fields) < 4 {
		sql := random.Type(random.IntN(3))
		if strings.Contains(sql, "void") || strings.Contains(sql, "variant") { // their arrays have other types
			continue
		}
		typ, err := schema.ParseType(sql)
		if err != nil {
			t.Fatal(err)
		}
		name := fmt.Sprint("c", len(fields))
		column := random.Array(typ, random.Values(typ, rows))
		fields = append(fields, &schema.Field{Name: name, Type: typ, Nullable: true})
		given = append(given, arrow.Field{Name: name, Type: column.DataType(), Nullable: true})
		columns = append(columns, column)
	}
	f := fixture{t, &storetest.Mem{}}
	s, err := schema.ToArrow(fields)
	f.check(err)
	choices := []string{vectors, mapped, "dataSkippingNumIndexedCols=3", "dataSkippingStringPrefixLength=2"}
	chosen := slices.DeleteFunc(choices, func(string) bool { return random.IntN(3) > 0 })
	d := properties(append(chosen, onlyStructs...)...)
	table, err := deltaskip.Create(t.Context(), f.store, s, d, deltaskip.Options{NoMaintenance: true})
	f.check(err)
	defer table.Close()
	_, err = table.Append(t.Context(), array.NewRecordBatch(arrow.NewSchema(given, nil), columns, int64(rows)))
	f.check(err)
	return f
}

// Invariant 5 of package verify.
func TestStatisticsAreThoseOfTheWriter(t *testing.T) {
	for seed := range allcases.Share[uint64](25, 400) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			f := randomTable(t, randomrows.New(seed))
			want := f.adds()[0].Stats
			f.dropStatistics(1)
			f.repair(1)
			if got := f.adds()[0].Stats; got != want {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
			f.checkSound()
			f.checkpoint()
			f.checkSound()
		})
	}
}

// Invariant 1.
func TestOnlyStatisticsChange(t *testing.T) {
	partitioned := properties(vectors)
	partitioned.PartitionBy = []string{"site"}
	for name, d := range map[string]deltaskip.Definition{
		"plain":        {},
		"vectors":      properties(vectors, "enableChangeDataFeed=true"),
		"row tracking": properties(vectors, rowTracking),
		"mapped":       properties(vectors, mapped),
		"append-only":  properties("appendOnly=true"),
		"only structs": properties(append(onlyStructs, vectors)...),
		"partitioned":  partitioned,
	} {
		for _, inCheckpoint := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/checkpoint=%t", name, inCheckpoint), func(t *testing.T) {
				f := newFixture(t, 3, d)
				f.lowerMaximum(1)
				f.lowerMaximum(2)
				f.edit(1, `("size":)`, `"tags":{"kept":"yes"},$1`)
				if d.Properties["delta.enableDeletionVectors"] != "" {
					_, err := f.open().Delete(t.Context(), "id = 10")
					f.check(err)
				}
				if inCheckpoint {
					f.checkpoint()
				}
				checkRepairOfTwoFiles(f)
			})
		}
	}
}

func checkRepairOfTwoFiles(f fixture) {
	const hidden = "amount = 1900 OR amount = 2900"
	open := f.open()
	if ids := f.ids(open, hidden); ids != nil {
		f.Fatalf("the false maxima hide nothing: %v", ids)
	}
	all := f.ids(open, "true")
	before := f.adds()
	result := f.repair(2)
	for i, add := range f.adds() {
		isWide := string(colstats.Statistics(add.Stats).Value("tightBounds")) == "false"
		if isWide != (add.DeletionVector != nil) {
			f.Errorf("vector %v, statistics %s", add.DeletionVector, add.Stats)
		}
		add.Stats = before[i].Stats
		add.DataChange = before[i].DataChange
		if got, want := action.Append(nil, add), action.Append(nil, before[i]); !reflect.DeepEqual(got, want) {
			f.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
	commit, err := f.log().Commit(f.Context(), result.Version)
	f.check(err)
	if commit.NumAdds() != 2 || len(commit.Removes) > 0 || commit.Info.Operation() != "COMPUTE STATS" {
		f.Errorf("%+v", commit)
	}
	for add, err := range commit.Adds() {
		if err != nil || add.DataChange {
			f.Errorf("%+v, %v", add, err)
		}
	}
	f.checkSound()
	f.checkpoint()
	f.checkSound()
	for _, table := range []*deltaskip.Table{open, f.open()} {
		if ids := f.ids(table, hidden); !slices.Equal(ids, []int64{19, 29}) {
			f.Errorf("the hidden rows are %v", ids)
		}
		if ids := f.ids(table, "true"); !slices.Equal(ids, all) {
			f.Errorf("the rows are %v, want %v", ids, all)
		}
	}
}

func TestWhichFilesNeedStatistics(t *testing.T) {
	for _, tt := range []struct {
		name, pattern, replacement string
		files                      int64
	}{
		{"no count", `"numRecords":10,`, "", 1},
		{"no minimum", `"amount":1000,`, "", 1},
		{"null as maximum", `:1900`, ":null", 1},
		{"maximum of another type", `("amount":)1[09]00`, "${1}true", 1},
		{"no null count", `"amount":0,`, "", 1},
		{"another null count", `("amount":)0`, "${1}3", 1},
		{"bounds of a footer", `\{("numRecords")`, `{\"tightBounds\":true,$1`, 1},
		{"not JSON", `"minValues"`, "", 1},
		{"wider bounds", `:1900`, ":5000", 0},
		{"unknown member", `("minValues")`, `\"later\":1,$1`, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFixture(t, 2, deltaskip.Definition{})
			f.edit(1, tt.pattern, tt.replacement)
			if result := f.repair(tt.files); result.IncompleteFiles != tt.files {
				t.Errorf("%+v", result.Report)
			}
			f.checkSound()
		})
	}
}

func TestPropertiesChooseTheColumns(t *testing.T) {
	f := newFixture(t, 1, properties("dataSkippingNumIndexedCols=1"))
	ask := func(columns string, files int64, want string) {
		t.Helper()
		_, err := f.open().SetProperties(t.Context(), map[string]string{"delta.dataSkippingStatsColumns": columns})
		f.check(err)
		f.repair(files)
		if got := string(colstats.Statistics(f.adds()[0].Stats).Value("maxValues")); got != want {
			t.Errorf("%s: the maxima are %s, want %s", columns, got, want)
		}
		f.checkSound()
	}
	ask("id", 0, `{"id":19}`)
	ask("id,amount", 1, `{"id":19,"amount":1900}`)
	ask("id", 0, `{"id":19,"amount":1900}`)
	f.lowerMaximum(4)
	ask("id", 1, `{"id":19,"amount":1900}`)
}

func TestSomeStatisticsAreNotWorthACommit(t *testing.T) {
	type odd struct {
		Text  string  `delta:"text"`
		X     float64 `delta:"x"`
		Bytes []byte  `delta:"bytes"`
		List  []int64 `delta:"list"`
	}
	for pattern, files := range map[string]int64{`,"bytes":0`: 0, `,"list":0`: 0, `,"x":1\.5`: 1} {
		f := fixture{t, &storetest.Mem{}}
		table, err := deltaskip.CreateFor[odd](t.Context(), f.store, deltaskip.Definition{}, deltaskip.Options{})
		f.check(err)
		_, err = deltaskip.AppendRows(t.Context(), table, []odd{{"NaN", 1.5, []byte{1}, []int64{1}}})
		table.Close()
		f.check(err)
		f.edit(1, pattern, "")
		f.repair(files)
	}
}

func TestFalsehoodsAboutDeletedRowsStay(t *testing.T) {
	f := newFixture(t, 1, properties(vectors))
	_, err := f.open().Delete(t.Context(), "id = 19")
	f.check(err)
	f.lowerMaximum(2)
	f.repair(0)
}

func TestDryRunOnlyCounts(t *testing.T) {
	f := newFixture(t, 3, deltaskip.Definition{})
	f.lowerMaximum(1)
	f.dropStatistics(2)
	result, err := f.try(t.Context(), Options{DryRun: true})
	if err != nil || result.Repaired != 2 || result.Left != 0 || f.snapshot().Version != 3 {
		t.Errorf("%+v, %v", result, err)
	}
}

// Invariant 3.
func TestOtherFilesAreRepairedAfterARefusal(t *testing.T) {
	f := newFixture(t, 4, deltaskip.Definition{})
	for version := range int64(4) {
		f.dropStatistics(version + 1)
	}
	f.edit(1, `("size":)`, `"clusteringProvider":"liquid",$1`)
	f.edit(2, `("path":")part`, "${1}lost")
	f.edit(3, `("partitionValues":)\{\}`, `$1{"stray":"1"}`) // only a new file would be refused for this
	result := f.repair(2)
	if len(result.Refused) != 1 || result.UnreadableFiles != 1 || result.Left != 0 {
		t.Errorf("%+v, %+v", result, result.Report)
	}
}

// Invariant 4.
func TestInterruptionKeepsTheBatchesSoFar(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 6, deltaskip.Definition{})
		for version := range int64(6) {
			f.lowerMaximum(version + 1)
		}
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		o := Options{
			Committed: func(int64, int64) { interrupt() },
			Progress:  func(int64, int64) { time.Sleep(maxBatchAge / 3) },
		}
		result, err := f.try(ctx, o)
		if !errors.Is(err, context.Canceled) || result.Commits != 1 || result.Repaired != 4 {
			t.Fatalf("%+v, %v", result, err)
		}
		f.repair(2)
		f.checkSound()
	})
}

// Invariant 4.
func TestBatchesHaveBoundedSizes(t *testing.T) {
	for statsBytes, want := range map[int]int{1: maxBatchFiles, maxBatchBytes / 4: 4} {
		var b batch
		for !b.isDue() {
			b.add(&action.Add{Path: fmt.Sprint(len(b.files))}, strings.Repeat(" ", statsBytes))
		}
		if len(b.files) != want {
			t.Errorf("statistics of %d bytes: %d files, want %d", statsBytes, len(b.files), want)
		}
	}
}

// A repair reads each file once, and commits with a few requests, however many files it has.
func TestRepairCostsLittleMoreThanACheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files, forTheCommit = 200, 25
		var objects bucket.Bucket
		f := newFixtureIn(t, objects.Connect(bucket.Line{}), files, deltaskip.Definition{})
		for version := range int64(files) {
			f.edit(version+1, `("numRecords":)10`, "${1}11")
		}
		f.checkpoint()
		f.store = objects.Connect(bucket.Line{Trip: 50 * time.Millisecond})
		requests := func(o Options) int64 {
			writesBefore, readsBefore := objects.Requests()
			result, err := f.try(t.Context(), o)
			if err != nil || result.Repaired != files {
				t.Fatalf("%+v, %v", result, err)
			}
			writes, reads := objects.Requests()
			return int64(writes - writesBefore + reads - readsBefore)
		}
		dryRun := requests(Options{DryRun: true})
		repair := requests(Options{})
		t.Logf("%d requests for a dry run, and %d for a repair", dryRun, repair)
		if dryRun > files+forTheCommit || repair > dryRun+forTheCommit {
			t.Error("that is too many")
		}
	})
}
