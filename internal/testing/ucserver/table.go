package ucserver

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip/logstore"
)

// maxUnpublished is how many accepted commits may be unpublished.
const maxUnpublished = 10

// A Table is a table of the catalog.
type Table struct {
	server   *Server
	name     string
	location string
	store    logstore.Store // of the table's files, without faults
	content
}

// content is what changes of a table. The server's mutex guards it.
type content struct {
	uuid       string
	etag       int
	properties map[string]string
	comment    string
	metrics    []map[string]int64
	columns    any
	partitions []string
	latest     int64
	stamp      int64 // in-commit timestamp of the latest version
	accepted   map[int64]commit
	reported   int64 // newest version that the catalog has forgotten

	maintenance []string // that clients may do
}

type commit struct {
	Version   int64  `json:"version"`
	Timestamp int64  `json:"timestamp"`
	File      string `json:"file-name"`
	Size      int64  `json:"file-size"`
	Modified  int64  `json:"file-modification-timestamp"`
}

type request struct {
	Requirements []struct {
		Type string `json:"type"`
		UUID string `json:"uuid"`
		ETag string `json:"etag"`
	} `json:"requirements"`
	Updates []change `json:"updates"`
}

// A change is one of the updates. Each action has its own fields.
type change struct {
	Action     string          `json:"action"`
	Commit     *commit         `json:"commit"`
	Published  *int64          `json:"latest-published-version"`
	Columns    any             `json:"columns"`
	Partitions []string        `json:"partition-columns"`
	Updates    json.RawMessage `json:"updates"`
	Removals   []string        `json:"removals"`
	Comment    *string         `json:"comment"`
	Protocol   *struct {
		Reader         int      `json:"min-reader-version"`
		Writer         int      `json:"min-writer-version"`
		ReaderFeatures []string `json:"reader-features"`
		WriterFeatures []string `json:"writer-features"`
	} `json:"protocol"`
	Domains []string `json:"domains"`
}

func (t *Table) state() map[string]any {
	commits := []commit{}
	for v := t.latest; v > t.reported; v-- { // newest first
		commits = append(commits, t.accepted[v])
	}
	return map[string]any{
		"metadata": map[string]any{
			"etag": fmt.Sprintf("e%d", t.etag), "table-type": "MANAGED", "table-uuid": t.uuid, "location": t.location,
			"created-time": 0, "updated-time": 0,
			"columns": t.columns, "partition-columns": t.partitions, "properties": maps.Clone(t.properties),
		},
		"commits": commits, "latest-table-version": t.latest, "allowed-maintenance-operations": t.maintenance,
	}
}

func (t *Table) changed() { t.etag++ }

var stagedFile = regexp.MustCompile(`^(\d{20})\.[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\.json$`)

// update makes all changes of a request or none.
func (t *Table) update(r *request) answer {
	if a, ok := t.required(r); !ok {
		return a
	}
	byAction := map[string]change{}
	for _, c := range r.Updates {
		if _, twice := byAction[c.Action]; twice {
			return refuse(400, "InvalidParameterValueException", "two actions %s", c.Action)
		}
		byAction[c.Action] = c
	}
	if len(byAction) == 0 {
		return refuse(400, "InvalidParameterValueException", "no updates")
	}
	reported := t.reported
	if c, ok := byAction["set-latest-backfilled-version"]; ok {
		if c.Published == nil || *c.Published > t.latest || len(t.accepted) == 0 {
			return refuse(400, "InvalidParameterValueException",
				"a report of an unknown version, with version %d as the newest", t.latest)
		}
		reported = max(reported, *c.Published)
	}
	added, adds := byAction["add-commit"]
	if adds {
		if a, ok := t.acceptable(added.Commit, reported); !ok {
			return a
		}
	}
	next := *t
	next.properties = maps.Clone(t.properties)
	metadata := false
	for _, c := range r.Updates {
		changes, a := next.change(c)
		if a.kind != "" {
			return a
		}
		metadata = metadata || changes
	}
	if metadata && !adds {
		return refuse(400, "InvalidParameterValueException", "metadata without a commit")
	}
	for v := t.reported + 1; v <= reported; v++ {
		if _, _, err := t.store.Get(context.Background(), fmt.Sprintf("_delta_log/%020d.json", v), 1<<30); err != nil {
			t.server.t.Errorf(
				"%s: version %d is reported as published, and the catalog would forget its only record: %v",
				t.name, v, err)
		}
	}
	if adds {
		t.checkFile(added.Commit)
		next.accepted[added.Commit.Version] = *added.Commit
		next.latest = added.Commit.Version
		next.stamp = added.Commit.Timestamp
		if metadata {
			next.properties["delta.lastUpdateVersion"] = strconv.FormatInt(next.latest, 10)
			next.properties["delta.lastCommitTimestamp"] = strconv.FormatInt(next.stamp, 10)
			next.changed()
		}
	}
	next.reported = reported
	t.content = next.content
	return answer{body: t.state()}
}

