package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka/internal/format"
)

// The formats of messages.
const (
	JSON     = "json"     // an object for each row, with or without the schema of Kafka Connect
	Avro     = "avro"     // a record for each row, with its schema in a registry
	Debezium = "debezium" // change events, in JSON or Avro
)

// The choices for a field for which the table has no column.
const (
	Refuse = "refuse" // the message doesn't fit, unless the field is null
	Add    = "add"    // the field becomes a column, and a wider type widens its column
	Ignore = "ignore" // the field is left out
)

// The choices for PostgreSQL's infinite dates and times, beside [Refuse].
const (
	Clamp = "clamp" // the first moment of the year 1, or the last one of 9999
	Null  = "null"
)

var infinities = map[string]format.Infinity{
	Refuse: format.RefuseInfinity,
	Clamp:  format.ClampInfinity,
	Null:   format.NullInfinity,
}

// DefaultSessionTimeout is the shortest one that Azure's Event Hubs recommends. Shorter ones let a pause of a process
// or of the network cause a rebalance.
const DefaultSessionTimeout = 30 * time.Second

const defaultBatchBytes = 32 << 20

// Config configures a sink. Client, Topic, Group and Table are required.
type Config struct {
	Client []kgo.Opt // how to reach the brokers: kgo.SeedBrokers, TLS and SASL
	Topic  string
	Group  string // the consumer group. Sinks of different tables need different groups
	// AppID names the offsets in the table: partition 3 is the application "AppID-3". The default is that of
	// kafka-delta-ingest, "kafka_delta_ingest".
	AppID string
	// AcceptLoss names the kinds of wrong rows that the sink may write, out of [Losses]. It logs each kind once. At any
	// other kind, it stops.
	AcceptLoss []string
	// SkipLost accepts the loss "lost-messages". The sink continues with the oldest message if retention has deleted
	// messages that the table lacks, and at the table's offset if other messages have replaced some that the table has.
	SkipLost bool
	// SessionTimeout is how long the partitions of a killed instance wait for another one; 0 means 30 seconds.
	SessionTimeout time.Duration
	// InstanceID makes the sink a static member of the group, which gets its partitions back without a rebalance if it
	// starts again within SessionTimeout. Each instance needs its own.
	InstanceID string

	Format      string     // "" means JSON
	Registry    *sr.Client // needed for Avro
	Placeholder string     // Debezium's unavailable.value.placeholder; "" means its default

	Table deltaskip.Store
	// DeadLetters has the table for messages that don't fit. If it is nil, such a message stops the sink.
	DeadLetters deltaskip.Store
	Keys        []string // the columns by which rows are upserted; without them, rows are appended
	NewFields   string   // "" means Refuse
	// Schema has the columns of a new table. If it is nil, the first messages decide. In any table, a text such as
	// "007" fits a column of numbers only if Schema has that column, and not as a string.
	Schema *arrow.Schema
	// Properties of a new table override the sink's default properties.
	Properties map[string]string
	// EpochUnit is the unit of numbers that stand for times in messages without a schema. With 0, they don't fit.
	EpochUnit time.Duration
	// Zone is the time zone of times without an offset, for timestamp columns and for DateFrom. With nil, they don't
	// fit.
	Zone *time.Location
	// KafkaColumns adds the columns kafka_partition, kafka_offset and kafka_timestamp.
	KafkaColumns bool
	// DateFrom names a field, or kafka_timestamp. Its date in UTC becomes the column DateColumn. A date, or a
	// value of a timestamp_ntz column, keeps its own date.
	DateFrom string
	// DateColumn partitions a new table if DateFrom is set; "" means "date".
	DateColumn string

	// KeyFromMessage takes the key columns from the keys of messages, in place of Keys.
	KeyFromMessage bool
	// SourceColumns adds the columns debezium_position, debezium_transaction and debezium_time. With a key, a table
	// that is new or may get new fields has the first of them anyway.
	SourceColumns bool
	// PruneBySnapshot removes the rows that a new snapshot lacks, when it is complete. Don't set it if snapshots may
	// have only some rows of their table.
	PruneBySnapshot bool
	// ReplayDeadLetters first applies the dead letters of the topic again, except those that have been.
	ReplayDeadLetters bool
	// KeepDeleted writes an unwrapped event with __deleted as a row. By default, it deletes its key.
	KeepDeleted bool
	// Infinity is Refuse, Clamp or Null; "" means Refuse.
	Infinity string
	// TruncateTimes drops digits below a microsecond. Otherwise a message that has some doesn't fit.
	TruncateTimes bool

	// A table with an interval between its versions gets larger batches, within CacheBytes and twice BatchBytes,
	// unless BatchBytes is below its default.
	Interval   time.Duration // the shortest time between commits, unless a batch is full; 0 means 5 seconds
	BatchBytes int64         // the size of a full batch, with its rows as JSON; 0 means 32 MiB
	CacheBytes int64         // the memory for the table's files and keys; 0 means 256 MiB
	Logger     *slog.Logger  // nil means slog.Default()

	// CacheDir is a local folder for the log of a distant table and the pages that upserts read, as in
	// [deltaskip.Options]. It survives a restart.
	// DiskBytes is about how much it may hold for all tables; 0 means 10 GiB.
	CacheDir  string
	DiskBytes int64
}

