package conflict

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/action"
)

// foldable reports whether a transaction may share a version with others. It must be a blind append of new data that
// changes nothing else.
func foldable(m *member) bool {
	t := m.candidate
	return t.blind && !t.txn.OwnVersion && !slices.ContainsFunc(t.actions, func(a action.Action) bool {
		switch a := a.(type) {
		case *action.Add:
			return !a.DataChange // one commit must not mix true and false
		case *action.Txn:
			return false
		case *action.DomainMetadata:
			return a.Domain != rowTrackingDomain
		}
		return true
	})
}

// A folding describes the members that a group has so far.
type folding struct {
	members  []*member
	table    string            // id of the table
	outdated bool              // the same for every member
	paths    map[dataFile]bool // paths of the added files
	appIDs   map[string]bool
	bytes    int
}

// takes reports whether a member may join the group. The group must remain valid as one commit, and the member must not
// miss a change by an earlier member.
func (f *folding) takes(m *member, maxBytes int) bool {
	if len(f.members) == 0 {
		return true
	}
	if !foldable(f.members[0]) || !foldable(m) || m.candidate.txn.tableID() != f.table || m.outdated != f.outdated ||
		f.bytes+m.ticket.bytes > maxBytes {
		return false
	}
	if string(m.candidate.info.Get("userMetadata")) != string(f.members[0].candidate.info.Get("userMetadata")) {
		return false // the commit has room for one text
	}
	if slices.ContainsFunc(m.candidate.appIDs, func(id string) bool { return f.appIDs[id] }) {
		return false
	}
	return !slices.ContainsFunc(m.candidate.actions, func(a action.Action) bool {
		switch a := a.(type) {
		case *action.Add:
			return f.paths[dataFileOf(a.Path)]
		case *action.Txn:
			return f.appIDs[a.AppID]
		}
		return false
	})
}

func (f *folding) add(m *member) {
	if f.paths == nil {
		f.paths, f.appIDs = map[dataFile]bool{}, map[string]bool{}
	}
	f.table, f.outdated = m.candidate.txn.tableID(), m.outdated
	f.members = append(f.members, m)
	f.bytes += m.ticket.bytes
	for _, a := range m.candidate.actions {
		switch a := a.(type) {
		case *action.Add:
			f.paths[dataFileOf(a.Path)] = true
		case *action.Txn:
			f.appIDs[a.AppID] = true
		}
	}
}

// foldMembers combines blind appends into one transaction. A member may be behind, because a listing was. Its next
// version then exists already: that version is tried, and then read.
func foldMembers(id string, members []*member) (*candidate, error) {
	// Any member's view of the table would do, but the one with the latest read version is the most recent.
	newest := members[0].candidate
	for _, m := range members {
		if m.candidate.txn.ReadVersion > newest.txn.ReadVersion {
			newest = m.candidate
		}
	}
	t := *newest
	t.next = nextOf(members)
	t.info, t.actions = &action.CommitInfo{}, nil
	t.ids, t.appIDs = []string{id}, nil
	var all []*candidate
	records := map[string]int64{}
	for _, m := range members {
		all = append(all, m.candidate)
		t.appIDs = append(t.appIDs, m.candidate.appIDs...)
		t.mark = max(t.mark, m.candidate.mark)
		t.ids = append(t.ids, m.candidate.ids[0])
		maps.Copy(records, m.candidate.records)
		for _, a := range m.candidate.actions {
			if d, ok := a.(*action.DomainMetadata); !ok || d.Domain != rowTrackingDomain {
				t.actions = append(t.actions, a)
			}
		}
	}
	describeGroup(t.info, t.ids[1:], all)
	t.info.SetString("txnId", id)
	t.records = records
	return &t, t.countRows()
}

// describeGroup writes the commitInfo of several transactions: the fields on which all agree, the sums of their
// operationMetrics, and the given transaction ids.
func describeGroup(info *action.CommitInfo, ids []string, members []*candidate) {
	for _, f := range members[0].info.Fields {
		if !slices.ContainsFunc(members, func(t *candidate) bool {
			return string(t.info.Get(f.Name)) != string(f.Value)
		}) {
			info.Set(f.Name, f.Value)
		}
	}
	pick := func(name string, get func(*action.CommitInfo) *int64, of func([]int64) int64) {
		var values []int64
		for _, t := range members {
			if v := get(t.info); v != nil {
				values = append(values, *v)
			}
		}
		if values != nil {
			info.SetInt(name, of(values))
		}
	}
	pick("timestamp", (*action.CommitInfo).Timestamp, slices.Max)
	pick("inCommitTimestamp", (*action.CommitInfo).InCommitTimestamp, slices.Max)
	pick("readVersion", (*action.CommitInfo).ReadVersion, slices.Min)
	switch {
	case info.Operation() != "":
	case members[0].blind:
		info.SetString("operation", "WRITE")
	default:
		info.SetString("operation", "MERGE") // the operation that may do anything to rows
		info.Set("operationParameters", nil)
	}
	if info.Get("operationParameters") == nil {
		info.Set("operationParameters", []byte("{}"))
	}
	// Readers rely on the tag being true only if it holds for every member.
	for _, value := range []string{"true", "false"} {
		n := 0
		for _, t := range members {
			if t.info.Tags()[rowTrackingPreservedTag] == value {
				n++
			}
		}
		if n == len(members) || n > 0 && value == "false" {
			setTag(info, rowTrackingPreservedTag, value)
		}
	}
	if len(members) > 1 {
		info.Set("operationMetrics", sumMetrics(members))
	}
	list, _ := json.Marshal(ids) // strings always marshal
	info.Set(membersKey, list)
}

// sumMetrics returns the operationMetrics of a group, or nil if there are none. It has the sums of the counts that all
// members report. Other metrics, such as times, don't add up.
func sumMetrics(members []*candidate) []byte {
	var sums map[string]string
	for i, t := range members {
		var metrics map[string]string
		if json.Unmarshal(t.info.Get("operationMetrics"), &metrics) != nil {
			return nil
		}
		if i == 0 {
			sums = maps.Clone(metrics)
		}
		for name := range sums {
			n, err := strconv.ParseUint(metrics[name], 10, 50) // small enough for the sum to fit
			if err != nil || !strings.HasPrefix(name, "num") {
				delete(sums, name)
			} else if i > 0 {
				sum, _ := strconv.ParseUint(sums[name], 10, 64)
				sums[name] = strconv.FormatUint(sum+n, 10)
			}
		}
	}
	if len(sums) == 0 {
		return nil
	}
	text, _ := json.Marshal(sums) // strings always marshal
	return text
}
