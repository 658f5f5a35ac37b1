package conflict

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/logstore"
)

// startListing begins to list the folder of offers. A listing that fails is short: offers wait for the next one, or
// their writers collect them.
func (k *collector) startListing(ctx context.Context) {
	var entries []logstore.Entry
	after := k.listingStart()
	var listing sync.WaitGroup
	listing.Go(func() {
		defer recoverTo(new(error))
		for e, err := range k.c.log.Guarded().List(ctx, offersDir, after) {
			if err != nil || len(entries) == maxOffersListed {
				return
			}
			entries = append(entries, e)
		}
	})
	k.listing = func() []logstore.Entry {
		listing.Wait()
		return entries
	}
}

// listingStart returns the name after which to list. A bucket with versioning keeps a marker for each deleted offer,
// and a listing is slowed by all that it passes. So it begins with the oldest offer that a version could still accept.
// Offers before that were left behind by writers that died. Now and then, a listing goes back to delete them.
func (k *collector) listingStart() string {
	next := k.c.Head().Version + 1
	from := next - offerWindow
	switch {
	case next%fullSweepEvery == 0:
		from = 0
	case k.wrote.IsZero() || next%sweepEvery == 0:
		from -= offerWindow
	}
	if from <= 0 {
		return ""
	}
	return offerName{from: from}.path()
}

// takeListing waits for the listing that is under way, if there is one.
func (k *collector) takeListing() []logstore.Entry {
	listing := k.listing
	k.listing = nil
	if listing == nil {
		return nil
	}
	return listing()
}

// readOffers reads the listed offers that are new, and deletes those that were left behind.
func (k *collector) readOffers(ctx context.Context, entries []logstore.Entry) {
	fresh, stale := k.sortOut(entries)
	k.delete(ctx, stale)
	eachAtOnce(fresh, func(p *pendingOffer) {
		data, entry, err := k.c.log.Guarded().Get(ctx, p.path(), maxOfferBytes)
		if errors.Is(err, logstore.ErrTooLarge) {
			p.refuse(offerTooLarge(entry.Size))
		} else if err == nil { // otherwise it has been deleted, or the next round reads it
			p.data = append([]byte{}, data...)
		}
	})
	for _, p := range fresh {
		if p.data != nil || p.refusal != "" {
			k.pending = append(k.pending, p)
		}
	}
}

// sortOut returns the offers of a listing that are to be read, oldest first, and the files that are to be deleted. It
// forgets the decided offers that the listing no longer shows.
func (k *collector) sortOut(entries []logstore.Entry) (fresh []*pendingOffer, stale []string) {
	slices.SortStableFunc(entries, func(a, b logstore.Entry) int { return a.ModTime.Compare(b.ModTime) })
	now := k.c.o.Clock.Now()
	storeNow := now // this machine's clock may be behind, which must not keep old offers alive
	if n := len(entries); n > 0 && entries[n-1].ModTime.After(now) {
		storeNow = entries[n-1].ModTime
	}
	own, _ := k.c.sharing.ownOffers()
	held := map[offerName]bool{}
	var bytes int64
	for _, p := range k.pending {
		held[p.offerName] = true
		bytes += int64(len(p.data))
	}
	for _, o := range own {
		held[o.offerName] = true
	}

	next := k.c.Head().Version + 1
	settled := map[offerName]bool{}
	for _, e := range entries {
		base := path.Base(e.Name)
		left := offerLifetime - storeNow.Sub(e.ModTime)
		name, isOffer := parseOfferName(base)
		switch {
		case strings.HasPrefix(base, turnRequestPrefix):
			stale = append(stale, e.Name)
		case !isOffer: // a temporary file of the store, or something of a later release
		case k.settled[name]:
			settled[name] = true
		case held[name]:
		case left <= 0 || name.last() < next:
			settled[name] = true
			stale = append(stale, e.Name)
		case len(held)+len(fresh) < maxOffersHeld && bytes < maxBytesHeld:
			fresh = append(fresh, &pendingOffer{offerName: name, expires: now.Add(left)})
			bytes += min(e.Size, maxOfferBytes)
		}
	}
	for _, o := range own {
		settled[o.offerName] = k.settled[o.offerName]
	}
	k.settled = settled
	return fresh, stale
}

// addOwnOffers takes in the offers of this process, from memory.
func (k *collector) addOwnOffers() {
	own, _ := k.c.sharing.ownOffers()
	for _, o := range own {
		if !k.settled[o.offerName] &&
			!slices.ContainsFunc(k.pending, func(p *pendingOffer) bool { return p.offerName == o.offerName }) {
			k.pending = append(k.pending, &pendingOffer{
				offerName: o.offerName, own: o, data: o.data, expires: k.c.o.Clock.Now().Add(offerLifetime),
			})
		}
	}
	// A collector that begins with offers of others, or after lost races, has found writers that need it.
	if k.wrote.IsZero() &&
		slices.ContainsFunc(k.pending, func(p *pendingOffer) bool { return p.own == nil || p.own.raced }) {
		k.singles = 0
	}
}

// dropDecided forgets the offers that are decided, and deletes their files.
func (k *collector) dropDecided(ctx context.Context) {
	var files []string
	k.pending = slices.DeleteFunc(k.pending, func(p *pendingOffer) bool {
		if p.decided {
			k.settled[p.offerName] = true
			if p.own == nil || p.own.stored.Load() {
				files = append(files, p.path())
			}
		}
		return p.decided
	})
	k.delete(ctx, files)
}

// delete deletes files in the background. That is always safe, because a file decides nothing: a writer that still
// waits has its offer in memory. A file that stays is deleted by a later collector.
func (k *collector) delete(ctx context.Context, names []string) {
	if len(names) > 0 {
		k.background.Go(func() { eachAtOnce(names, func(name string) { _ = k.c.log.Guarded().Delete(ctx, name) }) })
	}
}

// eachAtOnce calls a function that waits for the store with each item, many at once. It ignores a panic of the store.
func eachAtOnce[T any](items []T, do func(T)) {
	var g errgroup.Group
	g.SetLimit(offersAtOnce)
	for _, item := range items {
		g.Go(func() (err error) {
			defer recoverTo(&err)
			do(item)
			return nil
		})
	}
	_ = g.Wait()
}
