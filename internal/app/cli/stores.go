package cli

import (
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/catalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/store/localpath"
	"github.com/deltaskip/deltaskip/logstore"
)

// OpenLocalInCatalog opens a table that the catalog keeps in a local folder.
func OpenLocalInCatalog(
	ctx context.Context, client *catalog.Client, table string, o catalog.Options,
) (catalog.Folder, error) {
	name, err := catalog.ParseName(table)
	if err != nil {
		return nil, err
	}
	store, err := client.Open(ctx, name, o)
	if errors.Is(err, catalog.ErrNoStorage) {
		return nil, errors.Join(err, errLocalBuild)
	}
	return store, err
}

// A Store is the store of an open table.
type Store = base.Store

var errLocalBuild = base.Usagef("this build opens local directories only; for S3, Google Cloud Storage, "+
	"Azure and HDFS, install the other build of the command: go install %s@latest", cloudProgram)

// OpenLocal opens the folder of a table.
func OpenLocal(_ context.Context, dir string, follow []string) (base.Store, error) {
	if localpath.IsRemote(dir) {
		return nil, errLocalBuild
	}
	store, err := logstore.OpenLocal(dir, follow...)
	if err != nil {
		return nil, err
	}
	return store, nil
}
