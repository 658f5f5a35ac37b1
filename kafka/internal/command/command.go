// Package command is deltaskip-kafka without the object stores, which take long to compile.
//
//	flags, environment, file ─► settings ─► clients and stores ─► kafka.Sink ─► log, /metrics, exit code
//
// Invariants:
//
//  1. No password, token or key is written to the log or to an error.
package command

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kfake"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// release is set by the linker.
var release string

// A Store is a store that has to be closed.
type Store interface {
	deltaskip.Store
	io.Closer
}

// A Command has the surroundings of the program.
type Command struct {
	Open           func(ctx context.Context, url string) (Store, error) // opens a table that is not a local folder
	Getenv         func(string) string
	Stdout, Stderr io.Writer
}

// Run runs the program until ctx is done. It returns the exit code: 0 after a clean stop, 1 after an error, and 2 for
// wrong settings.
func (c Command) Run(ctx context.Context, args []string) int {
	s := &settings{}
	flags := s.flags()
	err := s.parse(flags, args, c.Getenv)
	switch {
	case errors.Is(err, pflag.ErrHelp):
		fmt.Fprint(c.Stdout, usage, flags.FlagUsagesWrapped(100))
		return 0
	case err == nil && s.version:
		info, _ := debug.ReadBuildInfo()
		fmt.Fprintln(c.Stdout, "deltaskip-kafka", cmp.Or(release, info.Main.Version))
		return 0
	case err == nil && s.demo:
		var broker *kfake.Cluster
		if broker, err = s.startDemo(); err == nil {
			defer broker.Close()
		}
	}
	if err == nil {
		err = s.complete(c.Stderr)
	}
	if err != nil {
		fmt.Fprintf(c.Stderr, "deltaskip-kafka: %v. See --help.\n", err)
		return 2
	}
	if err := c.sink(ctx, s); err != nil {
		s.Logger.Error(err.Error())
		return 1
	}
	return 0
}

// complete checks the settings, and derives all of the sink's configuration but the stores.
func (s *settings) complete(log io.Writer) error {
	switch {
	case len(s.brokers) == 0 || s.Topic == "" || s.table == "":
		return errors.New("--brokers, --topic and --table are required")
	case s.deadLetters != "" && placeOf(s.deadLetters) == placeOf(s.table):
		return errors.New("--dead-letters needs a table of its own")
	case s.log == "json":
		s.Logger = slog.New(slog.NewJSONHandler(log, nil))
	case s.log == "text":
		s.Logger = slog.New(slog.NewTextHandler(log, nil))
	default:
		return errors.New("--log must be text or json")
	}
	// Sinks of two tables in one group would each get only some of the partitions.
	hash := sha256.Sum256([]byte(placeOf(s.table) + "\n" + s.AppID))
	s.Group = cmp.Or(s.Group, fmt.Sprintf("deltaskip-%s-%x", s.Topic, hash[:4]))
	s.BatchBytes, s.CacheBytes = s.batchMiB<<20, s.cacheMiB<<20
	if s.schema != "" {
		t, err := schema.ParseType("struct<" + s.schema + ">")
		if err == nil {
			s.Schema, err = schema.ToArrow(t.Nested.Fields)
		}
		if err != nil {
			return fmt.Errorf("--schema: %w", err)
		}
	}
	if err := s.connect(); err != nil {
		return err
	}
	check := s.Config
	check.Table = (*logstore.Local)(nil) // so that wrong settings leave no folder behind
	_, err := kafka.New(check)
	return err
}

// placeOf returns an absolute path, or a URL without its parameters.
func placeOf(table string) string {
	if folder, ok := folderOf(table); ok {
		folder, _ = filepath.Abs(folder)
		return folder
	}
	place, _, _ := strings.Cut(table, "?")
	return strings.TrimSuffix(place, "/")
}

func folderOf(table string) (string, bool) {
	folder := strings.TrimPrefix(table, "file://")
	return folder, !strings.Contains(folder, "://")
}

func (c Command) open(ctx context.Context, table string) (Store, error) {
	if folder, ok := folderOf(table); ok {
		return logstore.CreateLocal(folder)
	}
	return c.Open(ctx, table)
}

func (c Command) sink(ctx context.Context, s *settings) error {
	table, err := c.open(ctx, s.table)
	if err != nil {
		return fmt.Errorf("--table: %w", err)
	}
	defer table.Close()
	if s.Table = table; s.deadLetters != "" {
		letters, err := c.open(ctx, s.deadLetters)
		if err != nil {
			return fmt.Errorf("--dead-letters: %w", err)
		}
		defer letters.Close()
		s.DeadLetters = letters
	}
	sink, err := kafka.New(s.Config)
	if err != nil {
		return err
	}
	if s.listen != "" {
		listener, err := net.Listen("tcp", s.listen)
		if err != nil {
			return fmt.Errorf("--listen: %w", err)
		}
		server := &http.Server{Handler: sink.Handler(), ReadHeaderTimeout: 10 * time.Second}
		defer server.Close()
		go server.Serve(listener)
		s.Logger.Info("serving metrics", "address", listener.Addr().String())
	}
	ctx, stop := context.WithCancel(ctx)
	var g errgroup.Group
	if s.demo {
		g.Go(func() error { defer stop(); return c.demo(ctx, s, sink) })
	}
	err = sink.Run(ctx)
	stop()
	s.Logger.Info("stopped", "rows", sink.Status().Rows, "dead_letters", sink.Status().DeadLetters)
	return errors.Join(err, g.Wait())
}
