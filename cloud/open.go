package cloud

import (
	"context"
	"fmt"

	"github.com/deltaskip/deltaskip/cloud/azurestore"
	"github.com/deltaskip/deltaskip/cloud/gcsstore"
	"github.com/deltaskip/deltaskip/cloud/hdfsstore"
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/cloud/s3store"
	"github.com/deltaskip/deltaskip/internal/store/localpath"
	"github.com/deltaskip/deltaskip/internal/store/urlsecret"
	"github.com/deltaskip/deltaskip/logstore"
)

// ErrURL matches the error of Open for an invalid or unsupported URL.
var ErrURL = objects.ErrURL

// Open opens the folder of a table:
//
//	s3://BUCKET/PATH           parameters as for [s3store.Open]: region, profile, endpoint, kmskeyid, …
//	gs://BUCKET/PATH           parameters as for [gcsstore.Open]
//	azblob://CONTAINER/PATH    account from the environment, or from parameters as for [azurestore.Open]
//	hdfs://HOST/PATH           Hadoop, by WebHDFS; parameters as for [hdfsstore.Open]
//	PATH, file:///PATH         a local directory, as for [logstore.OpenLocal]
//
// Where Spark commits to s3://BUCKET/PATH by a lock table, the URL has to name it: lock_table=NAME, and lock_region,
// lock_endpoint and lock_path if [LockTable] doesn't have the right defaults.
//
// It also opens tables by the names that Spark prints, which may have the same parameters:
//
//	s3a://BUCKET/PATH, s3n://…
//	abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/PATH, wasbs://CONTAINER@ACCOUNT.blob.core.windows.net/PATH
//
// In these names, as in Hadoop, characters aren't escaped: %20 stands for itself.
//
// Open sends no request to the store. If the bucket is missing, the first use of the store fails. The caller closes the
// store.
func Open(ctx context.Context, table string) (*Store, error) {
	if table != "" && !localpath.IsRemote(table) {
		return openDirectory(table)
	}
	u, err := objects.ParseTable(table)
	if err != nil {
		return nil, err
	}
	switch u.Scheme {
	case "s3":
		return s3store.Open(ctx, table, s3store.Options{})
	case "gs":
		return gcsstore.Open(ctx, table, gcsstore.Options{})
	case "azblob":
		return azurestore.Open(ctx, table, azurestore.Options{})
	case "hdfs", "webhdfs", "swebhdfs":
		return hdfsstore.Open(ctx, table, hdfsstore.Options{})
	}
	return nil, fmt.Errorf("cloud: %w: %q: the scheme must be s3://, gs://, azblob://, hdfs://, file://, "+
		"or another that Spark prints for these stores", ErrURL, table)
}

func openDirectory(table string) (*Store, error) {
	dir, err := localpath.Of(table)
	if err != nil {
		return nil, fmt.Errorf("cloud: %w: %q: %w", ErrURL, urlsecret.Hide(table), err)
	}
	local, err := logstore.OpenLocal(dir)
	if err != nil {
		return nil, err
	}
	return objects.Wrap(local, local.Close), nil
}
