package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

// groups orders the subcommands in deltaskip --help. Each line has names, a colon, and what the commands do. The other
// commands share the last line.
var groups = []struct {
	title string
	lines []string
}{
	{"Explain and avoid conflicts", []string{
		"check: Find the commit that a job conflicts with, and what helps",
		"history: Show which commits raced, and which conflicts were needless",
		"disjoint: Show which of several predicates may touch the same file",
	}},
	{"Read and write rows, as Parquet, Arrow, JSON lines or CSV", []string{
		"read, changes: Print rows, or what commits changed",
		"append, upsert: Add rows, or replace them by key",
		"update, merge: Set columns to values or SQL expressions, or run a MERGE",
		"overwrite, delete: Replace or delete rows, after confirmation",
	}},
	{"Look at a table", []string{
		"log, snapshot: List the commits, or describe one version",
		"files, stats, dv: Show the files, their statistics and their deleted rows",
		"doctor: Test whether the table's store has what writers need",
	}},
	{"Maintain a table", []string{
		"alter, restore: Change properties and columns, or go back to a version",
		"compact, clean: Merge small files (optimize), delete unused ones (vacuum)",
	}},
}

// overview returns the text of deltaskip --help. It fits 24 lines of 80 columns, so it leaves the flags to the help of
// each subcommand.
func overview(root *cobra.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s.\n\nUsage: deltaskip COMMAND TABLE [flags]\n", root.Short)
	var listed, others []string
	for _, g := range groups {
		fmt.Fprintf(&b, "%s:\n", g.title)
		for _, line := range g.lines {
			names, text, _ := strings.Cut(line, ": ")
			fmt.Fprintf(&b, "  %-18s %s\n", names, text)
			listed = append(listed, strings.Split(names, ", ")...)
		}
	}
	for _, c := range root.Commands() {
		if c.IsAvailableCommand() && !slices.Contains(listed, c.Name()) {
			others = append(others, c.Name())
		}
	}
	fmt.Fprintf(&b, "Also: %s, --version\n\n", strings.Join(others, ", "))
	b.WriteString("Did a job fail with a conflict? Run: deltaskip check TABLE --error message.txt\n")
	b.WriteString("deltaskip COMMAND --help shows the flags, such as --json, and examples.\n")
	return b.String()
}

// setHelp makes the root print its overview. Subcommands keep cobra's help, with flags wrapped like all other text.
func setHelp(root *cobra.Command) {
	wrapped := fmt.Sprintf(".FlagUsagesWrapped %d", base.Width)
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages", wrapped))
	usual := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if cmd != root {
			usual(cmd, args)
			return
		}
		fmt.Fprint(cmd.OutOrStdout(), overview(root))
	})
}

// noteAlias gives our name for a command that was called by its name in SQL. For vacuum it also sets --files,
// because VACUUM deletes data files.
func noteAlias(a *base.App, cmd *cobra.Command) error {
	if !cmd.HasAlias(cmd.CalledAs()) {
		return nil
	}
	a.Note(fmt.Sprintf("%s is %s.", cmd.CalledAs(), ourNames[cmd.CalledAs()]))
	if cmd.CalledAs() == "vacuum" && !cmd.Flags().Changed("files") {
		return cmd.Flags().Set("files", "true")
	}
	return nil
}

// ourNames has the subcommands for statements that people know from SQL.
var ourNames = map[string]string{
	"vacuum":   "deltaskip clean TABLE --files",
	"optimize": "deltaskip compact TABLE",
	"optimise": "deltaskip compact TABLE",
	"reorg":    "deltaskip compact TABLE --purge",
	"describe": "deltaskip snapshot TABLE",
	"detail":   "deltaskip snapshot TABLE",
	"select":   "deltaskip read TABLE",
	"insert":   "deltaskip append TABLE FILE",
	"create":   "deltaskip append TABLE FILE --create",
}

// checkSQLName returns an error with our name for a statement of SQL that has no alias. It runs before the flags are
// parsed, so that an error about a flag doesn't hide it.
func checkSQLName(root *cobra.Command, args []string) error {
	cmd, _, _ := root.Find(args)
	for i, arg := range args {
		switch words := strings.ToLower(strings.Join(args[i:min(i+2, len(args))], " ")); {
		case words == "describe history" && i+2 < len(args):
			return base.Usagef("use deltaskip log TABLE, or deltaskip history TABLE for the commits that raced")
		case words == "describe detail" && i+2 < len(args):
			return base.Usagef("use %s", ourNames["detail"])
		case cmd == root && ourNames[strings.ToLower(arg)] != "" && args[0] != "help" && !strings.HasPrefix(args[0],
			"__"):
			return base.Usagef("unknown command %q; use %s", arg, ourNames[strings.ToLower(arg)])
		}
	}
	return nil
}
