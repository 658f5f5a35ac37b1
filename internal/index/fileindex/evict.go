package fileindex

// This file fits the index into a limit that it shares with other tables.

// room returns the limit for a new generation.
func (x *Index) room() int64 { return min(x.o.Memory.Limit(), x.handle.Room()) }

// touch tells the shared limit that the index is in use.
func (x *Index) touch() {
	x.handle.Touch()
	x.addHandle.Touch()
}

// evictAdds frees whole adds, in the order of [generation.shrink], and then ends the lease of a listing.
func (x *Index) evictAdds(bytes int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	g := x.current
	if g == nil {
		return
	}
	u := g.usage()
	if g.stored != nil {
		g.stored.cache.shrinkTo(u.cache - bytes)
	}
	if bytes > u.cache {
		unsearched := g.unsearchedBytes(g.recent.view.Load())
		g.recent.dropLines(unsearched + max(u.adds()-bytes, 0))
	}
	if bytes > u.adds() {
		x.endLease()
	}
	x.account()
}

// evict drops the generation. Selections that use it go on, and the next one builds another, within the room that is
// left then.
func (x *Index) evict(int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.current == nil {
		return
	}
	old := x.swap(nil)
	x.dropped = errTooLarge
	x.others.Go(old.release) // closing the checkpoint may wait for the store
}

// reclaimRoom drops a generation that lacks memory, if other tables have left clearly more for a new one since.
func (x *Index) reclaimRoom() {
	g := x.acquire()
	defer g.release()
	if g == nil || g.limit == x.o.Memory.Limit() {
		return
	}
	streams := g.stored != nil && g.stored.streaming.Load() > 0
	if !streams && !g.overflows() {
		return
	}
	room := x.room()
	if room == x.o.Memory.Limit() || room-g.limit > g.limit/rebuildShare {
		x.abandon(g, errTooLarge, 0)
	}
}

// needsRebuild is like [generation.needsRebuild], but also considers other tables. Each generation may count on the
// same free memory, so the commits of many would displace what is harder to get back.
func (x *Index) needsRebuild(g *generation) bool {
	if g.needsRebuild() {
		return true
	}
	part, scarce := x.handle.EqualPart()
	growth := g.recent.view.Load().weight - g.knownWeight.Load()
	return scarce && growth > max(part, g.usage().needed)/rebuildShare
}
