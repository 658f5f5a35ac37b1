package command

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/tlscfg"

	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/schema"
)

const usage = `deltaskip-kafka keeps a Delta table in step with a Kafka topic, exactly once.

  deltaskip-kafka --brokers localhost:9092 --topic orders --table s3://lake/orders \
      --key id --format debezium
  deltaskip-kafka --demo

Each flag can also be set in the environment (DELTASKIP_KAFKA_SASL_PASSWORD for --sasl-password),
or in the file of --config. Flags override the environment, which overrides the file.

`

// settings are the values of the flags.
type settings struct {
	kafka.Config
	brokers                                                 []string
	table, deadLetters, schema, config, listen, log         string
	registry, registryUser, registryPassword, registryToken string
	tlsCA, tlsCert, tlsKey, sasl, saslUser, saslPassword    string
	tls, demo, version                                      bool
	batchMiB, cacheMiB                                      int64
	demoTime                                                time.Duration
}

func (s *settings) flags() *pflag.FlagSet {
	f := pflag.NewFlagSet("deltaskip-kafka", pflag.ContinueOnError)
	f.SortFlags = false
	f.SetOutput(io.Discard)
	f.StringSliceVar(&s.brokers, "brokers", nil, "`HOST:PORT` of brokers, separated by commas")
	f.StringVar(&s.Topic, "topic", "", "the topic")
	f.StringVar(&s.table, "table", "", "a folder or `URL`; the table is created if there is none")
	f.StringVar(&s.Format, "format", "json", "json, avro or debezium")
	f.StringSliceVar(&s.Keys, "key", nil, "upsert by these `columns`; without them, append")
	f.StringVar(&s.deadLetters, "dead-letters", "", "a folder or `URL` for messages that don't fit; without it, "+
		"they stop the sink")
	f.StringVar(&s.NewFields, "new-fields", "refuse", "refuse, add or ignore fields that the table lacks")
	f.StringVar(&s.schema, "schema", "", "the `columns` of a new table, such as 'id bigint, at timestamp'")
	f.StringToStringVar(&s.Properties, "property", nil, "a property of a new table, as `NAME=VALUE`")
	f.BoolVar(&s.KafkaColumns, "kafka-columns", false, "add kafka_partition, kafka_offset and kafka_timestamp")
	f.StringVar(&s.DateFrom, "date-from", "", "partition by the date of this `field`, or of kafka_timestamp")
	f.StringVar(&s.DateColumn, "date-column", "date", "the column for that date")
	f.DurationVar(&s.EpochUnit, "epoch-unit", 0, "the unit of numbers that are times: 1s, 1ms, 1us or 1ns")
	f.StringVar(&s.Placeholder, "placeholder", "", "Debezium's unavailable.value.placeholder, if you changed it")
	f.StringVar(&s.Group, "group", "", "the consumer group (default: from the topic and the table)")
	f.StringVar(&s.AppID, "app-id", "kafka_delta_ingest", "names the offsets in the table")
	f.BoolVar(&s.SkipLost, "skip-lost", false, "go on if retention has deleted messages that the table lacks")
	f.DurationVar(&s.Interval, "interval", 500*time.Millisecond, "the time between commits")
	f.Int64Var(&s.batchMiB, "batch-mib", 32, "commit earlier if a batch has this size")
	f.Int64Var(&s.cacheMiB, "cache-mib", 256, "memory for the table's files and keys")
	f.DurationVar(&s.SessionTimeout, "session-timeout", 10*time.Second, "until others take over from a dead instance")
	f.StringVar(&s.registry, "registry", "", "the `URL` of the schema registry")
	f.StringVar(&s.registryUser, "registry-user", "", "the user at the registry")
	f.StringVar(&s.registryPassword, "registry-password", "", "that user's password")
	f.StringVar(&s.registryToken, "registry-token", "", "a bearer token for the registry")
	f.BoolVar(&s.tls, "tls", false, "use TLS for the brokers; the next three flags imply it")
	f.StringVar(&s.tlsCA, "tls-ca", "", "a PEM `file` with certificates to trust, also for the registry")
	f.StringVar(&s.tlsCert, "tls-cert", "", "a PEM `file` with the client's certificate")
	f.StringVar(&s.tlsKey, "tls-key", "", "a PEM `file` with its key")
	f.StringVar(&s.sasl, "sasl", "", "plain, scram-sha-256 or scram-sha-512")
	f.StringVar(&s.saslUser, "sasl-user", "", "the user at the brokers")
	f.StringVar(&s.saslPassword, "sasl-password", "", "that user's password")
	f.StringVar(&s.listen, "listen", "", "serve /metrics, /healthz and /readyz at this `HOST:PORT`")
	f.StringVar(&s.log, "log", "text", "the format of the log: text or json")
	f.StringVar(&s.config, "config", "", "a `file` with lines such as 'topic = orders'")
	f.BoolVar(&s.demo, "demo", false, "write a generated change feed from an embedded broker to a new table")
	f.DurationVar(&s.demoTime, "demo-time", 10*time.Second, "how long the demo runs")
	f.BoolVar(&s.version, "version", false, "print the version")
	return f
}

