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
	"github.com/deltaskip/deltaskip/internal/log/crcfile"
	"github.com/deltaskip/deltaskip/internal/store/caching"
)

// maxChecksumBytes limits the size of a checksum file, which may list all files of a table.
const maxChecksumBytes = 1 << 30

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
func (s *Snapshot) Checksum(ctx context.Context) (*crcfile.Checksum, error) {
	if s.segment.checksum == nil {
		return nil, nil
	}
	return s.log.checksum(ctx, *s.segment.checksum)
}

func (l *Log) checksum(ctx context.Context, file CommitFile) (*crcfile.Checksum, error) {
	data, _, err := l.cached().Get(caching.Listed(ctx, file.Entry), file.Entry.Name, maxChecksumBytes)
	if err != nil {
		return nil, err
	}
	sum, err := crcfile.Parse(data)
	if err != nil {
		return nil, damaged(l.cached(), file.Entry, 0, err)
	}
	return sum, nil
}

// Validate compares the snapshot with its version's checksum file. That requires counting all files: see
// [Snapshot.Size]. It returns nil if there is no such file, and a [ChecksumError] for the first difference.
//
// A snapshot may come from a disk cache. So if the log has one, Validate also reads the version again from the store,
// and compares that, too.
func (s *Snapshot) Validate(ctx context.Context) error {
	cached := caching.Serves(s.log.cached())
	s = s.uncached()
	sum, err := s.Checksum(ctx)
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
func (s *Snapshot) compare(ctx context.Context, sum *crcfile.Checksum, about ChecksumError) error {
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
