// Package rows has the commands that read and write rows: read, changes, log, append, upsert, merge, overwrite,
// update and delete. Package rowfile has the formats.
package rows

import (
	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

// app carries the commands of this package as its methods.
type app struct{ *base.App }

// Commands returns the subcommands of this package.
func Commands(shared *base.App) []*cobra.Command {
	a := &app{shared}
	return []*cobra.Command{
		a.readCommand(),
		a.changesCommand(),
		a.logCommand(),
		a.appendCommand(),
		a.upsertCommand(),
		a.mergeCommand(),
		a.overwriteCommand(),
		a.updateCommand(),
		a.deleteCommand(),
	}
}

// addUserMetadata adds the flag that all commands have which write rows.
func addUserMetadata(cmd *cobra.Command, text *string) {
	cmd.Flags().StringVar(text, "user-metadata", "", "put this `TEXT` into the commit, where deltaskip log shows it")
}
