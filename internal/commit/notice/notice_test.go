package notice

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// newEmoji has a character that Go 1.26 escapes, and Go 1.27 doesn't.
const newEmoji = "p=é\U0001FAE9/a"

func TestNoticesOfEveryGoAreUnderstood(t *testing.T) {
	for _, line := range []string{`"p=é\U0001fae9/a"`, `"` + newEmoji + `"`} {
		store := memstore.New()
		if err := store.Put(t.Context(), Dir+"/keep-1", []byte(line+"\n")); err != nil {
			t.Fatal(err)
		}
		n, err := Post(t.Context(), store, Delete, []string{newEmoji, "other"})
		if err != nil {
			t.Fatal(err)
		}
		if len(n.Contested) != 1 || !n.Contested[newEmoji] {
			t.Errorf("%s contests %v", line, n.Contested)
		}
	}
}

// Earlier releases compare the lines.
func TestTextIsTheSameWithEveryGo(t *testing.T) {
	const want = `"p=é\U0001fae9/a"` + "\n" + `"\xff\n"` + "\n"
	if got := textOf([]string{newEmoji, "\xff\n"}); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestUndeletableNoticesCostOneRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		deletes := 0
		store := storetest.Faulty(memstore.New(), func(c storetest.Call) storetest.Fault {
			if c.Op != storetest.Delete {
				return nil
			}
			deletes++
			return storetest.Fail(logstore.ErrDenied)
		})
		for earlier := range 20 {
			n, err := Post(t.Context(), store, Keep, []string{"a"})
			if err != nil {
				t.Fatal(err)
			}
			if deletes != earlier || (n.Undeleted != nil) != (earlier > 0) {
				t.Fatalf("%d deletes after %d notices: %v", deletes, earlier, n.Undeleted)
			}
			time.Sleep(2 * lifetime)
		}
	})
}
