package command

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/deltaskip/deltaskip/kafka"
)

const usage = `deltaskip-kafka keeps Delta tables in step with Kafka topics, exactly once.

  deltaskip-kafka --brokers localhost:9092 --topic orders --table s3://lake/orders \
      --key id --format debezium
  deltaskip-kafka --brokers localhost:9092 --topic 'events\..*' --table 's3://lake/{topic}'
  deltaskip-kafka --demo

Each flag can also be set in the environment (DELTASKIP_KAFKA_SASL_PASSWORD for --sasl-password),
or in the file of --config. Flags override the environment, which overrides the file.

`

func (s *settings) flags() *pflag.FlagSet {
	f := pflag.NewFlagSet("deltaskip-kafka", pflag.ContinueOnError)
	f.SortFlags = false
	f.SetOutput(io.Discard)

	f.StringSliceVar(&s.brokers, "brokers", nil, "`HOST:PORT` of brokers, separated by commas")
	f.StringVar(&s.topics, "topic", "", "topics or regular expressions, separated by commas")
	f.StringVar(&s.table, "table", "",
		"a directory or `URL`, which may have {topic}, {schema} and {table}; a missing table is created")
	f.StringVar(&s.Format, "format", "json", "json, avro or debezium")
	f.StringSliceVar(&s.Keys, "key", nil, "upsert by these `columns`; without them, append")
	f.StringVar(&s.deadLetters, "dead-letters", "",
		"a directory or `URL` for messages that don't fit; without it, they stop the sink")

	f.StringVar(&s.NewFields, "new-fields", "refuse", "refuse, add or ignore fields that the table lacks")
	f.StringVar(&s.schema, "schema", "", "the `columns` of a new table, such as 'id bigint, at timestamp'. "+
		"In any table, only these columns read a text such as 007 as a number")
	f.StringToStringVar(&s.Properties, "property", nil, "a property of a new table, as `NAME=VALUE`")
	f.BoolVar(&s.KafkaColumns, "kafka-columns", false, "add kafka_partition, kafka_offset and kafka_timestamp")
	f.StringVar(&s.DateFrom, "date-from", "", "partition by the date of this `field`, or of kafka_timestamp")
	f.StringVar(&s.DateColumn, "date-column", "date", "the column for that date")
	f.DurationVar(&s.EpochUnit, "epoch-unit", 0, "the unit of numbers that are times: 1s, 1ms, 1us or 1ns")
	f.StringVar(&s.zone, "zone", "",
		"the time zone `NAME` of times without an offset, such as UTC or Europe/Berlin; without it, they don't fit")
	f.StringVar(&s.Placeholder, "placeholder", "", "Debezium's unavailable.value.placeholder, if you changed it")
	s.mirrorFlags(f)

	f.StringVar(&s.Group, "group", "", "the consumer group (default: from the topic and the table)")
	f.StringVar(&s.AppID, "app-id", "kafka_delta_ingest", "names the offsets in the table")
	f.StringSliceVar(&s.AcceptLoss, "accept-loss", nil,
		"go on where rows would be wrong in the way that `NAME` says. Repeat the flag for more names: "+
			strings.Join(kafka.Losses(), ", "))
	f.BoolVar(&s.SkipLost, "skip-lost", false,
		"go on if retention has deleted messages that the table lacks; short for --accept-loss lost-messages")
	f.DurationVar(&s.Interval, "interval", kafka.DefaultInterval, "the time between commits")
	f.Int64Var(&s.batchMiB, "batch-mib", 32, "commit earlier if a batch has this size")
	f.Int64Var(&s.cacheMiB, "cache-mib", 256, "memory for the files and keys of all tables")
	f.StringVar(&s.CacheDir, "cache-dir", "", "a local `DIR` for the logs of remote tables, and what upserts read")
	f.Int64Var(&s.diskMiB, "disk-mib", 10<<10, "the size of that directory")
	f.DurationVar(&s.SessionTimeout, "session-timeout", kafka.DefaultSessionTimeout,
		"until others take over from a dead instance")
	f.StringVar(&s.InstanceID, "instance-id", "",
		"a lasting `name` of this instance, so that a restart needs no rebalance")
	f.StringVar(&s.rack, "rack", "", "the `zone` of this instance, to fetch from replicas in the same one")

	f.StringVar(&s.registry, "registry", "", "the `URL` of the schema registry")
	f.StringVar(&s.registryUser, "registry-user", "", "the user at the registry")
	f.StringVar(&s.registryPassword, "registry-password", "", "that user's password")
	f.StringVar(&s.registryToken, "registry-token", "", "a bearer token for the registry")
	f.StringVar(&s.registryTokenFile, "registry-token-file", "", "or a `file` with one, which another program renews")
	f.BoolVar(&s.registryOAuth, "registry-oauth", false, "or send it the tokens of --sasl oauthbearer")
	f.StringToStringVar(&s.registryHeaders, "registry-header", nil,
		"`NAME=VALUE` to send to the registry, such as target-sr-cluster=lsrc-1")

	f.BoolVar(&s.tls, "tls", false, "use TLS for the brokers; the next three flags imply it")
	f.StringVar(&s.tlsCA, "tls-ca", "", "a PEM `file` with certificates to trust, also for the registry")
	f.StringVar(&s.tlsCert, "tls-cert", "", "a PEM `file` with the client's certificate")
	f.StringVar(&s.tlsKey, "tls-key", "", "a PEM `file` with its key")
	s.loginSettings.addFlags(f)
	s.catalog.addFlags(f)

	f.StringVar(&s.listen, "listen", "", "serve /metrics, /healthz and /readyz at this `HOST:PORT`")
	f.StringVar(&s.log, "log", "text", "the format of the log: text or json")
	f.StringVar(&s.config, "config", "", "a `file` with lines such as 'topic = orders'")
	f.BoolVar(&s.demo, "demo", false, "write a generated change feed from an embedded broker to a new table")
	f.DurationVar(&s.demoTime, "demo-time", 10*time.Second, "how long the demo runs")
	f.BoolVar(&s.version, "version", false, "print the version")
	return f
}

