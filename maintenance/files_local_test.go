package maintenance_test

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/symlink"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A file that the table reaches only through a symbolic link is in use.
func TestFilesBehindLinksStay(t *testing.T) {
	dir, outside := t.TempDir(), t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(name, text string) {
		must(os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o777))
		must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666))
	}
	commit := `{"protocol":{"minReaderVersion":1,"minWriterVersion":2}}` + "\n" +
		`{"metaData":{"id":"t","format":{"provider":"parquet"},"partitionColumns":[],"configuration":{},` +
		`"schemaString":"{\"type\":\"struct\",\"fields\":[]}"}}` + "\n"
	absolute := &url.URL{Scheme: "file", Path: filepath.ToSlash(filepath.Join(outside, "back"))}
	paths := []string{"relative/a%20b", "relative/chained", "absolute/c", "file", absolute.String(), "lost"}
	paths = append(paths, absolute.EscapedPath()+"-without-scheme")
	for _, path := range paths {
		commit += fmt.Sprintf(`{"add":{"path":%q,"partitionValues":{},"size":1,"dataChange":true}}`+"\n", path)
	}
	write("log/00000000000000000000.json", commit)
	for _, name := range []string{"a b", "c", "d", "e", "f", "g", "unused"} {
		write("archive/"+name, "x")
	}
	for link, target := range map[string]string{
		deltalog.Dir: "log", "relative": "archive", "absolute": filepath.Join(dir, "archive"), "file": "archive/d",
		"archive/chained": "e", "lost": "nowhere",
	} {
		symlink.Create(t, target, filepath.Join(dir, link))
	}
	must(os.Symlink(filepath.Join(dir, "archive", "f"), filepath.Join(outside, "back")))
	must(os.Symlink(filepath.Join(dir, "archive", "g"), filepath.Join(outside, "back-without-scheme")))
	store, err := logstore.OpenLocal(dir)
	must(err)
	defer store.Close()
	later := maintenance.FilesOptions{Now: time.Now().Add(30 * day)}
	for _, s := range []logstore.Store{store, walkingWrapper{store, store}} {
		u, err := findWhateverTheName(t.Context(), deltalog.Open(s, deltalog.Options{}), later)
		must(err)
		if len(u.Files) != 1 || u.Files[0].Name != "archive/unused" {
			t.Errorf("unused in a %T: %v", s, u.Files)
		}
	}
}

// A walkingWrapper passes on only what a VACUUM asks for, and knows nothing of links.
type walkingWrapper struct {
	logstore.Store
	logstore.Walker
}

func (w walkingWrapper) Unwrap() logstore.Store { return w.Store }

func TestEscapedPartitionsAndTemporaryFilesAreFound(t *testing.T) {
	table := newTable(t, nil)
	table.commit(&action.Metadata{
		ID: "t", PartitionColumns: []string{"_a:b"},
		SchemaString: `{"type":"struct","fields":[{"name":"id","type":"long"},{"name":"_a:b","type":"string"}]}`,
	})
	temporary := []string{".doctor-0123456789abcdef-x.tmp", "p=1/.part-1.parquet.0123456789abcdef.tmp"}
	data := []string{"_a%3Ab=1/old", "_a:b=1/old"}
	others := []string{".notes.tmp", "_other/.x.0123456789abcdef.tmp", "_b%3Ab=1/old"}
	for _, name := range slices.Concat(temporary, data, others) {
		table.put(name)
	}
	for age, want := range map[time.Duration][]string{
		2 * time.Hour: nil, 2 * day: temporary, 8 * day: slices.Sorted(slices.Values(slices.Concat(temporary, data))),
	} {
		table.at(start.Add(age))
		if got := table.unused(maintenance.FilesOptions{}); !slices.Equal(got, want) {
			t.Errorf("after %v: %v, want %v", age, got, want)
		}
	}
}

// With an invalid retention, checkpoints go on, and nothing is deleted.
func TestInvalidPropertiesStopOnlyDeletions(t *testing.T) {
	table := newTable(t, map[string]string{"delta.deletedFileRetentionDuration": "168h"})
	table.commit(table.remove("f0"))
	if _, err := maintenance.Checkpoint(t.Context(), table.log, maintenance.CheckpointOptions{}); err != nil {
		t.Error(err)
	}
	_, cleaning := maintenance.CleanLog(t.Context(), table.log, maintenance.LogOptions{})
	_, finding := findWhateverTheName(t.Context(), table.log, maintenance.FilesOptions{})
	for _, err := range []error{cleaning, finding} {
		if err == nil || !strings.Contains(err.Error(), `is "168h", but must be an interval such as`) {
			t.Errorf("got %v", err)
		}
	}
}

func TestVacuumOnAFullDiskAsksForSpace(t *testing.T) {
	table := newTable(t, nil)
	table.put("unused")
	full := storetest.Faulty(table.store, storetest.OnCall(storetest.Put, 1, storetest.Fail(syscall.ENOSPC)))
	log := deltalog.Open(walkingWrapper{full, table.store}, deltalog.Options{})
	unused := must(findWhateverTheName(t.Context(), log, maintenance.FilesOptions{Now: start.Add(8 * day)}))
	deleted, _, err := unused.Delete(t.Context())
	if deleted != 0 || !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "needs a little space") {
		t.Errorf("%d files deleted: %v", deleted, err)
	}
}
