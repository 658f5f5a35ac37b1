package checkpoint

import (
	"cmp"
	"context"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math/bits"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file decides what becomes of the previous checkpoint's sidecars of tombstones:
//
//	all rows have expired                     it is dropped unread
//	no later action has the hash of a row     it is named again, unless it is small, lingers, or has an old name
//	otherwise                                 it is opened, and rewritten like any other file
//
// A sidecar that stays keeps its expired rows. They do no harm, because every checkpoint has some soon after it was
// written. Any add may restore a removed file, and nothing in the add shows that. So each checkpoint reads all hashes.

// maxTailBytes limits the memory for the hashes of one sidecar. It is enough for 30 times the usual number of rows.
const maxTailBytes = 32 << 20

// maxLinger is how long a half-expired sidecar may wait for its other rows to expire. On a busy table they follow
// within minutes, so a rewrite would be wasted.
const maxLinger = 24 * time.Hour

// planTombstones keeps the sidecars of tombstones that haven't changed, and returns those that have to be rewritten.
// stored is the result of storedSidecars.
func (w *writer) planTombstones(
	ctx context.Context, stored map[string]logstore.Entry,
) (changed []*tombstoneSidecar, _ error) {
	var candidates []*tombstoneSidecar
	for _, t := range w.s.Previous.tombstones {
		switch {
		case w.expired(t.newest):
		case stored[t.name].Size == t.size && w.mayKeep(t):
			candidates = append(candidates, t)
		default:
			changed = append(changed, t)
		}
	}
	unchanged, err := w.proveUnchanged(ctx, candidates)
	if err != nil {
		return nil, err
	}
	var kept []*tombstoneSidecar
	for i, t := range candidates {
		if !unchanged[i] {
			changed = append(changed, t)
			continue
		}
		kept = append(kept, t)
		w.keepSidecar(t.action(stored[t.name].ModTime.UnixMilli()), t.rows)
	}
	for _, t := range w.toVerify(kept) {
		if err := w.verifyTombstones(ctx, t); err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(changed, func(a, b *tombstoneSidecar) int { return cmp.Compare(a.median, b.median) })
	return changed, nil
}

// mayKeep reports whether a sidecar stays if its hashes allow that. Other readers may take the schema of all sidecars
// from one of them, so even its unused columns must be today's.
func (w *writer) mayKeep(t *tombstoneSidecar) bool {
	hasHashes := w.s.Seen == nil || w.s.SeenHashes != nil
	return hasHashes && isLarge(t.rows, w.groupRows(removeRows)) && !w.lingers(t) && !hasOldName(t.name) &&
		t.format == w.tombstoneFormat() && t.tailBytes <= maxTailBytes
}

// tombstoneFormat leaves out most of the recipe, because the values of a remove don't depend on the table's schema.
func (w *writer) tombstoneFormat() uint64 { return w.format.Fingerprint(recipeVersion) }

// lingers reports whether late rows would keep many expired ones for long. A writer's clock may be wrong, and other
// writers' checkpoints aren't in order of time. Each such rewrite drops at least as many rows as it copies.
func (w *writer) lingers(t *tombstoneSidecar) bool {
	return w.expired(t.median) && t.newest > w.o.TombstonesSince.Add(maxLinger).UnixMilli()
}

// proveUnchanged reports for each sidecar whether it provably has no file that State.Seen reports.
func (w *writer) proveUnchanged(ctx context.Context, sidecars []*tombstoneSidecar) ([]bool, error) {
	if len(sidecars) == 0 {
		return nil, nil
	}
	seen, err := w.seenHashes()
	if err != nil {
		return nil, err
	}
	unchanged := make([]bool, len(sidecars))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(sidecarsAtOnce)
	for i, t := range sidecars {
		g.Go(func() (err error) {
			unchanged[i], err = t.cannotHold(ctx, w.s.Previous.store, seen)
			return err
		})
	}
	return unchanged, g.Wait()
}

// cannotHold reports whether the sidecar provably has none of some files. A damaged tail proves nothing.
func (t *tombstoneSidecar) cannotHold(ctx context.Context, store logstore.Store, files *hashSet) (bool, error) {
	tail, err := t.readTail(ctx, store)
	if err != nil {
		return false, &Error{File: t.name, RowGroup: -1, Err: err}
	}
	if int64(len(tail)) != t.tailBytes || crc32.ChecksumIEEE(tail) != t.tailCRC {
		return false, nil
	}
	return !files.hasAny(tail[:t.rows*hashBytes]), nil
}

// readTail may return fewer bytes than the tail should have.
func (t *tombstoneSidecar) readTail(ctx context.Context, store logstore.Store) ([]byte, error) {
	f, tail, err := logstore.OpenTail(ctx, store, t.name, t.tailBytes)
	if err != nil {
		return nil, err
	}
	defer f.Close() // only read: nothing is lost when closing fails
	if int64(len(tail)) == t.tailBytes {
		return tail, nil
	}
	tail = make([]byte, t.tailBytes)
	n, err := f.ReadAt(tail, t.size-t.tailBytes)
	if err == io.EOF {
		err = nil
	}
	return tail[:n], err
}

// toVerify chooses the sidecars whose pages are checked. Few calls read tombstones, so each checkpoint samples one
// sidecar for damage. The version is only a seed: as an index, it would skip some sidecars at a fixed interval.
func (w *writer) toVerify(kept []*tombstoneSidecar) []*tombstoneSidecar {
	if w.o.VerifySidecars || len(kept) == 0 {
		return kept
	}
	i := rand.New(rand.NewPCG(uint64(w.s.Version), 0)).IntN(len(kept))
	return kept[i : i+1]
}

// verifyTombstones compares the row groups of a sidecar with their checksums.
func (w *writer) verifyTombstones(ctx context.Context, t *tombstoneSidecar) (err error) {
	defer recovered(t.name, &err)
	previous := w.s.Previous
	one, err := previous.openTombstonesIn(ctx, caching.Uncached(previous.store), []*tombstoneSidecar{t})
	if err != nil {
		return err
	}
	defer one.Close() // only read: nothing is lost when closing fails
	for _, g := range tombstoneGroups(one.files) {
		b := &block{reused: g}
		if err := w.reuse.loader.load(ctx, b, nil); err != nil {
			return g.file.fail(g.group, nil, err)
		}
		w.reuse.loader.recycle(b)
	}
	return nil
}

// tombstoneGroups returns the row groups of open sidecars of tombstones.
func tombstoneGroups(files []*parquetFile) (groups []*reusedGroup) {
	for _, p := range files {
		for group := range p.RowGroups() {
			rows := int(p.GroupRows(group))
			groups = append(groups, &reusedGroup{file: p, group: group, kind: removeRows, kept: rows})
		}
	}
	return groups
}

// collectTombstones yields the blocks of the sidecars that are rewritten. They may number thousands, so it opens a few
// at a time. It returns false if the iteration must stop.
func (w *writer) collectTombstones(ctx context.Context, yield func(*block, error) bool) bool {
	for sidecars := range slices.Chunk(w.reuse.tombstones, sidecarsAtOnce) {
		var err error
		if w.reuse.opened, err = w.s.Previous.openTombstones(ctx, sidecars); err != nil {
			yield(nil, err)
			return false
		}
		own, converted := w.splitCopyable(w.reuse.opened.files)
		loadIndexes(ctx, own)
		more := w.reuse.loader.collect(ctx, tombstoneGroups(own), removeRows, yield) &&
			collect(w, removeRows, w.reuse.opened.removesIn(ctx, converted, w.s.Seen), yield)
		if !more {
			return false
		}
		if err := w.reuse.loader.drain(ctx); err != nil { // blocks need their files until they are written
			yield(nil, err)
			return false
		}
		w.reuse.close()
	}
	return true
}

// A hashSet has results of filehash.Of.
type hashSet struct {
	sorted []uint64
	filter []uint64 // two bits for each hash, which spare nearly all searches; its length is a power of two
}

// seenHashes returns the hashes of the files that State.Seen reports.
func (w *writer) seenHashes() (_ *hashSet, err error) {
	s := &hashSet{}
	if w.s.Seen != nil {
		if s.sorted, err = w.s.SeenHashes(); err != nil {
			return nil, err
		}
	}
	slices.Sort(s.sorted)
	const hashesPerWord = 4
	s.filter = make([]uint64, 1<<bits.Len(uint(len(s.sorted)/hashesPerWord)))
	for _, hash := range s.sorted {
		word, mask := s.bitsOf(hash)
		*word |= mask
	}
	return s, nil
}

func (s *hashSet) bitsOf(hash uint64) (word *uint64, mask uint64) {
	return &s.filter[hash&uint64(len(s.filter)-1)], 1<<(hash>>58) | 1<<(hash>>52%64)
}

// hasAny reports whether the set has one of the hashes of a sidecar.
func (s *hashSet) hasAny(hashes []byte) bool {
	for ; len(hashes) >= hashBytes; hashes = hashes[hashBytes:] {
		hash := binary.LittleEndian.Uint64(hashes)
		if word, mask := s.bitsOf(hash); *word&mask != mask {
			continue
		}
		if _, found := slices.BinarySearch(s.sorted, hash); found {
			return true
		}
	}
	return false
}