// required checks the requirements of a request.
func (t *Table) required(r *request) (answer, bool) {
	identified := false
	for _, q := range r.Requirements {
		switch {
		case q.Type == "assert-table-uuid" && q.UUID == t.uuid:
			identified = true
		case q.Type == "assert-etag" && q.ETag == fmt.Sprintf("e%d", t.etag):
		case q.Type == "assert-table-uuid", q.Type == "assert-etag":
			return refuse(409, "UpdateRequirementConflictException", "%s failed", q.Type), false
		default:
			return refuse(400, "InvalidParameterValueException", "requirement %q", q.Type), false
		}
	}
	if !identified {
		return refuse(400, "InvalidParameterValueException", "assert-table-uuid is required"), false
	}
	return answer{}, true
}

// acceptable checks whether a commit can be the next version.
func (t *Table) acceptable(c *commit, reported int64) (answer, bool) {
	if c == nil {
		return refuse(400, "InvalidParameterValueException", "no commit"), false
	}
	name := stagedFile.FindStringSubmatch(c.File)
	known, taken := t.accepted[c.Version]
	switch {
	case name == nil || name[1] != fmt.Sprintf("%020d", c.Version) || c.Size <= 0 || c.Timestamp <= 0 ||
		c.Modified <= 0:
		return refuse(400, "InvalidParameterValueException", "invalid commit %+v", *c), false
	case taken && known.File == c.File && !t.server.Strict:
		return answer{body: t.state()}, false
	case c.Version <= t.latest:
		return refuse(409, "CommitVersionConflictException", "version %d is taken", c.Version), false
	case c.Version > t.latest+1:
		return refuse(400, "InvalidParameterValueException", "version %d doesn't follow version %d", c.Version,
			t.latest), false
	case t.latest-reported >= maxUnpublished:
		return refuse(429, "ResourceExhaustedException", "%d commits are unpublished", t.latest-reported), false
	}
	return answer{}, true
}

// change makes one change of metadata, and reports whether it is one that moves the etag.
func (t *Table) change(c change) (bool, answer) {
	invalid := func(format string, args ...any) (bool, answer) {
		return false, refuse(400, "InvalidParameterValueException", format, args...)
	}
	switch c.Action {
	case "add-commit", "set-latest-backfilled-version":
		return false, answer{}
	case "set-columns":
		t.columns = c.Columns
		if c.Columns == nil {
			return invalid("no columns")
		}
	case "set-partition-columns":
		t.partitions = c.Partitions
	case "set-properties":
		var set map[string]string
		if err := json.Unmarshal(c.Updates, &set); err != nil {
			return invalid("%v", err)
		}
		t.refuseDerived(slices.Collect(maps.Keys(set)))
		maps.Copy(t.properties, set)
	case "remove-properties":
		t.refuseDerived(c.Removals)
		for _, name := range c.Removals {
			delete(t.properties, name)
		}
	case "set-table-comment":
		if c.Comment == nil {
			return invalid("no comment")
		}
		t.comment = *c.Comment
	case "set-protocol":
		if c.Protocol == nil || !slices.Contains(c.Protocol.WriterFeatures, "catalogManaged") {
			return invalid("the protocol lacks catalogManaged")
		}
		for _, name := range c.Protocol.WriterFeatures {
			t.properties["delta.feature."+name] = "supported"
		}
	case "set-domain-metadata":
		var set struct {
			Clustering *struct {
				Columns [][]string `json:"clusteringColumns"`
			} `json:"delta.clustering"`
			Rows *struct {
				Mark *int64 `json:"rowIdHighWaterMark"`
			} `json:"delta.rowTracking"`
		}
		if err := json.Unmarshal(c.Updates, &set); err != nil || set.Clustering == nil && set.Rows == nil {
			return invalid("no known domain: %v", err)
		}
		if set.Rows != nil {
			if set.Rows.Mark == nil {
				return invalid("no rowIdHighWaterMark")
			}
			t.properties["delta.rowTracking.rowIdHighWaterMark"] = strconv.FormatInt(*set.Rows.Mark, 10)
		}
		if set.Clustering != nil {
			text, _ := json.Marshal(set.Clustering.Columns)
			t.properties["delta.clusteringColumns"] = string(text)
		}
		return set.Clustering != nil, answer{}
	case "remove-domain-metadata":
		delete(t.properties, "delta.clusteringColumns")
	default:
		return invalid("unknown action %q", c.Action)
	}
	return true, answer{}
}

// refuseDerived fails the test if a client sends properties that the catalog itself maintains.
func (t *Table) refuseDerived(names []string) {
	for _, name := range names {
		if strings.HasPrefix(name, "delta.feature.") || name == "delta.lastUpdateVersion" ||
			name == "delta.lastCommitTimestamp" ||
			strings.HasPrefix(name, "delta.min") && strings.HasSuffix(name, "erVersion") {
			t.server.t.Errorf("%s: a client changes the catalog's own property %s", t.name, name)
		}
	}
}

