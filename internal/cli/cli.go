// Package cli keeps its names for the module cloud of release fe59008.
//
// Deprecated: Use internal/app/cli.
package cli

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/app/cli"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

// A Store is the store of an open table.
type Store = cli.Store

// Main runs the command with the arguments of the process, and exits.
func Main(open base.OpenStore) { cli.Main(open, cli.OpenLocalInCatalog) }

// OpenLocal opens the folder of a table.
func OpenLocal(ctx context.Context, dir string, follow []string) (Store, error) {
	return cli.OpenLocal(ctx, dir, follow)
}
