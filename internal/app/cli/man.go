package cli

import (
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

func manCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "man DIR",
		Short: "Write manual pages, one for each command",
		Long: `man writes the manual pages deltaskip.1, deltaskip-files.1 and so on to DIR. It creates
the directory if necessary. If SOURCE_DATE_EPOCH is set, the pages have that date, which makes
package builds reproducible.`,
		Example: `  deltaskip man ./man1
  deltaskip man ~/.local/share/man/man1 && man deltaskip-check`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return base.Usagef("give one DIR, not %d arguments", len(args))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			date, err := manualDate()
			if err != nil {
				return err
			}
			header := &doc.GenManHeader{
				Title: "DELTASKIP", Section: "1", Source: "deltaskip", Manual: "deltaskip", Date: &date,
			}
			root := cmd.Root()
			root.DisableAutoGenTag = true
			return doc.GenManTree(root, header, args[0])
		},
	}
}

// manualDate returns the date of the pages in UTC. Package doc would show SOURCE_DATE_EPOCH in the machine's zone.
func manualDate() (time.Time, error) {
	epoch := os.Getenv("SOURCE_DATE_EPOCH")
	if epoch == "" {
		return time.Now().UTC(), nil
	}
	seconds, err := strconv.ParseInt(epoch, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("SOURCE_DATE_EPOCH is %q: set it to a number of seconds since 1970", epoch)
	}
	return time.Unix(seconds, 0).UTC(), nil
}