// parse sets each flag from the arguments, or else from the environment, or else from the file. Its errors don't quote
// values, because they may be passwords.
func (s *settings) parse(f *pflag.FlagSet, args []string, getenv func(string) string) error {
	err := f.Parse(args)
	// A password with a space leaves an argument behind, and pflag's error about a shorthand would quote it.
	strayArgument := f.NArg() > 0 || err != nil && strings.Contains(err.Error(), "shorthand")
	if strayArgument {
		return errors.New("there is an argument without a flag. Flags begin with two hyphens")
	}
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return fmt.Errorf("--%s is not a valid %s", invalid.GetFlag().Name, invalid.GetFlag().Value.Type())
	}
	if err != nil {
		return err
	}
	if err := setFromEnvironment(f, getenv); err != nil {
		return err
	}
	if s.config == "" {
		return nil
	}
	return setFromFile(f, s.config)
}

func setFromEnvironment(f *pflag.FlagSet, getenv func(string) string) error {
	var err error
	f.VisitAll(func(flag *pflag.Flag) {
		name := "DELTASKIP_KAFKA_" + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_"))
		value := getenv(name)
		if value == "" || flag.Changed {
			return
		}
		if f.Set(flag.Name, value) != nil {
			err = fmt.Errorf("%s is not a valid %s", name, flag.Value.Type())
		}
	})
	return err
}

func setFromFile(f *pflag.FlagSet, file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	// The file may repeat a flag that takes a list, so only flags that were set before it count as given.
	given := map[string]bool{}
	f.Visit(func(flag *pflag.Flag) { given[flag.Name] = true })
	for i, line := range strings.Split(string(text), "\n") {
		line = strings.TrimSpace(line)
		name, value, _ := strings.Cut(line, "=")
		name = strings.TrimSpace(name)
		if line == "" || strings.HasPrefix(line, "#") || given[name] {
			continue
		}
		flag := f.Lookup(name)
		if flag == nil {
			return fmt.Errorf("%s, line %d: expected NAME = VALUE, with the name of a flag", file, i+1)
		}
		if f.Set(name, strings.TrimSpace(value)) != nil {
			return fmt.Errorf("%s, line %d: %s is not a valid %s", file, i+1, name, flag.Value.Type())
		}
	}
	return nil
}
