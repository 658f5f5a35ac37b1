package deltalog

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// maxChecksumBytes limits the size of a checksum file, which may list all files of a table.
const maxChecksumBytes = 1 << 30

// A Checksum is the content of the file N.crc about version N (Delta protocol, "Version Checksum File Schema"). Fields
// that the writer left out are nil, or empty.
type Checksum struct {
	NumFiles          *int64
	TableSizeBytes    *int64
	Protocol          *action.Protocol
	Metadata          *action.Metadata
	TxnID             string
	InCommitTimestamp *int64 // milliseconds since 1970-01-01T00:00:00Z
}

// A wholeChecksum also has the lists of the file. They are nil if left out, and empty if there are none. Checksum
// doesn't have them, because programs may compare its values by ==.
type wholeChecksum struct {
	Checksum
	Txns    []*action.Txn
	Domains []*action.DomainMetadata
}

// A ChecksumError reports that a snapshot differs from the version's checksum file, or from a [Head]. Either the log,
// the file or this package is wrong.
type ChecksumError struct {
	Version   int64
	Field     string // name in the checksum file
	Got, Want string
	Head      bool // Want comes from a Head
}

func (e *ChecksumError) Error() string {
	from := "its checksum file"
	if e.Head {
		from = "what was derived from single commits"
	}
	return fmt.Sprintf("version %d differs from %s: %s is %s, not %s",
		e.Version, from, e.Field, e.Got, e.Want)
}

// Checksum reads the version's checksum file. It returns nil if there is none.
func (s *Snapshot) Checksum(ctx context.Context) (*Checksum, error) {
	sum, err := s.checksum(ctx)
	if sum == nil {
		return nil, err
	}
	return &sum.Checksum, err
}

func (s *Snapshot) checksum(ctx context.Context) (*wholeChecksum, error) {
	if s.segment.checksum == nil {
		return nil, nil
	}
	return s.log.checksum(ctx, *s.segment.checksum)
}

func (l *Log) checksum(ctx context.Context, file CommitFile) (*wholeChecksum, error) {
	data, _, err := l.cached().Get(caching.Listed(ctx, file.Entry), file.Entry.Name, maxChecksumBytes)
	if err != nil {
		return nil, err
	}
	sum, err := parseChecksum(data)
	if err != nil {
		return nil, damaged(l.cached(), file.Entry, 0, err)
	}
	return sum, nil
}

