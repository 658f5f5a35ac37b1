package format

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/tidwall/gjson"
	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// ErrRegistry matches failures of the schema registry. They say nothing about the message: try it again later.
var ErrRegistry = errors.New("the schema registry failed")

var errNoSchema = errors.New("the registry doesn't have this schema")

const (
	maxSchemas = 1000 // in memory
	// missingTime is how long the decoder remembers that the registry lacks a schema. Without that, each message with
	// a wrong id would cost a request, and Confluent Cloud allows 75 a second.
	missingTime = time.Minute

	maxThrottled = 8 // requests for one schema, before the failure is reported
)

// throttleWaits are the waits after the registry has throttled a request.
var throttleWaits = retry.Waits{First: 100 * time.Millisecond, Longest: 4 * time.Second}

// A schemaID names a schema in a registry, by a number or by a GUID. Numbers are unique only within a context, which
// the registry finds by the subject.
type schemaID struct {
	number      int
	guid        string
	topic, side string // together, the subject
}

// registered is what a registry has under an id.
type registered struct {
	avro   *avro.Schema     // nil for a JSON Schema
	unions *avro.SchemaNode // the Avro schema, if it has a union of several types
	t      *dataType        // nil for a JSON Schema that Kafka Connect didn't write

	err     error     // why its messages can't be read
	expires time.Time // zero unless the registry may answer otherwise later
}

// fromRegistry returns a message whose schema is in the registry as JSON.
func (d *Decoder) fromRegistry(ctx context.Context, id schemaID, body []byte) ([]byte, *dataType, error) {
	s := d.lookUp(ctx, id)
	if s.err != nil {
		return nil, nil, fmt.Errorf("schema %s: %w", cmp.Or(id.guid, fmt.Sprint(id.number)), s.err)
	}
	if s.avro == nil && s.t == nil {
		return body, nil, nil
	}
	if s.avro == nil {
		return body, s.t, checkJSON(body)
	}
	text, err := s.avroToJSON(body)
	if err != nil {
		return nil, nil, err
	}
	if s.t.branches != nil && text[0] == '[' { // a topic with several kinds of records
		t, value := s.t.branch(gjson.ParseBytes(text))
		return []byte(value.Raw), t, nil
	}
	return text, s.t, nil
}

// lookUp returns a schema from memory, or else from the registry.
func (d *Decoder) lookUp(ctx context.Context, id schemaID) *registered {
	if s := d.registered[id]; s != nil && (s.expires.IsZero() || time.Now().Before(s.expires)) {
		return s
	}
	s, err := d.load(ctx, id)
	if err != nil {
		s = &registered{err: err}
	}
	if errors.Is(err, ErrRegistry) {
		return s
	}
	if err == errNoSchema {
		s.expires = time.Now().Add(missingTime)
	}
	if len(d.registered) >= maxSchemas {
		clear(d.registered)
	}
	d.registered[id] = s
	return s
}

func (d *Decoder) load(ctx context.Context, id schemaID) (*registered, error) {
	found, err := d.fetch(ctx, id)
	if err != nil {
		return nil, err
	}
	if found.Type == sr.TypeJSON {
		return &registered{t: parseJSONSchema(found.Schema)}, nil
	}
	if found.Type != sr.TypeAvro {
		return nil, fmt.Errorf("the schema is %s, not Avro", found.Type)
	}
	parsed, err := d.parse(ctx, found, &avro.SchemaCache{}, map[sr.SchemaReference]bool{})
	if err != nil {
		return nil, err
	}
	root := parsed.Root().ExpandReferences()
	s := &registered{avro: parsed, t: avroType(root)}
	if err := s.t.resolve(0); err != nil {
		return nil, err
	}
	if s.t.hasBranches() {
		s.unions = root
	}
	return s, nil
}

func (d *Decoder) fetch(ctx context.Context, id schemaID) (sr.Schema, error) {
	if int32(id.number) < 0 {
		return sr.Schema{}, errNoSchema // no registry has such ids, so asking would look like its failure
	}
	found, err := d.fetchQualified(ctx, id, sr.Subject(id.topic+id.side))
	if err == errNoSchema {
		// Producers may name subjects after their records. Then only the default context can be searched.
		return d.fetchQualified(ctx, id, sr.Param{})
	}
	return found, err
}

