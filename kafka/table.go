package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
)

const (
	vacuumProperty    = "deltaskip.kafka.vacuum" // asks for a daily VACUUM; new tables have deltaskip.autoVacuum
	firstCleanUp      = time.Hour                // after the start
	cleanUpEvery      = 24 * time.Hour
	lettersCacheBytes = 16 << 20
)

func (s *Sink) tableOptions(cacheBytes int64) deltaskip.Options {
	o := deltaskip.Options{
		MaxCacheBytes: cacheBytes,
		MaxFileBytes:  cacheBytes / 8,
		CacheDir:      s.config.CacheDir,
		MaxDiskBytes:  s.config.DiskBytes,
		NoMaintenance: s.isProbing, // closing the table would wait for it, before the first message
		Logger:        s.config.Logger,
		OnError:       s.onTableError,
	}
	// After this time, a failure shows in the log and at /readyz, and another attempt begins.
	o.Commit.Budget = s.config.SessionTimeout
	o.Commit.SharedLimit = s.fleet.limit
	return o
}

// onTableError logs an error of work in the background. A lost commit also ends the attempt, because the table's
// offsets may have moved back. Otherwise only the next message of the same partition would reveal that.
func (s *Sink) onTableError(err error) {
	if !errors.Is(err, conflict.ErrOverwritten) {
		s.config.Logger.Warn("work in the background failed", "err", err)
		return
	}
	s.config.Logger.Error("a commit was overwritten: messages are missing if it had dead letters, "+
		"or if a later batch of their partition is committed already. The others are written again", "err", err)
	select {
	case s.overwritten <- err:
	default: // one report is enough
	}
}

// mainOptions returns the options of the table for the messages.
func (s *Sink) mainOptions() deltaskip.Options {
	o := s.tableOptions(s.config.CacheBytes)
	o.MaxCacheBytes -= s.config.spareCacheBytes()
	return o
}

// openTable opens the table. If there is none, it creates one if columns is not nil, and otherwise leaves s.table nil.
func (s *Sink) openTable(ctx context.Context, columns *arrow.Schema) error {
	table, err := deltaskip.Open(ctx, s.config.Table, s.mainOptions())
	if errors.Is(err, deltaskip.ErrNoTable) {
		if columns == nil {
			return nil
		}
		table, err = s.createTable(ctx, columns)
		if errors.Is(err, deltaskip.ErrMismatch) { // another instance was first, and saw other messages
			return s.openTable(ctx, nil)
		}
	}
	s.table = table
	return err
}

// createTable creates the table, with the sink's own columns last.
func (s *Sink) createTable(ctx context.Context, columns *arrow.Schema) (*deltaskip.Table, error) {
	d := deltaskip.Definition{Properties: s.config.tableProperties()}
	if s.config.DateFrom != "" {
		d.PartitionBy = []string{s.config.DateColumn}
	}
	own := s.ownColumns()
	fields := slices.DeleteFunc(columns.Fields(), func(f arrow.Field) bool { return indexOf(own, f.Name) >= 0 })
	if s.config.needsMapping(d.Properties, fields) {
		d.Properties = s.config.withMapping(d.Properties)
	}
	if key := declaredKey(s.config.Keys, fields); key != "" && !s.config.sets(keysProperty) {
		d.Properties[keysProperty] = key
	}
	if warning := s.config.longLogWarning(); warning != "" {
		s.config.Logger.Warn(warning)
	}
	schema := arrow.NewSchema(append(fields, own...), nil)
	return deltaskip.Create(ctx, s.config.Table, schema, d, s.mainOptions())
}

// openLetters opens or creates the table of dead letters.
func (s *Sink) openLetters(ctx context.Context) error {
	d := deltaskip.Definition{Properties: s.config.defaultProperties()}
	o := s.tableOptions(lettersCacheBytes)
	// The properties are only defaults, so CreateFor must not warn if an existing table has others. It still checks the
	// columns, and reports a store that fails.
	if existing, err := deltaskip.Open(ctx, s.config.DeadLetters, o); err == nil {
		existing.Close()
		d.Properties = nil
	}
	table, err := deltaskip.CreateFor[letter](ctx, s.config.DeadLetters, d, o)
	if err != nil {
		return fmt.Errorf("opening the table of dead letters: %w", err)
	}
	s.letters = table
	return nil
}

func (s *Sink) openTables() []*deltaskip.Table {
	tables := []*deltaskip.Table{s.table, s.letters}
	return slices.DeleteFunc(tables, func(table *deltaskip.Table) bool { return table == nil })
}

// cleanUp deletes their own unused files from time to time in tables that ask for it. It returns when ctx is done.
func (s *Sink) cleanUp(ctx context.Context) {
	for sleep(ctx, time.Until(s.nextCleanUp)) {
		for _, table := range s.openTables() {
			if table.Head().Metadata.Configuration[vacuumProperty] != "true" {
				continue
			}
			err := s.deleteUnusedFiles(ctx, table)
			if ctx.Err() != nil {
				return // the clean-up is still due, so the next attempt does it
			}
			if err != nil {
				s.config.Logger.Warn("deleting unused files failed", "err", err)
			}
		}
		s.nextCleanUp = time.Now().Add(cleanUpEvery)
	}
}

func (s *Sink) deleteUnusedFiles(ctx context.Context, table *deltaskip.Table) error {
	unused, err := table.UnusedFiles(ctx)
	if err != nil {
		return err
	}
	s.config.Logger.Info("deleting unused files", "files", len(unused.Files), "bytes", unused.Bytes)
	_, _, err = unused.Delete(ctx)
	return err
}
