package pacing_test

import (
	"time"

	"github.com/deltaskip/deltaskip/internal/commit/pacing"
)

const budget = time.Minute

// A process stands for a table handle and its committer.
type process struct {
	*world
	queue
	line
	writer *pacing.Writer
	trip   time.Duration
	dead   bool
	known  int // the newest version that it has read
	cached int // the newest version whose files it has read

	offer      *offer // that it waits for
	collects   bool
	roundEnded signal // of its collector
}

// view stands for Committer.view. after is the version that the work builds on.
func (p *process) view(stage pacing.Stage, after int) pacing.View {
	v := pacing.View{
		Stage:     stage,
		Claims:    p.claimsAhead(),
		HasClaim:  p.claim != nil,
		Interval:  pacing.Interval{Length: p.interval, Version: int64(after)},
		Collector: p.collectorAtWork() != nil,
		Collects:  p.collects,
		Leads:     p.collects && p.collectorAtWork() == p,
	}
	if p.interval > 0 && after > 0 {
		v.Interval.Began = p.log[after-1].at
	}
	return v
}

var waitNames = map[pacing.Reason]string{
	pacing.ForBackoff:  "backs off",
	pacing.ForTurn:     "waits for its turn",
	pacing.ForInterval: "waits for the interval",
	pacing.ForClaims:   "waits for claims",
	pacing.ForPause:    "waits for the pause",
	pacing.ForDecision: "waits for a decision",
}

// wait stands for pacer.take. No request hangs, so it ignores the step's limit.
func (p *process) wait(a *pacing.Attempts, step pacing.Step, follow func(then func()), then func()) {
	p.say("%s", waitNames[step.For])
	began := p.clock
	poll := skip
	if step.PollClaims {
		poll = p.pollClaims
	}
	if !step.Follow {
		follow = skip
	}
	p.sleep(step.Sleep, func() {
		both(poll, follow, func() {
			a.Waited(step, p.clock-began)
			then()
		})
	})
}

// awaitTurn stands for GroupCommitter.awaitTurn.
func (p *process) awaitTurn(a *pacing.Attempts, lead time.Duration, then func()) {
	v := p.view(pacing.Gathering, p.known)
	v.Lead = lead
	step := p.writer.Next(a, v, p.now())
	if step.Act == pacing.Write {
		then()
		return
	}
	p.wait(a, step, p.readToEnd, func() { p.awaitTurn(a, lead, then) })
}

// A commitGroup is the transaction of a group.
type commitGroup struct {
	*process
	attempts      pacing.Attempts
	group         []*call
	read, checked int               // versions
	dueCheck      func(then func()) // nil if there is none
}

// prepare brings calls up to the newest known version, writes their files, and commits them.
func (p *process) prepare(calls []*call) {
	g := &commitGroup{process: p, group: calls, read: p.known, checked: p.known}
	p.readFiles(calls[0].read, func() {
		p.spend(func() { p.awaitTurn(&pacing.Attempts{}, 0, g.begin) })
	})
}

// begin stands for commitGroup.decide.
func (g *commitGroup) begin() {
	g.attempts.Options = pacing.Options{Budget: budget, MaxWait: 2 * time.Second}
	g.attempts.Began = g.now()
	g.dueCheck = g.checkKnown
	g.committing()
	g.step()
}

// step stands for commitGroup.takeSteps.
func (g *commitGroup) step() {
	if g.hot && g.changed(g.read, g.checked) {
		g.say("conflicts, and runs again")
		g.endClaim()
		g.prepare(g.group)
		return
	}
	v := g.view(pacing.Checked, g.checked)
	v.MayOffer = g.shared
	if g.dueCheck != nil {
		v.Stage = pacing.Unchecked
	}
	switch step := g.writer.Next(&g.attempts, v, g.now()); step.Act {
	case pacing.Check:
		check := g.dueCheck
		g.dueCheck = nil
		check(g.step)
	case pacing.Write:
		g.attempt()
	case pacing.Offer:
		g.makeOffer()
	case pacing.Claim:
		g.raiseClaim(func() { g.afterWait(step) })
	case pacing.Wait:
		g.wait(&g.attempts, step, g.catchUp, func() { g.afterWait(step) })
	default:
		g.end(false)
	}
}

// afterWait stands for the end of commitGroup.wait.
func (g *commitGroup) afterWait(step pacing.Step) {
	switch {
	case step.For == pacing.ForBackoff || g.dueCheck != nil:
		g.step()
	case step.Act == pacing.Claim:
		g.catchUp(g.step)
	default:
		g.checkKnown(g.step)
	}
}

func (g *commitGroup) checkKnown(then func()) {
	after := g.checked
	g.checked = g.known
	if g.checked > after {
		g.say("checks up to v%d", g.checked)
	}
	g.readFiles(after, then)
}

func (g *commitGroup) catchUp(then func()) {
	g.checkKnown(func() {
		g.readToEnd(func() { g.checkKnown(then) })
	})
}

// attempt stands for commitGroup.attempt.
func (g *commitGroup) attempt() {
	var v version
	if signature, signs := g.writer.Sign(&g.attempts, len(g.group), g.shared, g.now()); signs {
		v.signature = signature
	}
	g.writeVectors(g.changed(g.read, g.checked), func() {
		g.put(&g.attempts, g.checked+1, v, func(won bool) {
			if won {
				g.won(v)
			} else {
				g.lost()
			}
		})
	})
}

func (g *commitGroup) won(v version) {
	if v.signature.Again {
		g.say("wins v%d (calls: %d), and asks for a turn", g.checked+1, len(g.group))
	} else {
		g.say("wins v%d (calls: %d)", g.checked+1, len(g.group))
	}
	expectsOffers := g.writer.Won(&g.attempts, g.now())
	if expectsOffers && g.shared {
		g.startCollector()
	}
	g.end(true)
}

func (g *commitGroup) lost() {
	g.dueCheck = func(then func()) {
		g.catchUp(func() {
			g.attempts.SetBack(pacing.LostRace, g.luck())
			then()
		})
	}
	g.step()
}

func (g *commitGroup) end(committed bool) {
	g.endClaim()
	g.endGroup(g.group, committed)
}
