package conflict

import (
	"slices"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/internal/log/strays"
)

// describe returns the commitInfo of a version that has members, without a txnId.
func (v *versionBuilder) describe() *action.CommitInfo {
	info := &action.CommitInfo{}
	describeGroup(info, v.ids(), v.members)
	if len(v.members) > 1 {
		v.summary.Describe(info)
	}
	blind := v.members[0].blind
	info.SetBool("isBlindAppend", blind)
	if len(v.members) > 1 && !blind {
		info.Set("readVersion", nil) // no single version was read; the record has that of each member
	}
	if info.EngineInfo() == "" {
		info.SetString("engineInfo", "deltaskip") // not the committer's own: readers trust statistics by their engine
	}
	if slices.ContainsFunc(v.members, (*candidate).removesFiles) {
		strays.MarkOwn(info)
	}
	return info
}

// ids returns the transaction ids of the members.
func (v *versionBuilder) ids() (ids []string) {
	for _, t := range v.members {
		ids = append(ids, t.ids...)
	}
	return ids
}

// recordOf returns what a version records about a member. offer is empty if the member wasn't offered.
func recordOf(t *candidate, offer string) offerfile.Acceptance {
	a := offerfile.Acceptance{
		Offer: offer, TxnID: t.ids[0], Operation: t.info.Operation(), ReadVersion: t.txn.ReadVersion,
	}
	_ = json.Unmarshal(t.info.Get("userMetadata"), &a.UserMetadata) // there may be none
	return a
}

// describeGroup writes the commitInfo of several transactions: the fields on which all agree, and the given
// transaction ids.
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
	list, _ := json.Marshal(ids) // strings always marshal
	info.Set(membersKey, list)
}
