package deltaskip_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
)

// This program creates a table, appends rows to it, and reads some of them.
func ExampleCreateFor() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "events-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	store, err := logstore.CreateLocal(dir)
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	type Event struct {
		ID   int64
		At   time.Time `delta:",truncate"` // to microseconds
		Kind string
	}
	table, err := deltaskip.CreateFor[Event](ctx, store, deltaskip.Definition{}, deltaskip.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer table.Close()

	events := []Event{{1, time.Now(), "login"}, {2, time.Now(), "logout"}}
	if _, err := deltaskip.AppendRows(ctx, table, events); err != nil {
		log.Fatal(err)
	}
	for event, err := range deltaskip.ScanRows[Event](ctx, table, deltaskip.Where("kind = ?", "login")) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(event.ID, event.Kind)
	}
	// Output: 1 login
}
