package catalog

import (
	"context"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/testing/ucserver"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func defineWith(properties map[string]string) func(Required) ([]action.Action, error) {
	return func(r Required) ([]action.Action, error) {
		maps.Copy(r.Properties, properties)
		columns := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64, Nullable: true}}, nil)
		return definition.New(columns, definition.Options{
			Features: r.Features, Properties: r.Properties, ClusterBy: []string{"id"}, Description: "events",
		})
	}
}

// A table is created once, whatever happens to the answers, and is then like any other.
func TestCreate(t *testing.T) {
	for name, faults := range map[string][]ucserver.Fault{
		"without faults": nil, "answer lost": {ucserver.None, ucserver.Lose},
		"request lost": {ucserver.None, ucserver.Drop},
		"late":         {ucserver.None, ucserver.Late}, "500": {ucserver.None, ucserver.FailAfter, ucserver.None},
	} {
		t.Run(name, func(t *testing.T) {
			server := ucserver.New(t)
			server.Plan = onPost(faults...)
			folders := map[string]*storetest.Mem{}
			server.Place = func(id string) (string, logstore.Store) {
				folders["mem://"+id] = &storetest.Mem{}
				return "mem://" + id, folders["mem://"+id]
			}
			o := Options{Storage: func(_ context.Context, location string, _ *Credentials) (Folder, error) {
				return open0{folders[location]}, nil
			}}
			c := client(t, server, ClientOptions{})
			want, _ := ParseName(name0)
			s, err := c.Create(ctx, want, defineWith(map[string]string{"delta.enableRowTracking": "true"}), o)
			if err != nil {
				t.Fatal(err)
			}
			table := liveTable(t, s.(*Store))
			if _, err := table.Append(ctx, batchOf(t, 1, 2, 3)); err != nil {
				t.Error(err)
			}
			table.Close()
			if err := s.Close(); err != nil {
				t.Error(err)
			}
			registered := server.Table(name0)
			if registered.Latest() != 1 || registered.Unpublished() != 0 ||
				registered.Properties()["delta.rowTracking.rowIdHighWaterMark"] != "2" {
				t.Errorf("version %d, %v", registered.Latest(), registered.Properties())
			}
			_, err = c.Create(ctx, want, defineWith(nil), o)
			wantError(t, err, ErrTaken)
		})
	}
}

// A server may name a local folder that doesn't exist yet.
func TestCreateMakesTheLocalFolder(t *testing.T) {
	dir := t.TempDir()
	place := &stagingTable{ID: "id", Location: "file://" + path.Join("/", filepath.ToSlash(dir), "tables/id")}
	check(t, (&Client{}).writeFirst(ctx, place, nil, 1, Options{}))
	_, err := os.Stat(filepath.Join(dir, "tables/id/_delta_log/00000000000000000000.json"))
	check(t, err)
}

// What the catalog requires is checked before anything is written.
func TestIncompleteDefinitionIsRefused(t *testing.T) {
	server := ucserver.New(t)
	folder := &storetest.Mem{}
	server.Place = func(string) (string, logstore.Store) { return location, folder }
	want, _ := ParseName(name0)
	_, err := client(t, server, ClientOptions{}).Create(ctx, want,
		defineWith(map[string]string{"delta.checkpointPolicy": "classic"}), Options{
			Storage: func(context.Context, string, *Credentials) (Folder, error) { return open0{folder}, nil },
		})
	if err == nil || !strings.Contains(err.Error(), "delta.checkpointPolicy=v2") {
		t.Error(err)
	}
	if versions(t, folder) != nil || server.Requests()[http.MethodPost+" table"] != 0 {
		t.Error("the table was created nevertheless")
	}
}
