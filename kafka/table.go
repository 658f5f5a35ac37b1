package kafka

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
)

const (
	// vacuumProperty lets the sink delete the files that a table no longer needs.
	vacuumProperty = "deltaskip.kafka.vacuum"
	firstCleanUp   = time.Hour
	cleanUpEvery   = 24 * time.Hour
)

// properties returns the properties of a table that gets many small commits from several processes.
func properties() map[string]string {
	return map[string]string{
		"deltaskip.sharedVersions": "true", "delta.autoOptimize.autoCompact": "true",
		"delta.checkpointInterval": "100", vacuumProperty: "true",
	}
}

func (s *Sink) tableOptions(cacheBytes int64) deltaskip.Options {
	o := deltaskip.Options{
		MaxCacheBytes: cacheBytes, MaxFileBytes: cacheBytes / 8,
		OnError: func(err error) { s.c.Logger.Warn("work in the background failed", "err", err) },
	}
	o.Commit.Budget = s.c.SessionTimeout // then the failure shows in the log and at /readyz, and another attempt begins
	return o
}

// open opens the table. If there is none, it creates one if the columns are known.
func (s *Sink) open(ctx context.Context) (err error) {
	if s.table != nil {
		return nil
	}
	s.table, err = deltaskip.Open(ctx, s.c.Table, s.tableOptions(s.c.CacheBytes))
	switch {
	case !errors.Is(err, deltaskip.ErrNoTable):
		return err
	case s.c.Schema != nil:
		return s.create(ctx, s.c.Schema)
	}
	return nil
}

// create creates the table, unless another instance has done so. The sink's own columns come last.
func (s *Sink) create(ctx context.Context, columns *arrow.Schema) error {
	d := deltaskip.Definition{Properties: properties()}
	d.Properties["delta.enableDeletionVectors"] = "true"
	maps.Copy(d.Properties, s.c.Properties)
	if s.c.DateFrom != "" {
		d.PartitionBy = []string{s.c.DateColumn}
	}
	own := s.ownColumns()
	fields := slices.DeleteFunc(columns.Fields(), func(f arrow.Field) bool { return indexOf(own, f.Name) >= 0 })
	table, err := deltaskip.Create(ctx, s.c.Table, arrow.NewSchema(append(fields, own...), nil), d,
		s.tableOptions(s.c.CacheBytes))
	if errors.Is(err, deltaskip.ErrMismatch) { // the other instance saw other messages
		table, err = deltaskip.Open(ctx, s.c.Table, s.tableOptions(s.c.CacheBytes))
	}
	s.table = table
	return err
}

// ownColumns returns the columns whose values the sink adds to each row.
func (s *Sink) ownColumns() (fields []arrow.Field) {
	add := func(name string, t arrow.DataType) {
		fields = append(fields, arrow.Field{Name: name, Type: t, Nullable: true})
	}
	if s.c.KafkaColumns {
		add("kafka_partition", arrow.PrimitiveTypes.Int32)
		add("kafka_offset", arrow.PrimitiveTypes.Int64)
		add("kafka_timestamp", arrow.FixedWidthTypes.Timestamp_us)
	}
	if s.c.Format == Debezium && len(s.c.Keys) == 0 {
		add("debezium_op", arrow.BinaryTypes.String)
	}
	if s.c.DateFrom != "" {
		add(s.c.DateColumn, arrow.FixedWidthTypes.Date32)
	}
	return fields
}

func indexOf(fields []arrow.Field, name string) int {
	return slices.IndexFunc(fields, func(f arrow.Field) bool { return strings.EqualFold(f.Name, name) })
}

// union returns the fields of a, and those that only b has, at any depth.
func union(a, b []arrow.Field) []arrow.Field {
	all := slices.Clone(a)
	for _, f := range b {
		if i := indexOf(a, f.Name); i >= 0 {
			all[i].Type = unionOfTypes(a[i].Type, f.Type)
		} else {
			all = append(all, f)
		}
	}
	return all
}

func unionOfTypes(a, b arrow.DataType) arrow.DataType {
	if a.ID() != b.ID() {
		return a
	}
	switch a := a.(type) {
	case *arrow.StructType:
		return arrow.StructOf(union(a.Fields(), b.(*arrow.StructType).Fields())...)
	case *arrow.ListType:
		element := a.ElemField()
		element.Type = unionOfTypes(element.Type, b.(*arrow.ListType).Elem())
		return arrow.ListOfField(element)
	case *arrow.MapType:
		value := a.ItemField()
		value.Type = unionOfTypes(value.Type, b.(*arrow.MapType).ItemType())
		return arrow.MapOfFields(a.KeyField(), value)
	}
	return a
}

// cleanUp deletes unused files from time to time, like VACUUM, in tables that ask for it. It returns when ctx is done.
func (s *Sink) cleanUp(ctx context.Context) {
	for sleep(ctx, time.Until(s.cleanAt)) {
		for _, table := range []*deltaskip.Table{s.table, s.letters} {
			if table == nil || table.Head().Metadata.Configuration[vacuumProperty] != "true" {
				continue
			}
			var files, bytes int64
			unused, err := table.UnusedFiles(ctx)
			if err == nil {
				files, bytes, err = unused.Delete(ctx)
			}
			if ctx.Err() != nil {
				return // the next attempt does it
			} else if err != nil {
				s.c.Logger.Warn("deleting unused files failed", "err", err)
			}
			s.c.Logger.Info("deleted unused files", "files", files, "bytes", bytes)
		}
		s.cleanAt = time.Now().Add(cleanUpEvery)
	}
}
