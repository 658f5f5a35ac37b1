package ucserver

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"uuid"
)

var (
	requiredFeatures = []string{
		"catalogManaged", "deletionVectors", "inCommitTimestamp", "v2Checkpoint", "vacuumProtocolCheck",
	}
	requiredProperties = map[string]string{
		"delta.checkpointPolicy": "v2", "delta.enableDeletionVectors": "true", "delta.enableInCommitTimestamps": "true",
		"delta.checkpoint.writeStatsAsStruct": "true", "delta.checkpoint.writeStatsAsJson": "true",
	}
)

// creation handles the requests that create a table: for a place, for credentials, and for the table.
func (s *Server) creation(parts []string, body []byte) answer {
	decode := func(into any) error {
		decoder := json.NewDecoder(bytes.NewReader(body))
		decoder.DisallowUnknownFields()
		return decoder.Decode(into)
	}
	switch {
	case parts[0] == "staging-tables" && len(parts) == 3:
		if t := s.staged[parts[1]]; t != nil {
			return s.credentials(t.location, "READ_WRITE")
		}
		return refuse(404, "NoSuchTableException", "no staging table %s", parts[1])
	case parts[4] == "staging-tables":
		var request struct {
			Name string `json:"name"`
		}
		if err := decode(&request); err != nil || request.Name == "" || s.Place == nil {
			return refuse(400, "InvalidParameterValueException", "%v", err)
		}
		name := parts[1] + "." + parts[3] + "." + request.Name
		if s.tables[name] != nil {
			return refuse(409, "AlreadyExistsException", "%s exists", name)
		}
		t := &Table{server: s, name: name}
		t.content = content{uuid: uuid.NewV4().String(), accepted: map[int64]commit{}}
		t.location, t.store = s.Place(t.uuid)
		s.staged[t.uuid] = t
		properties := map[string]any{"io.unitycatalog.tableId": t.uuid}
		for key, value := range requiredProperties {
			properties[key] = value
		}
		return answer{body: map[string]any{
			"table-id": t.uuid, "table-type": "MANAGED", "location": t.location, "storage-credentials": []any{},
			"required-properties": properties,
			"required-protocol": map[string]any{
				"min-reader-version": 3, "min-writer-version": 7, "reader-features": []string{"catalogManaged"},
				"writer-features": requiredFeatures,
			},
		}}
	case parts[4] != "tables":
		return refuse(404, "NotFoundException", "no endpoint")
	}
	var request struct {
		Name       string            `json:"name"`
		Location   string            `json:"location"`
		Type       string            `json:"table-type"`
		Comment    string            `json:"comment"`
		Columns    any               `json:"columns"`
		Partitions []string          `json:"partition-columns"`
		Protocol   json.RawMessage   `json:"protocol"`
		Properties map[string]string `json:"properties"`
		Domains    json.RawMessage   `json:"domain-metadata"`
		Timestamp  int64             `json:"last-commit-timestamp-ms"`
	}
	if err := decode(&request); err != nil {
		return refuse(400, "BadRequestException", "%v", err)
	}
	id := request.Properties["io.unitycatalog.tableId"]
	t := s.staged[id]
	name := parts[1] + "." + parts[3] + "." + request.Name
	if t == nil || t.name != name || t.location != request.Location || request.Type != "MANAGED" ||
		request.Columns == nil {
		return refuse(400, "InvalidParameterValueException", "no staging table of that id, name and location")
	}
	if s.tables[name] != nil {
		return refuse(409, "AlreadyExistsException", "%s exists", name)
	}
	var protocol struct {
		WriterFeatures []string `json:"writer-features"`
	}
	_ = json.Unmarshal(request.Protocol, &protocol)
	for _, feature := range requiredFeatures {
		if !slices.Contains(protocol.WriterFeatures, feature) {
			return refuse(400, "InvalidParameterValueException", "the protocol lacks %s", feature)
		}
	}
	for key, value := range requiredProperties {
		if request.Properties[key] != value {
			return refuse(400, "InvalidParameterValueException", "property %s isn't %s", key, value)
		}
	}
	if t.stamp = t.inFile("_delta_log/00000000000000000000.json"); t.stamp != request.Timestamp {
		s.t.Errorf("%s: the timestamp is %d, and %d in the file", name, request.Timestamp, t.stamp)
	}
	t.properties = maps.Clone(request.Properties)
	for _, feature := range protocol.WriterFeatures {
		t.properties["delta.feature."+feature] = "supported"
	}
	t.properties["delta.lastCommitTimestamp"] = strconv.FormatInt(t.stamp, 10)
	t.columns, t.partitions = request.Columns, request.Partitions
	t.changed()
	delete(s.staged, id)
	s.tables[name] = t
	return answer{body: t.state()}
}

// Table returns a table by its name, or nil.
func (s *Server) Table(name string) *Table {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tables[name]
}
