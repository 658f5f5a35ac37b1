package diskcache_test

import (
	"context"
	"log"
	"os"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// This caches what the engine reads of a log. deltaskip.Open takes such a store, too.
func ExampleNew() {
	ctx := context.Background()
	url, store := "s3://lake/events", &storetest.Mem{} // a program calls cloud.Open
	folder, err := os.MkdirTemp("", "deltaskip-cache-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(folder) // a service keeps it

	cached, err := diskcache.New(store, folder, diskcache.Options{Table: url})
	if err != nil {
		log.Fatal(err)
	}
	defer cached.Close()
	snapshot, err := deltalog.Open(cached, deltalog.Options{}).Snapshot(ctx, deltalog.SnapshotOptions{})
	if err != nil {
		log.Println(err) // this store is empty
		return
	}
	defer snapshot.Close()
}
