package catalog

import (
	"context"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/sink"
	"github.com/deltaskip/deltaskip/internal/testing/ucserver"
	"github.com/deltaskip/deltaskip/logstore"
)

// Files are streamed to the folder, except for commits: no upload bypasses the catalog.
func TestUploads(t *testing.T) {
	folder, err := logstore.OpenLocal(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := folder.PutIfAbsent(ctx, deltalog.CommitName(0),
		text("zero", createdAt0, protocol0, metadata0)); err != nil {
		t.Fatal(err)
	}
	server := ucserver.New(t)
	registered := server.Create(name0, location, folder, properties0)
	name, _ := ParseName(name0)
	s, err := client(t, server, ClientOptions{}).Open(ctx, name, Options{
		Storage: func(context.Context, string, *Credentials) (Folder, error) { return folder, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, tt := range []struct {
		name             string
		absent, streamed bool
		err              error
		latest           int64
	}{
		{name: "data.parquet", streamed: true},
		{name: "data.parquet", absent: true, streamed: true, err: logstore.ErrExists},
		{name: deltalog.CommitName(1), err: deltalog.ErrCatalogManaged},
		{name: deltalog.CommitName(1), absent: true, latest: 1},
	} {
		create := sink.Create
		if tt.absent {
			create = sink.CreateIfAbsent
		}
		file, err := create(ctx, s, tt.name)
		if err != nil {
			t.Fatal(err)
		}
		file.Write(text("one", begun+1_000_000, add("one")))
		held := file.Held()
		wantError(t, file.Commit(), tt.err)
		if (held == 0) != tt.streamed || registered.Latest() != tt.latest {
			t.Errorf("%+v: %d bytes were in memory, and the catalog has version %d", tt, held, registered.Latest())
		}
	}
}
