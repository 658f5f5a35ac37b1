package smallfile

import (
	"bytes"
	"io"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestASmallFileTakesOneRoundTrip(t *testing.T) {
	for size, wantTrips := range map[int]int{0: 1, 10: 1, maxBytes: 1, maxBytes + 1: 2} {
		synctest.Test(t, func(t *testing.T) {
			store := storetest.Distant(&storetest.Mem{})
			want := bytes.Repeat([]byte("abc"), size)[:size]
			if err := store.Put(t.Context(), "f", want); err != nil {
				t.Fatal(err)
			}
			got := make([]byte, size)
			trips, _ := store.Trips(func() {
				f, err := Open(t.Context(), store, "f")
				if err == nil {
					defer f.Close()
					_, err = io.ReadFull(logstore.NewReader(f), got)
				}
				if err != nil {
					t.Error(err)
				}
			})
			if trips != wantTrips || !bytes.Equal(got, want) {
				t.Errorf("%d bytes took %d round trips, want %d", size, trips, wantTrips)
			}
		})
	}
}
