package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// patience is how long a commit is tried while the catalog or the folder can't take it. After that, the caller decides.
const patience = 10 * time.Second

// A proposal is a commit that the catalog is to accept.
type proposal struct {
	parsed *deltalog.Commit
	commit commit
	data   []byte
}

// A stagedFile is the file of a proposal whose outcome is unknown. If the same commit is tried again, it needs no other
// file.
type stagedFile struct {
	commit commit
	data   []byte
}

// commit proposes the commit of a version. Its errors are those of [logstore.Store].PutIfAbsent.
func (s *Store) commit(ctx context.Context, version int64, data []byte) error {
	if s.o.ReadOnly {
		return fmt.Errorf("catalog: version %d of %s: the table was opened for reading only: %w",
			version, s.name, logstore.ErrDenied)
	}
	if err := s.enter(); err != nil {
		return err
	}
	defer s.publisher.running.Done()
	if version <= s.known().latest {
		return fmt.Errorf("catalog: version %d of %s: %w", version, s.name, logstore.ErrExists)
	}
	p, err := s.prepare(version, data)
	if err != nil {
		return fmt.Errorf("catalog: version %d of %s: %w", version, s.name, err)
	}
	if err := s.stage(ctx, p); err != nil {
		return fmt.Errorf("catalog: staging version %d of %s: %w", version, s.name, err)
	}
	if err := s.propose(ctx, p); err != nil {
		return fmt.Errorf("catalog: version %d of %s: %w", version, s.name, err)
	}
	return nil
}

// prepare checks what the catalog doesn't check.
func (s *Store) prepare(version int64, data []byte) (*proposal, error) {
	c, err := deltalog.ParseCommit(version, logstore.Entry{
		Name: deltalog.CommitName(version), Size: int64(len(data)),
	}, data)
	if err != nil {
		return nil, err
	}
	if c.Info == nil || c.Info.TxnID() == "" || c.Info.InCommitTimestamp() == nil ||
		!strings.HasPrefix(string(data), `{"commitInfo":`) {
		return nil, errors.New(
			"a catalog-managed table needs commits that begin with a commitInfo with txnId and inCommitTimestamp")
	}
	stamp := *c.Info.InCommitTimestamp()
	s.mu.Lock()
	before, iceberg := s.newest, s.iceberg
	s.mu.Unlock()
	if iceberg {
		return nil, errIceberg
	}
	if before.Version == version-1 && stamp <= before.Timestamp {
		return nil, fmt.Errorf("the in-commit timestamp %d isn't later than %d, that of the version before",
			stamp, before.Timestamp)
	}
	return &proposal{
		parsed: c, commit: commit{Version: version, Timestamp: stamp, Size: int64(len(data))}, data: bytes.Clone(data),
	}, nil
}

// stage writes the commit under a name that no other commit has.
func (s *Store) stage(ctx context.Context, p *proposal) error {
	s.mu.Lock()
	if known := s.staged; known.commit.Version == p.commit.Version && bytes.Equal(known.data, p.data) {
		p.commit = known.commit
		s.mu.Unlock()
		return nil
	}
	s.mu.Unlock()
	err := retryWrite(ctx, func() error {
		// Each copy of a silent request has a name of its own, and only that of the first answer is proposed.
		version, data := p.commit.Version, bytes.Clone(p.data)
		r := hedge.Request{Kind: hedge.Uploading, Name: stagedDir, Bytes: int64(len(data)), Repeat: hedge.IfSilent}
		file, err := hedge.Do(ctx, &s.client.sender, r, func(ctx context.Context) (string, error) {
			file := stagedName(version)
			return file, s.storage.PutIfAbsent(ctx, path.Join(stagedDir, file), data)
		})
		p.commit.File = file
		if err == nil || errors.Is(err, logstore.ErrDenied) || errors.Is(err, logstore.ErrGone) {
			return err
		}
		// A file that exists nevertheless is never proposed.
		return fmt.Errorf("%w: %w", logstore.ErrNotWritten, unrelated(err))
	})
	if err == nil {
		p.commit.Modified = s.modified(ctx, p.commit.File).UnixMilli()
	}
	return err
}

