package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"path"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// idle is how long after a commit its publication is reported by a request of its own. The next commit reports it
	// for free.
	idle = time.Second
	// crowded is how many commits the catalog lists before they are reported at once. It accepts no more than about 10.
	crowded = 4
	// lastWork is for how long Close goes on publishing.
	lastWork = time.Minute
	// publishTries is how often publishing is tried before it waits for the next commit.
	publishTries = 5
)

// A publisher copies accepted commits to their final names, in ascending order.
type publisher struct {
	s       *Store
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup // goroutines of the store
	closing chan struct{}
	wake    chan struct{} // holds a value if there are new commits
	turn    chan struct{} // holds a value while a goroutine publishes

	mu        sync.Mutex
	busy      bool             // the goroutine for publishing runs
	own       map[int64][]byte // contents of this store's own commits until they are published
	published int64            // all versions up to this one are durable in the folder
	reported  int64            // and the catalog knows that up to this one
	// broken means that a published file may not be durable, or isn't what the catalog accepted: nothing more may be
	// reported.
	broken error
	last   error // of the last try to publish
}

func (p *publisher) begin(ctx context.Context, s *Store) {
	*p = publisher{
		s: s, closing: make(chan struct{}), wake: make(chan struct{}, 1), turn: make(chan struct{}, 1),
		own: map[int64][]byte{},
	}
	p.ctx, p.cancel = context.WithCancel(host.Detach(ctx))
	v := s.known()
	p.published, p.reported = v.unpublished()-1, v.unpublished()-1
}

// add publishes an accepted commit of this store in the background.
func (p *publisher) add(version int64, data []byte) {
	p.mu.Lock()
	p.own[version] = data
	p.mu.Unlock()
	select {
	case p.wake <- struct{}{}:
	default:
	}
	p.start()
}

// start makes sure that the goroutine for publishing runs. Its caller must be work that Close waits for.
func (p *publisher) start() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.busy {
		p.busy = true
		p.running.Go(p.run)
	}
}

// run publishes and reports until there is nothing left to do.
func (p *publisher) run() {
	for failures := 0; ; {
		select {
		case <-p.wake:
		default:
		}
		err := p.publish(p.ctx)
		if err == nil {
			if !p.quiet() {
				continue
			}
			err = p.report(p.ctx)
		}
		if err != nil {
			p.s.reportError(err)
			failures++
			if failures < publishTries && passing(err) && p.pause() {
				continue
			}
		}
		p.mu.Lock()
		p.last = err
		select {
		case <-p.wake:
			p.mu.Unlock()
			continue
		default:
		}
		p.busy = false
		p.mu.Unlock()
		return
	}
}

// quiet waits for the next commit. It returns false if there is one soon. It returns true if there is none, if the
// store is being closed, and if the catalog lists many commits: it refuses new ones after a while, and this store's
// next commit may be late.
func (p *publisher) quiet() bool {
	if v := p.s.known(); len(v.commits) >= crowded {
		return true
	}
	timer := time.NewTimer(idle)
	defer timer.Stop()
	select {
	case <-p.wake:
		return false
	case <-p.closing:
	case <-timer.C:
	}
	return true
}

// pause waits before publishing is tried again. It returns false if there is no point in that.
func (p *publisher) pause() bool {
	p.mu.Lock()
	broken := p.broken
	p.mu.Unlock()
	if broken != nil {
		return false
	}
	timer := time.NewTimer(idle)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-p.ctx.Done():
		return false
	}
}

func (s *Store) reportError(err error) {
	if s.o.OnError != nil {
		s.reporting.Lock()
		defer s.reporting.Unlock()
		if panicked := host.Try(func() { s.o.OnError(err) }); panicked != nil { // no caller could recover from it
			slog.Error("catalog: OnError panicked", "panic", panicked, "err", err)
		}
	}
}

// publish copies all accepted commits that are known, also those of other writers, unless they are there already.
func (p *publisher) publish(ctx context.Context) error {
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	v := p.s.known()
	p.mu.Lock()
	p.published = max(p.published, v.unpublished()-1) // others have reported the rest
	maps.DeleteFunc(p.own, func(version int64, _ []byte) bool { return version <= p.published })
	from, broken := p.published+1, p.broken
	foreign := false
	for version := from; version <= v.latest; version++ {
		foreign = foreign || p.own[version] == nil
	}
	p.mu.Unlock()
	if broken != nil || from > v.latest {
		return broken
	}
	present := map[string]logstore.Entry{}
	if foreign { // their writers have probably published them
		for e, err := range p.s.guarded.List(ctx, deltalog.Dir, deltalog.CommitName(from-1)) {
			if err != nil {
				return fmt.Errorf("catalog: publishing %s: %w", p.s.name, err)
			}
			present[e.Name] = e
		}
	}
	for version := from; version <= v.latest; version++ {
		c, _ := v.find(version)
		if err := p.copy(ctx, c, present); err != nil {
			return fmt.Errorf("catalog: publishing version %d of %s: %w", version, p.s.name, err)
		}
		p.mu.Lock()
		p.published = version
		delete(p.own, version)
		p.mu.Unlock()
	}
	return nil
}

