package maintenance

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/logstore"
)

// A markFile has the version up to which removed files have been deleted, as far as the store allowed. Its time is that
// of the last round. It only saves work: if it is wrong, files are looked at twice, or are left to the search of the
// folder.
type markFile struct {
	name           string
	prefix, suffix string // of the version
}

var (
	ownMark = &markFile{name: deltalog.Dir + "/_deltaskip/tidied"}
	// sparksMark is for VACUUM LITE, which refuses a table whose log has been cleaned beyond that version.
	sparksMark = &markFile{
		name:   deltalog.Dir + "/_last_vacuum_info",
		prefix: `{"latestCommitVersionOutsideOfRetentionWindow":`,
		suffix: "}\n",
	}
)

// read returns the version and the time. A mark that makes no sense counts as missing, and both are then zero.
func (m *markFile) read(ctx context.Context, store logstore.Store, newest int64) (int64, time.Time, error) {
	const limit = 128
	text, entry, err := store.Get(ctx, m.name, limit)
	if errors.Is(err, logstore.ErrNotFound) || errors.Is(err, logstore.ErrTooLarge) {
		return 0, time.Time{}, nil
	}
	if err != nil {
		return 0, time.Time{}, asRefusal(err)
	}
	digits := strings.TrimSuffix(strings.TrimPrefix(string(text), m.prefix), m.suffix)
	version, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || version < 0 || version > newest {
		return 0, time.Time{}, nil
	}
	return version, entry.ModTime, nil
}

func (m *markFile) write(ctx context.Context, store logstore.Store, version int64) error {
	if m == sparksMark {
		dropHadoopChecksum(ctx, store, m.name)
	}
	return asRefusal(store.Put(ctx, m.name, fmt.Appendf(nil, "%s%d%s", m.prefix, version, m.suffix)))
}

// begin reports whether a round is due. If the store refuses our mark, Spark's takes its place, because it says the
// same. Without either, every call is a round.
func (r *round) begin(ctx context.Context) (due bool, _ error) {
	due, refused := r.beginWith(ctx, ownMark)
	if !refusal.Is(refused) {
		return due, refused
	}
	due, err := r.beginWith(ctx, sparksMark)
	if !due && !refusal.Is(err) { // only rounds report the refusal
		return false, err
	}
	return true, r.refused.tolerate(refused)
}

// beginWith reads a mark. If a round is due, it renews the mark, so that other writers leave the round alone.
func (r *round) beginWith(ctx context.Context, m *markFile) (due bool, _ error) {
	version, last, err := m.read(ctx, r.store, r.head.Version)
	if err != nil {
		return false, err
	}
	r.tidied = max(r.tidied, version)
	r.last = last
	if since := r.now.Sub(last); since.Abs() < r.wait {
		r.wait -= max(since, 0)
		return false, nil
	}
	if err := m.write(ctx, r.store, r.tidied); err != nil {
		return false, err
	}
	r.markFile = m
	return true, nil
}

// mark records the round's progress.
func (r *round) mark(ctx context.Context, version int64) error {
	r.tidied = version
	if r.markFile == nil {
		return nil
	}
	return r.refused.tolerate(r.markFile.write(ctx, r.store, version))
}
