package silence

import (
	"bytes"
	"context"
	"fmt"
	"regexp"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file has the calls that add all files again before their own commit.

// fewAddsBytes is a size of commits with which such a call needs several.
const fewAddsBytes = 4000

var readdingCalls = []Call{
	readding("SetProperties that turns on row tracking", func(ctx context.Context, t table) (committed, error) {
		return t.SetProperties(ctx, map[string]string{"delta.enableRowTracking": "true"})
	}),
	readding("ChangeType that widens a float", func(ctx context.Context, t table) (committed, error) {
		return t.ChangeType(ctx, "f", arrow.PrimitiveTypes.Float64, deltaskip.TypeOptions{})
	}),
}

func readding(name string, do func(context.Context, table) (committed, error)) Call {
	const leastVersions = 4 // the rival's, two with files, and the alteration
	c := write(name, func(ctx context.Context, t table) (committed, error) {
		before := t.Head().Version
		done, err := do(ctx, t)
		if err == nil && done.Version < before+leastVersions {
			err = fmt.Errorf("the call has only led from version %d to %d", before, done.Version)
		}
		return done, err
	})
	c.readds = true
	return c
}

// The float 0.1, as this library writes it into statistics, and as others do.
const (
	exactBound   = "0.10000000149011612"
	roundedBound = "0.1"
)

// addRoundedFloats gives a table a float column, and files whose bounds of it are wrong for a double.
func addRoundedFloats(ctx context.Context, store logstore.Store) error {
	type floatRow struct {
		ID int64    `delta:"id"`
		F  *float32 `delta:"f"`
	}
	const files = 11 // with the column's commit, a multiple of the checkpoint interval
	return withTable(ctx, store, func(t table) error {
		column := arrow.Field{Name: "f", Type: arrow.PrimitiveTypes.Float32, Nullable: true}
		if _, err := t.AddColumns(ctx, column); err != nil {
			return err
		}
		for i := range int64(files) {
			c, err := deltaskip.AppendRows(ctx, t, []floatRow{{200 + i, new(float32(0.1))}})
			if err != nil {
				return err
			}
			if err := roundBounds(ctx, store, deltalog.CommitName(c.Version)); err != nil {
				return err
			}
		}
		return nil
	})
}

func roundBounds(ctx context.Context, store logstore.Store, commit string) error {
	text, _, err := store.Get(ctx, commit, fewAddsBytes)
	if err != nil {
		return err
	}
	if !bytes.Contains(text, []byte(exactBound)) {
		return fmt.Errorf("%s lacks the bound %s", commit, exactBound)
	}
	return store.Put(ctx, commit, bytes.ReplaceAll(text, []byte(exactBound), []byte(roundedBound)))
}

var hasRoundedBound = regexp.MustCompile(":" + regexp.QuoteMeta(roundedBound) + "[,}]").MatchString

// checkReadded checks that no file was left out if the table's definition has changed.
func checkReadded(ctx context.Context, t table) error {
	s, err := t.Snapshot(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	tracksRows := t.Head().Metadata.Enabled("delta.enableRowTracking")
	isWidened := t.Head().Metadata.Enabled("delta.enableTypeWidening")
	for add, err := range s.Adds(ctx) {
		if err != nil {
			return err
		}
		if tracksRows && add.BaseRowID == nil || isWidened && hasRoundedBound(add.Stats) {
			return fmt.Errorf("a file wasn't added again: %+v", add)
		}
	}
	return nil
}