// parse sets each flag from the arguments, or else from the environment, or else from the file.
func (s *settings) parse(f *pflag.FlagSet, args []string, getenv func(string) string) (err error) {
	// Errors don't quote what may be part of a password.
	if err := f.Parse(args); f.NArg() > 0 || err != nil && strings.Contains(err.Error(), "shorthand") {
		return errors.New("there is an argument without a flag. Flags begin with two hyphens")
	} else if err != nil {
		return err
	}
	f.VisitAll(func(flag *pflag.Flag) {
		name := "DELTASKIP_KAFKA_" + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_"))
		if value := getenv(name); value != "" && !flag.Changed && f.Set(flag.Name, value) != nil {
			err = fmt.Errorf("%s is not a valid %s", name, flag.Value.Type())
		}
	})
	if err != nil || s.config == "" {
		return err
	}
	text, err := os.ReadFile(s.config)
	given := map[string]bool{}
	f.Visit(func(flag *pflag.Flag) { given[flag.Name] = true })
	for i, line := range strings.Split(string(text), "\n") {
		name, value, _ := strings.Cut(line, "=")
		switch name = strings.TrimSpace(name); {
		case strings.TrimSpace(line) == "" || strings.HasPrefix(name, "#") || given[name]:
		case f.Lookup(name) == nil:
			return fmt.Errorf("%s, line %d: expected NAME = VALUE, with the name of a flag", s.config, i+1)
		case f.Set(name, strings.TrimSpace(value)) != nil:
			return fmt.Errorf("%s, line %d: %s is not a valid %s", s.config, i+1, name, f.Lookup(name).Value.Type())
		}
	}
	return err
}

// complete checks the settings, and derives all of the sink's configuration but the stores.
func (s *settings) complete(log io.Writer) error {
	switch {
	case len(s.brokers) == 0 || s.Topic == "" || s.table == "":
		return errors.New("--brokers, --topic and --table are required")
	case s.deadLetters != "" && placeOf(s.deadLetters) == placeOf(s.table):
		return errors.New("--dead-letters needs a table of its own")
	case regexp.MustCompile(`://[^/:]*:\d*([^\d/? ]\S*)?@|[?&]sig=`).MatchString(s.table + " " + s.deadLetters):
		return errors.New("a table's URL can't have a password or a signature, because errors show it")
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
	for _, list := range [][]string{s.brokers, s.Keys} {
		for i := range list {
			list[i] = strings.TrimSpace(list[i])
		}
	}
	if s.schema != "" {
		t, err := schema.ParseType("struct<" + s.schema + ">")
		if err == nil {
			s.Schema, err = schema.ToArrow(t.Nested.Fields)
		}
		if err != nil {
			return fmt.Errorf("--schema: %w", err)
		}
	}
	return cmp.Or(s.connect(), s.Complete())
}

// connect sets up the clients of the brokers and the registry.
func (s *settings) connect() error {
	secure, err := tlscfg.New(tlscfg.WithSystemCertPool(), tlscfg.MaybeWithDiskCA(s.tlsCA, tlscfg.ForClient),
		tlscfg.MaybeWithDiskKeyPair(s.tlsCert, s.tlsKey))
	if failed, ok := errors.AsType[*os.PathError](err); ok {
		err = failed.Err // the path may be the key itself, by mistake
	}
	if err != nil {
		return fmt.Errorf("--tls-ca, --tls-cert or --tls-key: %w", err)
	}
	s.Client = []kgo.Opt{kgo.SeedBrokers(s.brokers...)}
	if s.tls || s.tlsCA != "" || s.tlsCert != "" {
		s.Client = append(s.Client, kgo.DialTLSConfig(secure))
	}
	user := scram.Auth{User: s.saslUser, Pass: s.saslPassword}
	switch mechanism := strings.ToLower(s.sasl); {
	case mechanism == "" && user.User+user.Pass == "":
	case user.User == "" || user.Pass == "":
		return errors.New("SASL needs --sasl-user and --sasl-password")
	case mechanism == "plain":
		s.Client = append(s.Client, kgo.SASL(plain.Auth{User: user.User, Pass: user.Pass}.AsMechanism()))
	case mechanism == "scram-sha-256":
		s.Client = append(s.Client, kgo.SASL(user.AsSha256Mechanism()))
	case mechanism == "scram-sha-512":
		s.Client = append(s.Client, kgo.SASL(user.AsSha512Mechanism()))
	default:
		return errors.New("--sasl must be plain, scram-sha-256 or scram-sha-512")
	}
	if s.registry == "" {
		return nil
	}
	u, err := url.Parse(s.registry)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("--registry is not a URL that begins with http:// or https://")
	}
	// Errors of the client have its URL, so the password must not stay there.
	password, _ := u.User.Password()
	name := cmp.Or(s.registryUser, u.User.Username())
	u.User = nil
	transport := &http.Transport{TLSClientConfig: secure, Proxy: http.ProxyFromEnvironment}
	options := []sr.ClientOpt{sr.URLs(strings.TrimSuffix(u.String(), "/")),
		sr.HTTPClient(&http.Client{Transport: transport, Timeout: 15 * time.Second})}
	if s.registryToken != "" {
		options = append(options, sr.BearerToken(s.registryToken))
	} else if name != "" {
		options = append(options, sr.BasicAuth(name, cmp.Or(s.registryPassword, password)))
	}
	s.Registry, err = sr.NewClient(options...)
	return err
}
