package clauses_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// A sparkCase is a line of testdata/merges/cases.jsonl.gz, whose README explains the fields.
type sparkCase struct {
	Name, SQL, Error string
	Log              []json.RawMessage
	Target, Source   []json.RawMessage
	Rows, Changes    []string
	Counts           map[string]int64
}

const (
	sparkColumns = "id:bigint,part:string,qty:int,price:decimal(10,2),note:string,day:date,info:struct<a:int,b:string>"
	sparkSource  = sparkColumns + ",op:string,delta:bigint"
)

func sparkCases(t *testing.T) (cases []sparkCase) {
	packed := must(os.ReadFile("../../../testdata/merges/cases.jsonl.gz"))
	lines := json.NewDecoder(must(gzip.NewReader(bytes.NewReader(packed))))
	for {
		var c sparkCase
		if err := lines.Decode(&c); errors.Is(err, io.EOF) {
			return cases
		} else if err != nil {
			t.Fatal(err)
		}
		cases = append(cases, c)
	}
}

func linesOf(objects []json.RawMessage) (text string) {
	for _, object := range objects {
		text += string(object) + "\n"
	}
	return text
}

// create returns the table of a case, with two appends.
func (c sparkCase) create(t *testing.T) *deltaskip.Table {
	store := memstore.New()
	if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(0), []byte(linesOf(c.Log))); err != nil {
		t.Fatal(err)
	}
	table := must(deltaskip.Open(t.Context(), store, inUTC))
	t.Cleanup(table.Close)
	for half := range slices.Chunk(c.Target, (len(c.Target)+1)/2) {
		must(table.Append(t.Context(), batchOf(t, sparkColumns, linesOf(half))))
	}
	return table
}

func TestSparksMerges(t *testing.T) {
	for _, c := range sparkCases(t) {
		for _, r := range routes {
			if r.isTransaction && strings.Contains(c.SQL, "EVOLUTION") {
				continue // TestTransactionsAddNoColumns has these
			}
			t.Run(c.Name+"/"+r.name, func(t *testing.T) { c.check(t, r) })
		}
	}
}

func (c sparkCase) check(t *testing.T, r route) {
	ctx := t.Context()
	table := c.create(t)
	before := table.Head().Version
	o := deltaskip.ChangeOptions{}
	o.Files.Allocator = arrowtest.Allocator(t)
	result, err := r.merge(ctx, table, c.SQL, batchOf(t, sparkSource, linesOf(c.Source)), o)
	if c.Error != "" {
		_, severalMatches := errors.AsType[*deltaskip.KeyError](err)
		if err == nil || table.Head().Version != before || severalMatches != strings.Contains(c.Error, "MULTIPLE") {
			t.Errorf("%s: the error is %v, and Spark's is %s", c.SQL, err, c.Error)
		}
		return
	}
	if err != nil {
		t.Fatalf("%s: %v", c.SQL, err)
	}
	expectRows(t, table.Scan(ctx, deltaskip.Query{}), strings.Join(c.Rows, "\n"))
	counts := map[string]int64{
		"numTargetRowsInserted": result.RowsInserted, "numTargetRowsUpdated": result.RowsUpdated,
		"numTargetRowsDeleted": result.RowsDeleted,
	}
	if fmt.Sprint(counts) != fmt.Sprint(c.Counts) {
		t.Errorf("%s: the counts are %v, and Spark's are %v", c.SQL, counts, c.Counts)
	}
	if len(c.Changes) > 0 {
		changes := table.Changes(ctx, deltaskip.ChangeQuery{From: before + 1})
		expectRows(t, changes, strings.Join(c.Changes, "\n"))
	}
}
