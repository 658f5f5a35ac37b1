package conflict

import (
	"errors"
	"slices"
)

// A caller may leave during any wait of its group. If no write or offer has its transaction yet, it is told that
// nothing was committed, and nothing may be sent for it afterwards. So callers learn of a write only after the last
// wait before it. If one has left by then, the version is put together again without it.

// errMemberLeft means that a write was not sent, because it has the transaction of a caller that has left.
var errMemberLeft = errors.New("a caller has left")

func (m *member) hasLeft() bool { return m.ticket != nil && m.ticket.ctx.Err() != nil }

// dropLeavers answers the members whose callers have left. The group must be idle.
func (g *commitGroup) dropLeavers() {
	for _, m := range slices.Clone(g.members) {
		if m.hasLeft() {
			m.err = notCommitted(m.ticket.ctx.Err())
			g.answer(m)
		}
	}
}

// renewID gives the group a new id if it has lost a member since its callers were told the old one. A caller that has
// left would take any commit with that id for its own.
func (g *commitGroup) renewID() {
	if len(g.members) > 0 && len(g.members) < g.told {
		g.id = g.c.o.NewID()
		g.told = 0
	}
}

// tellCallers tells the callers what to resolve if they leave during the write or offer that follows at once. It
// returns false if one has left, and the group must then send nothing. A repeated write keeps all its members.
func (g *commitGroup) tellCallers() bool {
	if g.state != idle {
		return true
	}
	if slices.ContainsFunc(g.members, (*member).hasLeft) {
		return false
	}
	g.told = len(g.members)
	for _, m := range g.members {
		if m.ticket != nil && !m.ticket.beginWrite(g.unknownAt(m, m.candidate.next)) {
			g.endWrites()
			return false
		}
	}
	return true
}

// endWrites tells the callers that no write or offer of the group can take effect.
func (g *commitGroup) endWrites() {
	for _, m := range g.members {
		if m.ticket != nil {
			m.ticket.endWrite()
		}
	}
}

// beginAgain goes on after errMemberLeft. If deadlines pass one by one, each new version would lose another caller
// before it is ready. So from the second time on, the older half of the members waits for the next version.
func (g *commitGroup) beginAgain() {
	g.dropLeavers()
	if g.hasLostCaller {
		for range len(g.members) / 2 {
			g.postpone(g.members[0])
		}
	}
	g.hasLostCaller = true
}