// checkFile fails the test if the file of an accepted commit isn't what the commit says.
func (t *Table) checkFile(c *commit) {
	stamp := t.inFile("_delta_log/_staged_commits/" + c.File)
	if stamp != c.Timestamp || stamp <= t.stamp {
		t.server.t.Errorf("%s: version %d has the timestamp %d, its file has %d, and the version before has %d",
			t.name, c.Version, c.Timestamp, stamp, t.stamp)
	}
}

// inFile returns the in-commit timestamp of a commit file.
func (t *Table) inFile(name string) int64 {
	data, _, err := t.store.Get(context.Background(), name, 1<<30)
	if err != nil {
		t.server.t.Errorf("%s: %v", t.name, err)
		return 0
	}
	var first struct {
		Info struct {
			ID    string `json:"txnId"`
			Stamp int64  `json:"inCommitTimestamp"`
		} `json:"commitInfo"`
	}
	line, _, _ := strings.Cut(string(data), "\n")
	if err := json.Unmarshal([]byte(line), &first); err != nil || first.Info.ID == "" || first.Info.Stamp == 0 {
		t.server.t.Errorf("%s: %s doesn't begin with a commitInfo with txnId and inCommitTimestamp: %.200s",
			t.name, name, line)
	}
	return first.Info.Stamp
}

// Latest returns the newest version.
func (t *Table) Latest() int64 {
	t.server.mu.Lock()
	defer t.server.mu.Unlock()
	return t.latest
}

// Unpublished returns how many commits the catalog lists.
func (t *Table) Unpublished() int {
	t.server.mu.Lock()
	defer t.server.mu.Unlock()
	return int(t.latest - t.reported)
}

// Columns returns the table's schema, as the last change of metadata set it.
func (t *Table) Columns() any {
	t.server.mu.Lock()
	defer t.server.mu.Unlock()
	return t.columns
}

// Properties returns the table's properties.
func (t *Table) Properties() map[string]string {
	t.server.mu.Lock()
	defer t.server.mu.Unlock()
	return maps.Clone(t.properties)
}

// Allow sets the maintenance that clients may do, such as DATA_REORGANIZATION.
func (t *Table) Allow(operations ...string) {
	t.server.mu.Lock()
	defer t.server.mu.Unlock()
	t.maintenance = operations
}

// Annotate sets a comment and properties in the catalog alone, as its users can.
func (t *Table) Annotate(comment string, properties map[string]string) {
	t.server.mu.Lock()
	defer t.server.mu.Unlock()
	t.comment = comment
	maps.Copy(t.properties, properties)
	t.changed()
}

// Comment returns the table's comment.
func (t *Table) Comment() string {
	t.server.mu.Lock()
	defer t.server.mu.Unlock()
	return t.comment
}

func (t *Table) addMetrics(body []byte) answer {
	var sent struct {
		ID     string                      `json:"table-id"`
		Report map[string]map[string]int64 `json:"report"`
	}
	if err := json.Unmarshal(body, &sent); err != nil || sent.ID != t.uuid {
		return refuse(400, "InvalidParameterValueException", "metrics of the table %q: %v", sent.ID, err)
	}
	t.metrics = append(t.metrics, sent.Report["commit-report"])
	return answer{status: 204}
}

// Metrics returns the reports about commits that the table has got.
func (t *Table) Metrics() []map[string]int64 {
	t.server.mu.Lock()
	defer t.server.mu.Unlock()
	return slices.Clone(t.metrics)
}

// Commit commits lines of actions as another writer that never publishes. It returns the version.
func (t *Table) Commit(lines ...string) int64 {
	t.server.mu.Lock()
	defer t.server.mu.Unlock()
	version, stamp := t.latest+1, max(time.Now().UnixMilli(), t.stamp+1)
	info := fmt.Sprintf(
		`{"commitInfo":{"inCommitTimestamp":%d,"timestamp":%d,"txnId":%q,"operation":"WRITE",`+
			`"operationParameters":{}}}`, stamp, stamp, uuid.NewV4())
	data := strings.Join(append([]string{info}, lines...), "\n") + "\n"
	c := commit{
		Version: version, Timestamp: stamp, File: fmt.Sprintf("%020d.%s.json", version, uuid.NewV4()),
		Size: int64(len(data)), Modified: time.Now().UnixMilli(),
	}
	if err := t.store.PutIfAbsent(context.Background(), "_delta_log/_staged_commits/"+c.File,
		[]byte(data)); err != nil {
		t.server.t.Error(err)
	}
	t.accepted[version] = c
	t.latest = version
	t.stamp = stamp
	return version
}