// fetchQualified returns a schema whose references name their contexts. If the answer doesn't show the context, the
// registry is asked to add it.
func (d *Decoder) fetchQualified(ctx context.Context, id schemaID, subject sr.Param) (sr.Schema, error) {
	found, err := d.fetchBy(sr.WithParams(ctx, subject), id)
	if err == nil && len(found.References) > 0 && contextOf(found.Subject) == "" {
		withContexts := sr.RawParams(url.Values{"referenceFormat": {"qualified"}})
		found, err = d.fetchBy(sr.WithParams(ctx, subject, withContexts), id)
	}
	return qualified(found.Schema, found.Subject), err
}

// contextOf returns the prefix of a subject that names its context, such as ":.eu:". It is empty if there is none.
func contextOf(subject string) string {
	rest, isQualified := strings.CutPrefix(subject, ":.")
	if !isQualified {
		return ""
	}
	name, _, _ := strings.Cut(rest, ":")
	return ":." + name + ":"
}

// qualified puts the bare references of a schema into the context of its subject. The registry would look for them in
// the default context first, where the same name may stand for another schema.
func qualified(s sr.Schema, subject string) sr.Schema {
	for i, ref := range s.References {
		if contextOf(ref.Subject) == "" {
			s.References[i].Subject = contextOf(subject) + ref.Subject
		}
	}
	return s
}

func (d *Decoder) fetchBy(ctx context.Context, id schemaID) (sr.SubjectSchema, error) {
	found, err := patiently(ctx, &d.requests, func(ctx context.Context) (sr.SubjectSchema, error) {
		if id.guid != "" {
			return d.Registry.SchemaByGUID(ctx, id.guid)
		}
		var found sr.SubjectSchema // SchemaByID would drop the subject
		err := d.Registry.Do(ctx, http.MethodGet, fmt.Sprint("/schemas/ids/", id.number), nil, &found)
		return found, err
	})
	if answer, ok := errors.AsType[*sr.ResponseError](err); ok {
		if answer.ErrorCode == sr.ErrSchemaNotFound.Code || answer.ErrorCode == sr.ErrSubjectNotFound.Code {
			return sr.SubjectSchema{}, errNoSchema
		}
	}
	return found, err
}

// patiently repeats a request while the registry throttles it or is silent. Its errors match [ErrRegistry].
func patiently[T any](ctx context.Context, s *hedge.Sender, request func(context.Context) (T, error)) (T, error) {
	r := hedge.Request{Name: "the schema registry", Repeat: hedge.IfSilent}
	var found T
	send := func() (err error) {
		found, err = hedge.Do(ctx, s, r, request)
		return err
	}
	mayRepeat := func(err error, failures int) bool {
		answer, answered := errors.AsType[*sr.ResponseError](err)
		return answered && answer.StatusCode == http.StatusTooManyRequests && failures < maxThrottled
	}
	if err := throttleWaits.Repeat(ctx, send, mayRepeat); err != nil {
		return found, fmt.Errorf("%w: %w", ErrRegistry, err)
	}
	return found, nil
}

// parse parses a schema after those that it refers to.
func (d *Decoder) parse(
	ctx context.Context, s sr.Schema, names *avro.SchemaCache, seen map[sr.SchemaReference]bool,
) (*avro.Schema, error) {
	for _, ref := range s.References {
		if seen[ref] {
			continue
		}
		seen[ref] = true
		other, err := patiently(ctx, &d.requests, func(ctx context.Context) (sr.SubjectSchema, error) {
			return d.Registry.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), ref.Subject, ref.Version)
		})
		if err != nil {
			return nil, err
		}
		if _, err := d.parse(ctx, qualified(other.Schema, ref.Subject), names, seen); err != nil {
			return nil, err
		}
	}
	return names.Parse(s.Schema, avroOptions()...)
}
