package deltalog

import (
	"testing"

	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// An overwritable is a store in which a log watches its commits.
type overwritable struct{ *storetest.Mem }

func (overwritable) SparkOverwrites() bool { return true }

// A copy has a new entry, so only the hashes of the two texts show that it is the commit that was read.
func TestAListingTellsACopyOfACommitFromAnotherCommit(t *testing.T) {
	for _, tt := range []struct {
		name, read, listed string
		invalid            bool
	}{
		{name: "a copy", read: `{"commitInfo":{"a":1}}`, listed: `{"commitInfo":{"a":1}}`},
		{name: "another commit", read: `{"commitInfo":{"a":1}}`, listed: `{"commitInfo":{"a":2}}`},
		{name: "a copy of an invalid text", read: `{"a`, listed: `{"a`, invalid: true},
		{name: "another invalid text", read: `{"a`, listed: `{"b`, invalid: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ctx := t.Context()
			store := overwritable{&storetest.Mem{}}
			write := func(text string) {
				if err := store.Put(ctx, CommitName(0), []byte(text)); err != nil {
					t.Fatal(err)
				}
			}
			write(tt.read)
			log := Open(store, Options{})
			if _, err := log.Commit(ctx, 0); (err != nil) != tt.invalid {
				t.Fatalf("reading the commit: %v", err)
			}
			write(tt.listed)
			if _, err := log.list(ctx, 0); err != nil {
				t.Fatal(err)
			}
			if trusted := log.state.Ledger.TrustsChecksumsAfter(-1); trusted != (tt.read == tt.listed) {
				t.Errorf("the commit is still trusted: %t", trusted)
			}
		})
	}
}
