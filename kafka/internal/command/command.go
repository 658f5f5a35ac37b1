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
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/kafka/internal/feed"
	"github.com/deltaskip/deltaskip/logstore"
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
		var stop func()
		if stop, err = s.startDemo(); err == nil {
			defer stop()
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

// placeOf returns an absolute path, or a URL without its parameters.
func placeOf(table string) (place string) {
	if place = strings.TrimPrefix(table, "file://"); !strings.Contains(place, "://") {
		place, _ = filepath.Abs(place)
		return place
	}
	place, _, _ = strings.Cut(table, "?")
	return strings.TrimSuffix(place, "/")
}

func (c Command) open(ctx context.Context, table string) (Store, error) {
	if place := placeOf(table); filepath.IsAbs(place) {
		return logstore.CreateLocal(place)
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
	if s.demo {
		return c.demo(ctx, s, sink)
	} else if c.Getenv("GOMEMLIMIT") == "" { // otherwise garbage would double the memory
		debug.SetMemoryLimit(s.CacheBytes + 2*s.BatchBytes + 96<<20)
	}
	err = sink.Run(ctx)
	s.Logger.Info("stopped", "rows", sink.Messages("written"), "dead_letters", sink.Messages("dead"))
	return err
}

const demoRate = 10_000 // changes a second

// startDemo starts a broker, and sets the flags for it.
func (s *settings) startDemo() (stop func(), err error) {
	s.Topic, s.Format, s.Keys, s.KafkaColumns = "orders", kafka.Debezium, []string{"id"}, true
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(4, s.Topic))
	if err == nil {
		s.brokers = broker.ListenAddrs()
		s.table, err = os.MkdirTemp("", "deltaskip-orders-")
	}
	return broker.Close, err
}

// demo runs the sink, feeds it and shows its progress, until the time is up and the table has all messages.
func (c Command) demo(ctx context.Context, s *settings, sink *kafka.Sink) (err error) {
	ctx, stop := context.WithCancel(ctx)
	ended := make(chan error)
	go func() { err := sink.Run(ctx); stop(); ended <- err }()
	defer func() { stop(); err = cmp.Or(<-ended, err) }()
	producer, err := kgo.NewClient(append(s.Client, kgo.DefaultProduceTopic(s.Topic))...)
	if err != nil {
		return err
	}
	defer producer.Close()
	fmt.Fprintf(c.Stdout, "Upserting %d Debezium events a second into %s\n", demoRate, s.table)
	orders, began := feed.New(1, 50_000), time.Now()
	var sent, rows, shownRows int64
	for shown := began; rows < sent || sent == 0 || time.Since(began) < s.demoTime; rows = sink.Messages("written") {
		for float64(sent) <= min(time.Since(began), s.demoTime).Seconds()*demoRate {
			for _, m := range orders.Next() {
				producer.Produce(ctx, m, nil)
				sent++
			}
		}
		if since := time.Since(shown).Seconds(); since >= 1 {
			fmt.Fprintf(c.Stdout, "%9d rows %7.0f rows/s   lag %d\n", rows, float64(rows-shownRows)/since, sent-rows)
			shown, shownRows = time.Now(), rows
		}
		if time.Sleep(20 * time.Millisecond); ctx.Err() != nil {
			return nil
		}
	}
	table, err := deltaskip.Open(ctx, s.Table, deltaskip.Options{})
	if err != nil {
		return err
	}
	defer table.Close()
	if rows, err = table.Count(ctx, deltaskip.Query{}); err == nil {
		fmt.Fprintf(c.Stdout, "After %d messages, the source has %d orders, and the table has %d. To see them:\n\n"+
			"  go run ./cmd/deltaskip read %s\n\n", sent, len(orders.Orders), rows, s.table)
	}
	return err
}