// unrelated returns an error whose meaning for one file says nothing about the outcome of a commit.
func unrelated(err error) error {
	for _, outcome := range []error{
		logstore.ErrOutcomeUnknown, logstore.ErrExists, logstore.ErrNotFound, logstore.ErrNotWritten,
	} {
		if errors.Is(err, outcome) {
			return errors.New(err.Error())
		}
	}
	return err
}

// modified returns when a staged file was written. For a store that is a network away, this machine's clock has to do:
// asking would take a third request for each commit, and readers go by in-commit timestamps.
func (s *Store) modified(ctx context.Context, file string) time.Time {
	if logstore.IsLocal(s.storage) {
		if f, err := s.storage.Open(ctx, path.Join(stagedDir, file)); err == nil {
			defer f.Close()
			return f.Entry().ModTime
		}
	}
	return time.Now()
}

// waits are those between two tries of any request.
var waits = retry.Waits{First: 50 * time.Millisecond, Longest: 2 * time.Second}

// retryWrite repeats a request for as long as patience if its error matches [logstore.ErrNotWritten].
func retryWrite(ctx context.Context, request func() error) error {
	began := time.Now()
	return waits.Repeat(ctx, request, func(err error, _ int) bool {
		return errors.Is(err, logstore.ErrNotWritten) && time.Since(began) < patience
	})
}

// propose asks the catalog to accept a staged commit.
func (s *Store) propose(ctx context.Context, p *proposal) error {
	doubt := false // an earlier try may have been accepted
	err := retryWrite(ctx, func() error {
		err := s.try(ctx, p)
		if answerTo(err).is(exhausted) {
			if failed := s.publishAll(ctx); failed != nil {
				return fmt.Errorf("%w, and they can't be published: %w", err, unrelated(failed))
			}
			err = s.try(ctx, p) // this also reports them
		}
		if answerTo(err).is(requirementConflict) {
			// The metadata has changed, or the server was busy with the table, or it is another table. A server may
			// have accepted the commit nevertheless; the next try then finds the version taken.
			doubt = true
			if _, failed := s.refresh(ctx); failed != nil {
				return failed
			}
		}
		return err
	})
	if doubt && err != nil && !errors.Is(err, logstore.ErrExists) && !errors.Is(err, logstore.ErrGone) &&
		!errors.Is(err, logstore.ErrOutcomeUnknown) {
		err = fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, unrelated(err))
	}
	if errors.Is(err, logstore.ErrOutcomeUnknown) {
		s.mu.Lock()
		s.staged = stagedFile{p.commit, p.data}
		s.mu.Unlock()
	}
	return err
}

// try sends a proposal once.
func (s *Store) try(ctx context.Context, p *proposal) error {
	u := require(s.uuid)
	u.Updates = append(u.Updates, addCommit{"add-commit", p.commit})
	if err := s.addChanges(ctx, u, p); err != nil {
		return err
	}
	published, due := s.publisher.unreported(p.commit.Version - 1)
	if due {
		u.report(published)
	}
	t, err := s.client.update(ctx, s.name, u)
	switch e := answerTo(err); {
	case err == nil && *t.Latest < p.commit.Version:
		return fmt.Errorf("%w: the catalog accepts the commit, and says that version %d is the newest",
			logstore.ErrOutcomeUnknown, *t.Latest)
	case err == nil:
		if due {
			s.publisher.markReported(published)
		}
		s.learn(t)
		s.publisher.add(p.commit.Version, p.data)
		s.reportMetrics(p.parsed)
		return nil
	case e.is(versionConflict):
		return fmt.Errorf("%w: %w", logstore.ErrExists, err)
	case !refused(err):
		return fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, err)
	case e == nil && ctx.Err() == nil, e.is(requirementConflict), e != nil && e.Status == http.StatusTooManyRequests:
		return fmt.Errorf("%w: %w", logstore.ErrNotWritten, err)
	}
	return err
}
