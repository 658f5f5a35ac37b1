package datafile

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestAFileIsAsOldAsItsBeginning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := tableOf(t, "i:long", nil, nil)
		began := time.Now()
		w := table.NewWriter(t.Context(), &storetest.Mem{}, Options{})
		if err := w.Write(batchOf(t, table.ArrowSchema(), `[{"i": 1}]`)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		adds, err := w.Close()
		if err != nil {
			t.Fatal(err)
		}
		if got := time.UnixMilli(adds[0].ModificationTime); !got.Equal(began) {
			t.Errorf("the add is dated %v, but its upload began at %v", got, began)
		}
	})
}