// copy publishes one commit. Without an error, its final file is durable and has the right contents.
func (p *publisher) copy(ctx context.Context, c commit, present map[string]logstore.Entry) error {
	name, storage := deltalog.CommitName(c.Version), p.s.guarded
	p.mu.Lock()
	data := p.own[c.Version]
	p.mu.Unlock()
	e, there := present[name]
	if data == nil {
		var err error
		data, _, err = storage.Get(ctx, path.Join(stagedDir, c.File), math.MaxInt64)
		if there && e.Size == c.Size && errors.Is(err, logstore.ErrNotFound) {
			return p.sync(ctx) // a clean-up deletes the staged files of published commits only
		}
		if err != nil {
			return err
		}
	}
	if there {
		return p.compare(ctx, name, data)
	}
	for range publishTries {
		err := storage.PutIfAbsent(ctx, name, data)
		if panicked, ok := errors.AsType[*host.PanicError](err); ok {
			return panicked // without the unknown outcome, which a caller could take for that of its commit
		}
		switch {
		case err == nil:
			return nil
		case errors.Is(err, logstore.ErrNotDurable):
			return p.stop(err)
		case errors.Is(err, logstore.ErrOutcomeUnknown):
			continue
		case !errors.Is(err, logstore.ErrExists):
			return err
		}
		return p.compare(ctx, name, data)
	}
	return errors.New("no response from the store shows whether the file exists")
}

// compare makes sure that a file which exists already is the accepted commit. Commits of a program that ignores the
// catalog often have the same size.
func (p *publisher) compare(ctx context.Context, name string, accepted []byte) error {
	found, _, err := p.s.guarded.Get(ctx, name, math.MaxInt64)
	if err != nil {
		return err
	}
	if !bytes.Equal(found, accepted) {
		return p.stop(fmt.Errorf("%s isn't the accepted commit: another program has written it: %w",
			name, deltalog.ErrCorrupt))
	}
	return p.sync(ctx)
}

// stop ends publishing for good. The staged files stay, so the table is safe as long as the catalog knows about them.
func (p *publisher) stop(err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.broken = err
	return err
}

// sync makes files durable that another process has published, but perhaps not synced yet.
func (p *publisher) sync(ctx context.Context) error {
	if err := storekind.SyncFolder(ctx, p.s.guarded, deltalog.Dir); err != nil {
		return p.stop(err)
	}
	return nil
}

// unreported returns the newest version up to a limit that is published, and whether the catalog doesn't know that yet.
func (p *publisher) unreported(limit int64) (published int64, due bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	published = min(p.published, limit)
	return published, published > p.reported
}

// markReported notes that the catalog knows which versions are published.
func (p *publisher) markReported(published int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reported = max(p.reported, published)
}

// report tells the catalog which versions are published, unless it knows.
func (p *publisher) report(ctx context.Context) error {
	published, due := p.unreported(math.MaxInt64)
	if !due {
		return nil
	}
	u := require(p.s.uuid)
	u.report(published)
	t, err := p.s.client.update(ctx, p.s.name, u)
	if err != nil {
		return fmt.Errorf("catalog: reporting version %d of %s as published: %w", published, p.s.name, err)
	}
	p.markReported(published)
	p.s.learn(t)
	return nil
}

// Publish implements [storekind.Arbiter] for the versions that this store has seen. There is no need to call it after a
// commit: each is published soon after it was acknowledged.
func (s *Store) Publish(ctx context.Context) (newest int64, err error) {
	if s.o.ReadOnly {
		return 0, fmt.Errorf("catalog: publishing %s: it was opened for reading only: %w", s.name, logstore.ErrDenied)
	}
	if err := s.enter(); err != nil {
		return 0, err
	}
	defer s.publisher.running.Done()
	err = s.publisher.publish(ctx)
	newest, due := s.publisher.unreported(math.MaxInt64)
	if due {
		s.publisher.start() // reports them
	}
	return newest, err
}

// publishAll publishes all commits that the catalog has accepted by now.
func (s *Store) publishAll(ctx context.Context) error {
	if _, err := s.refresh(ctx); err != nil {
		return err
	}
	return s.publisher.publish(ctx)
}

// Close publishes what this store has committed, for up to a minute, and closes the table's folder. An error doesn't
// mean that a commit is lost: other writers will publish it.
func (s *Store) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	s.mu.Unlock()
	p := &s.publisher
	close(p.closing)
	timer := alarm.AfterFunc(lastWork, p.cancel)
	p.running.Wait()
	timer.Stop()
	p.cancel()
	p.mu.Lock()
	defer p.mu.Unlock()
	return errors.Join(p.last, s.storage.Close())
}