// Complete fills in the defaults, and checks all but the stores. [New] calls it.
func (c *Config) Complete() error {
	c.AppID = cmp.Or(c.AppID, "kafka_delta_ingest")
	c.SessionTimeout = cmp.Or(c.SessionTimeout, DefaultSessionTimeout)
	c.Format = cmp.Or(c.Format, JSON)
	c.NewFields = cmp.Or(c.NewFields, Refuse)
	c.Infinity = cmp.Or(c.Infinity, Refuse)
	c.Placeholder = cmp.Or(c.Placeholder, "__debezium_unavailable_value")
	c.DateColumn = cmp.Or(c.DateColumn, "date")
	c.Interval = cmp.Or(c.Interval, DefaultInterval)
	c.BatchBytes = cmp.Or(c.BatchBytes, defaultBatchBytes)
	c.CacheBytes = cmp.Or(c.CacheBytes, 256<<20)
	c.Logger = cmp.Or(c.Logger, slog.Default())

	epochUnits := []time.Duration{0, time.Second, time.Millisecond, time.Microsecond, time.Nanosecond}
	switch {
	case len(c.Client) == 0 || c.Topic == "" || c.Group == "":
		return errors.New("brokers, a topic and a group are required")
	case c.Format != JSON && c.Format != Avro && c.Format != Debezium:
		return fmt.Errorf("the format %q is not json, avro or debezium", c.Format)
	case c.Format == Avro && c.Registry == nil:
		return errors.New("the format avro needs a schema registry: set --registry")
	case c.NewFields != Refuse && c.NewFields != Add && c.NewFields != Ignore:
		return fmt.Errorf("the choice %q for new fields is not refuse, add or ignore", c.NewFields)
	case c.Infinity != Refuse && c.Infinity != Clamp && c.Infinity != Null:
		return fmt.Errorf("the choice %q for infinity is not refuse, clamp or null", c.Infinity)
	case c.KeyFromMessage && c.upserts():
		return errors.New("set only one of --key and --key-from-message")
	case c.PruneBySnapshot && (c.Format != Debezium || !c.upserts() && !c.KeyFromMessage):
		return errors.New("--prune-by-snapshot needs --format debezium and a key")
	case !slices.Contains(epochUnits, c.EpochUnit):
		return fmt.Errorf("the epoch unit %s is not 1s, 1ms, 1us or 1ns", c.EpochUnit)
	case c.Interval < 0 || c.SessionTimeout < 0 || c.BatchBytes < 0 || c.CacheBytes < 0 || c.DiskBytes < 0:
		return errors.New("durations and sizes can't be negative")
	}
	return c.checkLosses()
}

// upserts reports whether rows replace those with the same keys.
func (c *Config) upserts() bool { return len(c.Keys) > 0 }
