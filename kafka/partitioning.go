package kafka

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// A partition column whose field no message has is a mistake in the settings. A field that is null is the message's
// own value.

// partitionsFromMessages returns the partition columns that only a field of a message can fill.
func (a *attempt) partitionsFromMessages() []string {
	own := a.ownColumns()
	return slices.DeleteFunc(slices.Clone(a.head.Metadata.PartitionColumns), func(column string) bool {
		if a.config.isDateColumn(column) {
			return a.config.DateFrom == timestampColumn
		}
		i := indexOf(a.columns, column)
		return i < 0 || indexOf(own, column) >= 0 || hasDefault(a.columns[i]) || isGenerated(a.columns[i])
	})
}

// noticePartitionFields forgets the unfilled partition columns for which a row has a field.
func (b *builder) noticePartitionFields(row []byte) {
	b.unfilled = slices.DeleteFunc(b.unfilled, func(column string) bool {
		if b.config.isDateColumn(column) {
			return gjson.GetBytes(row, b.config.DateFrom).Exists()
		}
		for name := range gjson.ParseBytes(row).ForEach {
			if strings.EqualFold(name.Str, column) {
				return true
			}
		}
		return false
	})
}

// checkPartitionFields stops before a batch if no message of the attempt has had the field of a partition column.
func (b *builder) checkPartitionFields(full *batch) error {
	isWritten := func(x extra) bool { return !x.Deleted }
	if len(b.unfilled) == 0 || !slices.ContainsFunc(full.extras, isWritten) {
		return nil
	}
	column := b.unfilled[0]
	b.unfilled = nil // one doubt is enough
	return b.allow(doubt{
		loss: nullPartitions,
		reason: fmt.Sprintf("the messages have no field for the partition column %q, so queries by it would miss "+
			"their rows", column),
		remedy: "To fill it with a date, set --date-from and --date-column",
	})
}
