package command

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/kafka/internal/feed"
)

const demoRate = 10_000 // changes a second

// startDemo starts a broker, and sets the flags for it.
func (s *settings) startDemo() (broker *kfake.Cluster, err error) {
	s.Topic, s.Format, s.Keys, s.KafkaColumns = "orders", kafka.Debezium, []string{"id"}, true
	if s.table, err = os.MkdirTemp("", "deltaskip-orders-"); err != nil {
		return nil, err
	}
	if broker, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(4, s.Topic)); err == nil {
		s.brokers = broker.ListenAddrs()
	}
	return broker, err
}

// demo feeds the topic and shows the sink's progress, until the time is up and the table has all messages.
func (c Command) demo(ctx context.Context, s *settings, sink *kafka.Sink) error {
	producer, err := kgo.NewClient(append(s.Client, kgo.DefaultProduceTopic(s.Topic))...)
	if err != nil {
		return err
	}
	defer producer.Close()
	fmt.Fprintf(c.Stdout, "Upserting %d Debezium events a second into %s\n", demoRate, s.table)
	orders, began := feed.New(1, 50_000), time.Now()
	var sent, rows, shownRows int64
	for shown := began; rows < sent || sent == 0 || time.Since(began) < s.demoTime; rows = sink.Status().Rows {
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
