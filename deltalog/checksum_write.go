package deltalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/crcfile"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/logstore"
)

// maxChecksumTxns is the number of applications up to which checksum files list their batches, as in Delta.
const maxChecksumTxns = 100

// checksum returns the content of the version's checksum file. Its lists are sorted.
func (h *Head) checksum() *crcfile.Checksum {
	sum := &crcfile.Checksum{
		Protocol: h.Protocol,
		Metadata: h.Metadata,
		TxnID:    h.TxnID,
		Domains:  []*action.DomainMetadata{},
	}
	if h.Size != nil {
		sum.NumFiles, sum.TableSizeBytes = &h.Size.Files, &h.Size.Bytes
	}
	if h.Metadata.Enabled(inCommitTimestamps) {
		sum.InCommitTimestamp = h.inCommit
	}
	for _, name := range slices.Sorted(maps.Keys(h.Domains)) {
		sum.Domains = append(sum.Domains, h.Domains[name])
	}
	if !h.partial && !expires(h.Metadata) {
		sum.Txns = []*action.Txn{}
		for _, txn := range h.txns.all() {
			sum.Txns = append(sum.Txns, txn)
		}
		slices.SortFunc(sum.Txns, func(a, b *action.Txn) int { return strings.Compare(a.AppID, b.AppID) })
	}
	return sum
}

// Checksum returns the text of the version checksum file, which lets readers open the version without a checkpoint. It
// returns nil if the head lacks something that the file needs, such as the size of the table.
func (h *Head) Checksum() []byte {
	sum := h.checksum()
	if h.Size == nil || sum.InCommitTimestamp == nil && h.Metadata.Enabled(inCommitTimestamps) {
		return nil
	}
	text := []byte("{")
	if sum.TxnID != "" {
		text = append(jsonscan.Quote(append(text, `"txnId":`...), sum.TxnID), ',')
	}
	text = fmt.Appendf(text, `"tableSizeBytes":%d,"numFiles":%d,"numMetadata":1,"numProtocol":1,`, *sum.TableSizeBytes,
		*sum.NumFiles)
	if sum.InCommitTimestamp != nil {
		text = fmt.Appendf(text, `"inCommitTimestampOpt":%d,`, *sum.InCommitTimestamp)
	}
	if first := h.SafeSince(); first <= h.Version {
		text = fmt.Appendf(text, `%q:%s,`, hazards.SafeKey, hazards.FormatSafeRun(first, h.Version))
	}
	if sum.Txns != nil && len(sum.Txns) <= maxChecksumTxns {
		text = appendList(text, "setTransactions", sum.Txns)
	}
	text = appendList(text, "domainMetadata", sum.Domains)
	text = append(append(text, `"metadata":`...), content(sum.Metadata)...)
	text = append(append(text, `,"protocol":`...), content(sum.Protocol)...)
	return append(text, "}\n"...)
}

// appendList appends a member whose value is an array of actions, and a comma.
func appendList[A action.Action](text []byte, name string, actions []A) []byte {
	text = append(jsonscan.Quote(text, name), ":["...)
	for i, a := range actions {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(text, content(a)...)
	}
	return append(text, "],"...)
}

// content returns the JSON of an action without its name and siblings.
func content(a action.Action) (value []byte) {
	text := action.Append(nil, a)
	_, _ = jsonscan.Object(text, 0, func(key []byte, start, end int) error {
		if string(key) == a.Name() {
			value = text[start:end]
		}
		return nil
	})
	return value
}

// WriteChecksum writes the version checksum file of a head. Call it only after the version has been committed, because
// such a file is never replaced.
//
// It writes nothing and returns nil if the version has such a file, or if [Head.Checksum] returns nil. The usual reason
// is that Head.Size is nil: a head has a size only if it was derived from a checksum file or from the first commit. So
// this call alone never gives a table with a checkpoint its first checksum file. maintenance.Schedule does that. Or set
// Size to the result of [Snapshot.Size].
func (l *Log) WriteChecksum(ctx context.Context, h *Head) error {
	text := h.Checksum()
	if text == nil {
		return nil
	}
	if err := l.store.PutIfAbsent(ctx, checksumName(h.Version), text); err != nil &&
		!errors.Is(err, logstore.ErrExists) {
		return err
	}
	return nil
}

func checksumName(version int64) string { return fmt.Sprintf("%s/%020d.crc", Dir, version) }