func parseChecksum(data []byte) (*wholeChecksum, error) {
	text, err := jsonscan.Text(data)
	if err != nil {
		return nil, err
	}
	var sum wholeChecksum
	_, err = jsonscan.Object(text, 0, func(key []byte, start, end int) (err error) {
		value := text[start:end]
		if string(value) == "null" {
			return nil
		}
		switch string(key) {
		case "numFiles":
			sum.NumFiles, err = integer(value)
		case "tableSizeBytes":
			sum.TableSizeBytes, err = integer(value)
		case "protocol":
			sum.Protocol, err = parse[*action.Protocol](wrap("protocol", value))
		case "metadata":
			sum.Metadata, err = parse[*action.Metadata](wrap("metaData", value))
		case "inCommitTimestampOpt":
			sum.InCommitTimestamp, err = integer(value)
		case "setTransactions":
			sum.Txns, err = list[*action.Txn]("txn", value)
		case "domainMetadata":
			sum.Domains, err = list[*action.DomainMetadata]("domainMetadata", value)
		case "txnId":
			var id []byte
			if value[0] == '"' {
				id, err = jsonscan.Unquote(nil, value, 0, len(value))
			}
			sum.TxnID = string(id)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return &sum, nil
}

func integer(value []byte) (*int64, error) {
	v, err := strconv.ParseInt(string(value), 10, 64)
	return &v, err
}

// list parses an array with the contents of actions of one kind.
func list[A action.Action](name string, array []byte) ([]A, error) {
	all := []A{}
	_, err := jsonscan.Array(array, 0, func(start, end int) error {
		a, err := parse[A](wrap(name, array[start:end]))
		all = append(all, a)
		return err
	})
	return all, err
}

// wrap makes the text of an action from the text of its content.
func wrap(name string, members []byte) []byte {
	return slices.Concat([]byte(`{"`+name+`":`), members, []byte("}"))
}

// Validate compares the snapshot with its version's checksum file. That requires counting all files: see
// [Snapshot.Size]. It returns nil if there is no such file, and a [ChecksumError] for the first difference.
//
// A snapshot may come from a disk cache. So if the log has one, Validate also reads the version again from the store,
// and compares that, too.
func (s *Snapshot) Validate(ctx context.Context) error {
	cached := caching.Serves(s.log.cached())
	s = s.uncached()
	sum, err := s.checksum(ctx)
	if sum == nil || err != nil {
		return err
	}
	err = s.compare(ctx, sum, ChecksumError{Version: s.Version})
	if err != nil || !cached {
		return err
	}
	stored, err := s.log.Snapshot(ctx, SnapshotOptions{Version: &s.Version, LowMemory: true})
	if err != nil {
		return err
	}
	defer stored.Close() // only read: nothing is lost when closing fails
	return stored.compare(ctx, sum, ChecksumError{Version: s.Version})
}

// ValidateHead is like Validate, for a head of the same version that was derived from single commits.
func (s *Snapshot) ValidateHead(ctx context.Context, h *Head) error {
	if h.Version != s.Version {
		return fmt.Errorf("a head of version %d doesn't describe version %d", h.Version, s.Version)
	}
	return s.compare(ctx, h.checksum(), ChecksumError{Version: s.Version, Head: true})
}

// compare compares the snapshot with a checksum. about has the fields that all errors get.
func (s *Snapshot) compare(ctx context.Context, sum *wholeChecksum, about ChecksumError) error {
	differs := func(field, got, want string) error {
		if got == want {
			return nil
		}
		s.Forget()
		e := about
		e.Field = field
		e.Got = got
		e.Want = want
		return &e
	}
	if sum.Protocol != nil {
		if err := differs("protocol", protocolText(s.Protocol), protocolText(sum.Protocol)); err != nil {
			return err
		}
	}
	if sum.Metadata != nil {
		if err := differs("metadata",
			string(action.Append(nil, s.Metadata)), string(action.Append(nil, sum.Metadata))); err != nil {
			return err
		}
	}
	if sum.Txns != nil && !expires(s.Metadata) {
		if err := differs("setTransactions",
			sortedLines(maps.Values(s.Txns)), sortedLines(slices.Values(sum.Txns))); err != nil {
			return err
		}
	}
	if sum.Domains != nil {
		if err := differs("domainMetadata",
			sortedLines(maps.Values(s.Domains)), sortedLines(slices.Values(sum.Domains))); err != nil {
			return err
		}
	}
	if sum.NumFiles == nil && sum.TableSizeBytes == nil {
		return nil
	}
	size, err := s.Size(ctx)
	if err != nil {
		return err
	}
	number := func(field string, got int64, want *int64) error {
		if want == nil {
			return nil
		}
		return differs(field, strconv.FormatInt(got, 10), strconv.FormatInt(*want, 10))
	}
	return errors.Join(number("numFiles", size.Files, sum.NumFiles),
		number("tableSizeBytes", size.Bytes, sum.TableSizeBytes))
}

// expires reports whether the batches of applications expire. Delta leaves expired ones out of checksum files, so these
// don't show what is in the log.
func expires(m *action.Metadata) bool {
	_, ok := m.Configuration["delta.setTransactionRetentionDuration"]
	return ok
}

// protocolText returns what a protocol means. It ignores the order of features, repeated ones, and whether a list is
// missing or empty. It also ignores a list below the version that has such lists, because checkpoints leave it out.
func protocolText(p *action.Protocol) string {
	const listingReader, listingWriter = 3, 7
	set := func(features []string) []string { return slices.Compact(slices.Sorted(slices.Values(features))) }
	plain := &action.Protocol{MinReaderVersion: p.MinReaderVersion, MinWriterVersion: p.MinWriterVersion}
	if p.MinReaderVersion >= listingReader {
		plain.ReaderFeatures = set(p.ReaderFeatures)
	}
	if p.MinWriterVersion >= listingWriter {
		plain.WriterFeatures = set(p.WriterFeatures)
	}
	return string(action.Append(nil, plain))
}

// sortedLines returns actions as lines of JSON in alphabetical order.
func sortedLines[A action.Action](actions iter.Seq[A]) string {
	var lines []string
	for a := range actions {
		lines = append(lines, string(action.Append(nil, a)))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}
