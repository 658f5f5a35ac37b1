package pacing_test

import (
	"time"

	"github.com/deltaskip/deltaskip/internal/engine/pacing"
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

// A unit is the transaction of a group.
type unit struct {
	*process
	attempts      pacing.Attempts
	group         []*call
	read, checked int               // versions
	dueCheck      func(then func()) // nil if there is none
}

// prepare brings calls up to the newest known version, writes their files, and commits them.
func (p *process) prepare(calls []*call) {
	u := &unit{process: p, group: calls, read: p.known, checked: p.known}
	p.readFiles(calls[0].read, func() {
		p.spend(func() { p.awaitTurn(&pacing.Attempts{}, 0, u.begin) })
	})
}

// begin stands for unit.decide.
func (u *unit) begin() {
	u.attempts.Options = pacing.Options{Budget: budget, MaxWait: 2 * time.Second}
	u.attempts.Began = u.now()
	u.dueCheck = u.checkKnown
	u.committing()
	u.step()
}

// step stands for unit.takeSteps.
func (u *unit) step() {
	if u.hot && u.changed(u.read, u.checked) {
		u.say("conflicts, and runs again")
		u.endClaim()
		u.prepare(u.group)
		return
	}
	v := u.view(pacing.Checked, u.checked)
	v.MayOffer = u.shared
	if u.dueCheck != nil {
		v.Stage = pacing.Unchecked
	}
	switch step := u.writer.Next(&u.attempts, v, u.now()); step.Act {
	case pacing.Check:
		check := u.dueCheck
		u.dueCheck = nil
		check(u.step)
	case pacing.Write:
		u.attempt()
	case pacing.Offer:
		u.makeOffer()
	case pacing.Claim:
		u.raiseClaim(func() { u.afterWait(step) })
	case pacing.Wait:
		u.wait(&u.attempts, step, u.catchUp, func() { u.afterWait(step) })
	default:
		u.end(false)
	}
}

// afterWait stands for the end of unit.wait.
func (u *unit) afterWait(step pacing.Step) {
	switch {
	case step.For == pacing.ForBackoff || u.dueCheck != nil:
		u.step()
	case step.Act == pacing.Claim:
		u.catchUp(u.step)
	default:
		u.checkKnown(u.step)
	}
}

func (u *unit) checkKnown(then func()) {
	after := u.checked
	u.checked = u.known
	if u.checked > after {
		u.say("checks up to v%d", u.checked)
	}
	u.readFiles(after, then)
}

func (u *unit) catchUp(then func()) {
	u.checkKnown(func() {
		u.readToEnd(func() { u.checkKnown(then) })
	})
}

// attempt stands for unit.attempt.
func (u *unit) attempt() {
	var v version
	if signature, signs := u.writer.Sign(&u.attempts, len(u.group), u.shared, u.now()); signs {
		v.signature = signature
	}
	u.writeVectors(u.changed(u.read, u.checked), func() {
		u.put(&u.attempts, u.checked+1, v, func(won bool) {
			if won {
				u.won(v)
			} else {
				u.lost()
			}
		})
	})
}

func (u *unit) won(v version) {
	if v.signature.Again {
		u.say("wins v%d (calls: %d), and asks for a turn", u.checked+1, len(u.group))
	} else {
		u.say("wins v%d (calls: %d)", u.checked+1, len(u.group))
	}
	expectsOffers := u.writer.Won(&u.attempts, u.now())
	if expectsOffers && u.shared {
		u.startCollector()
	}
	u.end(true)
}

func (u *unit) lost() {
	u.dueCheck = func(then func()) {
		u.catchUp(func() {
			u.attempts.SetBack(pacing.LostRace, u.luck())
			then()
		})
	}
	u.step()
}

func (u *unit) end(committed bool) {
	u.endClaim()
	u.endGroup(u.group, committed)
}
