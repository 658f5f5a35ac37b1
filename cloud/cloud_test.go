package cloud

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestStoresKeepTheContract(t *testing.T) {
	eachServer(t, func(t *testing.T, s *server) {
		base := s.start(t)
		storetest.TestStore(t, func(t *testing.T) logstore.Store { return s.open(t, base) })
	})
}

// Names are stored exactly as in the log, even those that a common layer would escape.
func TestNamesStayWhatTheyAre(t *testing.T) {
	eachServer(t, func(t *testing.T, s *server) {
		store := s.open(t, s.start(t))
		ctx := context.Background()
		for _, name := range []string{"p=a%20b/x.parquet", "p=ä/ö.parquet", "p=a b/+#?&.parquet", `p="q"/x'y.parquet`} {
			if err := store.Put(ctx, name, []byte(name)); err != nil {
				t.Errorf("%s: %v", name, err)
				continue
			}
			if data, _, err := store.Get(ctx, name, 100); err != nil || string(data) != name {
				t.Errorf("%s: got %q, %v", name, data, err)
			}
			dir, listed := name[:len(name)-len(base(name))-1], ""
			for e, err := range store.List(ctx, dir, "") {
				if err != nil {
					t.Fatal(err)
				}
				listed = e.Name
			}
			if listed != name {
				t.Errorf("%s is listed as %q", name, listed)
			}
		}
	})
}

// A listing that starts after a name must not list the whole folder: logs are long, and committers often list their
// end.
func TestListingsBeginAtTheirStart(t *testing.T) {
	eachServer(t, func(t *testing.T, s *server) {
		store := s.open(t, s.start(t))
		o := store.Store.(*objects.Folder)
		for version := range int64(30) {
			if err := store.Put(t.Context(), deltalog.CommitName(version), nil); err != nil {
				t.Fatal(err)
			}
		}
		for after, want := range map[int64]int{24: 5, 29: 0} {
			listed, sent := 0, 0
			for _, err := range store.List(t.Context(), deltalog.Dir, deltalog.CommitName(after)) {
				if err != nil {
					t.Fatal(err)
				}
				listed++
			}
			q := objects.Query{
				Prefix: o.Prefix() + deltalog.Dir + "/", StartAfter: o.Prefix() + deltalog.CommitName(after),
			}
			for more := true; more; more = q.Token != "" {
				page, err := o.Backend().List(t.Context(), q)
				if err != nil {
					t.Fatal(err)
				}
				sent, q.Token = sent+len(page.Files), page.Next
			}
			if listed != want || sent > want+1 {
				t.Errorf("after version %d of 30: %d listed, %d sent", after, listed, sent)
			}
		}
	})
}

func base(name string) string {
	for i := len(name) - 1; i >= 0; i-- {
		if name[i] == '/' {
			return name[i+1:]
		}
	}
	return name
}

func TestWhatIsNoTable(t *testing.T) {
	for _, u := range []string{"", "http://b/x", "s3:///x", "s3://b/../x", "s3://b//x/./y", "file://", "s3://b/%"} {
		if _, err := Open(context.Background(), u); !errors.Is(err, ErrURL) {
			t.Errorf("%q: %v", u, err)
		}
	}
}

func TestLocalFolder(t *testing.T) {
	for _, name := range []string{t.TempDir(), "file://" + t.TempDir()} {
		store, err := Open(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		if err := store.PutIfAbsent(t.Context(), "a", nil); err != nil {
			t.Error(err)
		}
	}
}

// The command supports the same URLs as Open.
func TestCommandOpensURLs(t *testing.T) {
	if testing.Short() {
		t.Skip("short tests don't link the command")
	}
	eachServer(t, func(t *testing.T, s *server) {
		base := s.start(t)
		folder := fmt.Sprintf("tables/%d/t", folders.Add(1))
		store := s.at(t, base, folder)
		if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(0), createTable()); err != nil {
			t.Fatal(err)
		}
		add := `{"add":{"path":"a.parquet","partitionValues":{},"size":1,"modificationTime":0,"dataChange":true,` +
			`"stats":"{\"numRecords\":1,\"minValues\":{\"id\":%d},\"maxValues\":{\"id\":%d},` +
			`\"nullCount\":{\"id\":0}}"}}`
		if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(1),
			fmt.Appendf(nil, add+"\n"+strings.Replace(add, "a.parquet", "b.parquet", 1), 1, 1, 7, 9)); err != nil {
			t.Fatal(err)
		}
		run := exec.Command(buildCommand(t), "files", s.table(base, folder), "--where", "id = 8", "--count",
			"--format", "json")
		out, err := run.CombinedOutput()
		if want := `{"version":1,"total":2,"count":1}`; err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("%v, %s, want %s", err, out, want)
		}
	})
}

var built struct {
	once sync.Once
	name string
	err  error
}

func buildCommand(t *testing.T) string {
	built.once.Do(func() {
		dir, err := os.MkdirTemp("", "")
		built.name, built.err = filepath.Join(dir, "deltaskip"), err
		if err == nil {
			var out []byte
			if out, err = exec.Command("go",
				"build", "-o", built.name, "./cmd/deltaskip").CombinedOutput(); err != nil {
				built.err = fmt.Errorf("%w: %s", err, out)
			}
		}
	})
	if built.err != nil {
		t.Fatal(built.err)
	}
	return built.name
}
