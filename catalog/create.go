package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// Required is what a catalog requires of a new table. Both fields suit those of definition.Options.
type Required struct {
	Features   []string          // table features
	Properties map[string]string // table properties; the caller may add others
}

// A stagingTable is a place for a new table.
type stagingTable struct {
	ID         string             `json:"table-id"`
	Location   string             `json:"location"`
	Protocol   protocol           `json:"required-protocol"`
	Properties map[string]*string `json:"required-properties"` // null: any value
}

type createTable struct {
	Name             string            `json:"name"`
	Location         string            `json:"location"`
	Type             string            `json:"table-type"`
	Comment          string            `json:"comment,omitempty"`
	Columns          any               `json:"columns"`
	PartitionColumns []string          `json:"partition-columns"`
	Protocol         protocol          `json:"protocol"`
	Properties       map[string]string `json:"properties"`
	Domains          map[string]any    `json:"domain-metadata,omitempty"`
	Timestamp        int64             `json:"last-commit-timestamp-ms"`
}

// Create creates a managed table and opens it. define gets what the catalog requires, and returns the actions of the
// first version, as definition.New does. The error matches [ErrTaken] if the catalog has a table of that name.
func (c *Client) Create(
	ctx context.Context, name Name, define func(Required) ([]action.Action, error), o Options,
) (Folder, error) {
	if err := c.negotiate(ctx, name.Catalog); err != nil {
		return nil, err
	}
	if err := c.create(ctx, name, define, o); err != nil {
		return nil, fmt.Errorf("catalog: creating %s: %w", name, err)
	}
	return c.Open(ctx, name, o)
}

func (c *Client) create(
	ctx context.Context, name Name, define func(Required) ([]action.Action, error), o Options,
) error {
	var place stagingTable
	if err := c.send(ctx, http.MethodPost, name.schemaPath()+"/staging-tables", map[string]string{"name": name.Table},
		&place); err != nil {
		return err
	}
	actions, err := define(place.required())
	if err != nil {
		return err
	}
	stamp := time.Now().UnixMilli()
	request, err := place.request(name, actions, stamp)
	if err != nil {
		return err
	}
	if err := c.writeFirst(ctx, &place, actions, stamp, o); err != nil {
		return err
	}
	return c.register(ctx, name, &place, request)
}

// required returns what the caller has to take over into the definition.
func (p *stagingTable) required() Required {
	r := Required{
		Features:   slices.Concat(p.Protocol.ReaderFeatures, p.Protocol.WriterFeatures),
		Properties: map[string]string{tableIDInProperties: p.ID},
	}
	slices.Sort(r.Features)
	r.Features = slices.Compact(r.Features)
	for name, value := range p.Properties {
		if value != nil {
			r.Properties[name] = *value
		}
	}
	r.Properties[inCommitTimestamps] = "true"
	return r
}

// request describes the first version to the catalog. It fails if the definition lacks something that the catalog
// requires.
func (p *stagingTable) request(name Name, actions []action.Action, stamp int64) (*createTable, error) {
	r := &createTable{
		Name: name.Table, Location: p.Location, Type: "MANAGED", Timestamp: stamp, Domains: map[string]any{},
	}
	var missing []string
	for _, a := range actions {
		switch a := a.(type) {
		case *action.Protocol:
			r.Protocol = protocol{a.MinReaderVersion, a.MinWriterVersion, a.ReaderFeatures, a.WriterFeatures}
		case *action.Metadata:
			columns, err := columnsOf(a.SchemaString)
			if err != nil {
				return nil, err
			}
			r.Columns = columns
			r.PartitionColumns = slices.Clone(a.PartitionColumns)
			r.Properties = maps.Clone(a.Configuration)
			if a.Description != nil {
				r.Comment = *a.Description
			}
		case *action.DomainMetadata:
			if a.Domain != rowTrackingDomain && a.Domain != clusteringDomain {
				return nil, fmt.Errorf("the catalog doesn't allow the metadata domain %s", a.Domain)
			}
			value, err := domainValue(a)
			if err != nil {
				return nil, err
			}
			r.Domains[a.Domain] = value
		default:
			return nil, fmt.Errorf("the first version can't have the action %s", a.Name())
		}
	}
	required := p.required()
	for _, feature := range required.Features {
		if !slices.Contains(r.Protocol.WriterFeatures, feature) {
			missing = append(missing, "table feature "+feature)
		}
	}
	for property, value := range required.Properties {
		if r.Properties[property] != value {
			missing = append(missing, fmt.Sprintf("table property %s=%s", property, value))
		}
	}
	for property := range p.Properties {
		if _, ok := r.Properties[property]; !ok && required.Properties[property] == "" {
			missing = append(missing, "a value for the table property "+property)
		}
	}
	if missing != nil {
		slices.Sort(missing)
		return nil, fmt.Errorf("the catalog requires %s", strings.Join(missing, ", "))
	}
	return r, nil
}

// writeFirst writes version 0. The folder belongs to this call alone, so the version needs no proposal.
func (c *Client) writeFirst(
	ctx context.Context, place *stagingTable, actions []action.Action, stamp int64, o Options,
) error {
	if o.Storage == nil {
		o.Storage = createLocal
	}
	storage, err := o.Storage(ctx, place.Location,
		newCredentials(c, "/staging-tables/"+url.PathEscape(place.ID), place.Location, readWrite))
	if err != nil {
		return err
	}
	info := &action.CommitInfo{}
	info.SetInt("inCommitTimestamp", stamp)
	info.SetInt("timestamp", stamp)
	info.SetString("operation", "CREATE TABLE")
	info.Set("operationParameters", []byte("{}"))
	info.SetString("txnId", uuid.NewV4().String())
	data := append(action.Append(nil, info), '\n')
	for _, a := range actions {
		data = append(action.Append(data, a), '\n')
	}
	guarded := hedge.Store(storage)
	err = retryWrite(ctx, func() error {
		err := guarded.PutIfAbsent(ctx, deltalog.CommitName(0), data)
		if errors.Is(err, logstore.ErrExists) { // by a try whose answer was lost
			if found, _, failed := guarded.Get(ctx, deltalog.CommitName(0), int64(len(data))); failed == nil &&
				bytes.Equal(found, data) {
				return nil
			}
		}
		if err == nil || errors.Is(err, logstore.ErrDenied) {
			return err
		}
		return fmt.Errorf("%w: %w", logstore.ErrNotWritten, unrelated(err))
	})
	return errors.Join(err, storage.Close())
}

// register makes the folder a table of the catalog. Servers answer a repeated request in different ways, so after any
// error the table's id tells whether the request had an effect.
func (c *Client) register(ctx context.Context, name Name, place *stagingTable, request *createTable) error {
	return retryWrite(ctx, func() error {
		err := c.send(ctx, http.MethodPost, name.schemaPath()+"/tables", request, &table{})
		if err == nil {
			return nil
		}
		t, failed := c.load(ctx, name)
		switch {
		case failed == nil && strings.EqualFold(t.Metadata.UUID, place.ID):
			return nil
		case failed == nil:
			return fmt.Errorf("%w: %w", ErrTaken, err)
		case !errors.Is(failed, ErrNotFound):
			return fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, errors.Join(err, failed))
		case refused(err) && answerTo(err) != nil && !passing(err):
			return err
		}
		return fmt.Errorf("%w: %w", logstore.ErrNotWritten, err)
	})
}
