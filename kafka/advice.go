package kafka

import (
	"fmt"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// Errors and warnings quote the commands that repair a table. The sink has only a store, so TABLE stands for its URL.

// alter returns a command that alters the table, with each flag's value quoted for a shell.
func alter(args ...string) string {
	var command strings.Builder
	command.WriteString("deltaskip alter TABLE")
	for _, arg := range args {
		if !strings.HasPrefix(arg, "--") {
			arg = fmt.Sprintf("'%s'", strings.ReplaceAll(arg, "'", `'\''`))
		}
		command.WriteString(" " + arg)
	}
	return command.String()
}

// afterMapping returns a command after the one that turns on column mapping, unless the table has that.
func (b *builder) afterMapping(command string) string {
	if hasMapping(b.properties) {
		return command
	}
	return alter("--set", mappingProperty+"=name") + " && " + command
}

func (b *builder) renameCommand(r rename) string {
	return b.afterMapping(alter("--rename-column", schema.QuoteName(r.from)+"="+schema.QuoteName(r.to)))
}

func addCommand(f sourceField) string {
	column := schema.QuoteName(f.Name) + " " + f.Type
	if f.Fill == "" {
		return alter("--add-column", column)
	}
	return alter("--add-column", column, "--using", f.literal())
}

func typeCommand(path string, to schema.Type, more ...string) string {
	return alter(append([]string{"--change-type", path + " " + to.String()}, more...)...)
}
