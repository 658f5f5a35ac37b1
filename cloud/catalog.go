package cloud

import (
	"context"
	"fmt"
	"strings"

	"github.com/deltaskip/deltaskip/catalog"
	"github.com/deltaskip/deltaskip/cloud/azurestore"
	"github.com/deltaskip/deltaskip/cloud/gcsstore"
	"github.com/deltaskip/deltaskip/cloud/s3store"
)

// OpenInCatalog opens a table by its name in a catalog, such as uc://main.sales.orders. The catalog gives access to the
// table's folder, but doesn't say where an S3 bucket is. So the name may have the parameters of [Open] for S3, such as
// uc://main.sales.orders?region=eu-central-1. Without them, AWS_REGION and AWS_ENDPOINT_URL count.
//
// o.Storage is ignored. The caller closes the store.
func OpenInCatalog(ctx context.Context, c *catalog.Client, table string, o catalog.Options) (catalog.Folder, error) {
	table, parameters, _ := strings.Cut(table, "?")
	name, err := catalog.ParseName(table)
	if err != nil {
		return nil, err
	}
	o.Storage = func(ctx context.Context, location string, credentials *catalog.Credentials) (catalog.Folder, error) {
		return openLocation(ctx, location, parameters, credentials)
	}
	return c.Open(ctx, name, o)
}

// openLocation opens a folder with credentials from a catalog.
func openLocation(ctx context.Context, location, parameters string, c *catalog.Credentials) (catalog.Folder, error) {
	switch scheme, _, _ := strings.Cut(strings.ToLower(location), ":"); scheme {
	case "s3", "s3a", "s3n":
		return s3store.Storage(parameters)(ctx, location, c)
	case "gs":
		return gcsstore.Storage(parameters)(ctx, location, c)
	case "abfss", "abfs", "wasbs", "wasb":
		return azurestore.Storage(parameters)(ctx, location, c)
	case "file":
		return Open(ctx, location)
	}
	return nil, fmt.Errorf("cloud: %w: %q: the catalog gives a location with an unknown scheme", ErrURL, location)
}
