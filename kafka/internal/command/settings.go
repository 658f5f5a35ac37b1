package command

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/catalog"
	"github.com/deltaskip/deltaskip/internal/store/urlsecret"
	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// settings are the values of the flags. Those that the sink takes as they are go straight into its Config.
type settings struct {
	kafka.FleetConfig
	loginSettings
	catalog catalogSettings

	topics      string
	stores      *stores
	table       string
	deadLetters string
	schema      string
	zone        string
	batchMiB    int64
	cacheMiB    int64
	diskMiB     int64

	brokers []string
	tls     bool
	tlsCA   string
	tlsCert string
	tlsKey  string
	rack    string

	registry          string
	registryUser      string
	registryPassword  string
	registryToken     string
	registryTokenFile string
	registryOAuth     bool
	registryHeaders   map[string]string
	http              *http.Client // for the registry and for tokens

	config   string
	listen   string
	log      string
	demo     bool
	demoTime time.Duration
	version  bool
}

// complete checks the settings, and derives all of the sink's configuration but the stores.
func (s *settings) complete(c Command) error {
	var err error
	s.Topics, s.Pattern, err = parseTopics(s.topics)
	if err != nil {
		return err
	}
	if err := s.checkLocations(); err != nil {
		return err
	}
	switch s.log {
	case "json":
		s.Logger = slog.New(slog.NewJSONHandler(c.Stderr, nil))
	case "text":
		s.Logger = slog.New(slog.NewTextHandler(c.Stderr, nil))
	default:
		return errors.New("--log must be text or json")
	}
	s.Group = cmp.Or(s.Group, s.defaultGroup())
	s.BatchBytes = s.batchMiB << 20
	s.CacheBytes = s.cacheMiB << 20
	s.DiskBytes = s.diskMiB << 20
	trimEach(s.brokers)
	trimEach(s.Keys)
	trimEach(s.AcceptLoss)
	if s.schema != "" {
		columns, err := parseColumns(s.schema)
		if err != nil {
			return fmt.Errorf("--schema: %w", err)
		}
		s.Schema = columns
	}
	if s.zone != "" {
		if s.Zone, err = predicate.ParseZone(s.zone); err != nil {
			return fmt.Errorf("--zone: %w", err)
		}
	}
	if err := s.setClients(c.AWSKeys); err != nil {
		return err
	}
	if strings.HasPrefix(s.table, catalog.Scheme) || strings.HasPrefix(s.deadLetters, catalog.Scheme) {
		if err := s.catalog.setClient(c.Getenv); err != nil {
			return err
		}
	}
	s.stores = &stores{command: c, settings: s, owners: map[string]string{}}
	s.Configure = s.stores.configure
	return s.FleetConfig.Complete()
}

func (s *settings) hasManyTopics() bool { return len(s.Topics) > 1 || s.Pattern != nil }

// defaultGroup returns a group that depends on the table, because sinks of two tables in one group would each get only
// some of the partitions. It stays the same when topics are added to a list.
func (s *settings) defaultGroup() string {
	hash := sha256.Sum256([]byte(locationOf(s.table) + "\n" + s.AppID))
	if s.hasManyTopics() {
		return fmt.Sprintf("deltaskip-%x", hash[:8])
	}
	return fmt.Sprintf("deltaskip-%s-%x", s.Topics[0], hash[:4])
}

func (s *settings) checkLocations() error {
	if len(s.brokers) == 0 || len(s.Topics) == 0 && s.Pattern == nil || s.table == "" {
		return errors.New("--brokers, --topic and --table are required")
	}
	if s.hasManyTopics() && !placeholder.MatchString(locationOf(s.table)) {
		return errors.New("several topics need a table each: put {topic}, or {schema} and {table}, into --table")
	}
	if s.deadLetters != "" && locationOf(s.deadLetters) == locationOf(s.table) {
		return errors.New("--dead-letters needs a table of its own")
	}
	if err := urlsecret.Check(s.table); err != nil {
		return fmt.Errorf("--table: %w", err)
	}
	if err := urlsecret.Check(s.deadLetters); err != nil {
		return fmt.Errorf("--dead-letters: %w", err)
	}
	return nil
}

func trimEach(list []string) {
	for i := range list {
		list[i] = strings.TrimSpace(list[i])
	}
}

// parseColumns parses a list such as "id bigint, at timestamp".
func parseColumns(sql string) (*arrow.Schema, error) {
	t, err := schema.ParseType("struct<" + sql + ">")
	if err != nil {
		return nil, err
	}
	return schema.ToArrow(t.Nested.Fields)
}
