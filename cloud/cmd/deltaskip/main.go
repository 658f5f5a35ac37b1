// Command deltaskip is the main module's command deltaskip, with support for tables in object stores:
//
//	deltaskip files 's3://bucket/events?region=eu-central-1' --where "id < 50"
package main

import (
	"context"

	"github.com/deltaskip/deltaskip/cloud"
	"github.com/deltaskip/deltaskip/internal/app/cli"
	"github.com/deltaskip/deltaskip/internal/store/localpath"
)

func main() { cli.Main(open, cloud.OpenInCatalog) }

// open opens a table by URL or local path.
func open(ctx context.Context, table string, follow []string) (cli.Store, error) {
	if localpath.IsRemote(table) {
		return cloud.Open(ctx, table)
	}
	return cli.OpenLocal(ctx, table, follow)
}
