// Package readrace has what ./reads and ./listing share. In both, deltaskip and its peers take turns at the same
// reads, on one thread. A Python script chooses the reads, and serves the peers' turns with turns.py.
package readrace

import (
	"errors"
	"fmt"
	"log"
	"runtime"
	"slices"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

// Ours is the name of deltaskip among the programs.
const Ours = "deltaskip"

// A Read is a predicate that the script has chosen.
type Read struct {
	Name      string
	SQL       string // for deltaskip
	Spellings []Spelling
}

// A Spelling is one way in which a peer can answer a read.
type Spelling struct {
	ID            int
	Program, Name string
	Place         string // from which the peer reads, if the comparison has several places
}

// Peers is the process of the other programs, for one table.
type Peers struct {
	Reads []Read // those that match -step

	options *Options
	session *harness.Session
}

// Start starts the script of the peers, and limits this process to one thread. The caller must call [Peers.Close].
func (o *Options) Start(script, table string) (*Peers, error) {
	runtime.GOMAXPROCS(1)
	session, err := harness.Start(o.python(script, table, fmt.Sprint(o.Seed)))
	if err != nil {
		return nil, fmt.Errorf("%w: run setup.sh, or set -python", err)
	}
	p := &Peers{options: o, session: session}
	if err := session.Receive(&p.Reads); err != nil {
		p.Close()
		return nil, fmt.Errorf("%s: %w", script, err)
	}
	p.Reads = slices.DeleteFunc(p.Reads, func(r Read) bool { return !o.Steps.MatchString(r.Name) })
	if len(p.Reads) == 0 {
		p.Close()
		return nil, errors.New("no read matches -step")
	}
	return p, nil
}

// Close ends the process.
func (p *Peers) Close() { p.session.Kill() }

// An Answer is what a program has found. The peers send theirs as JSON.
type Answer[A any] interface {
	Files() int
	// Check returns an error unless deltaskip's answer and that of a peer stand for the same work.
	Check(theirs A) error
}

// Compare lets deltaskip and the spellings take turns, and logs their times. It also returns deltaskip's answer.
func Compare[A Answer[A]](p *Peers, spellings []Spelling, find func() (A, error)) (Times, A, error) {
	var found A // deltaskip has the first turn of each round
	ours := &harness.Contestant{Name: Ours, Run: func(bool) (r harness.Result, err error) {
		found, r.Seconds, err = Measure(find)
		r.Count = int64(found.Files())
		return r, err
	}}
	all := []*harness.Contestant{ours}
	programs := map[*harness.Contestant]string{ours: Ours}
	for _, s := range spellings {
		if p.options.Programs.MatchString(s.Program) {
			peer := contestant(p, s, &found)
			all = append(all, peer)
			programs[peer] = s.Program
		}
	}
	if len(all) == 1 {
		return nil, found, errors.New("no peer matches -programs")
	}
	if err := (harness.Race{Rounds: p.options.Rounds}).Run(all); err != nil {
		return nil, found, err
	}
	fastest := Times{}
	for _, each := range all {
		log.Printf("  %-26s %8.2f ms, %d files", each.Name, 1000*each.Seconds(), each.Last().Count)
		fastest.Offer(programs[each], each.Seconds())
	}
	return fastest, found, nil
}

// contestant returns a spelling as a contestant. Its turn fails unless its answer agrees with deltaskip's latest one.
func contestant[A Answer[A]](p *Peers, s Spelling, ours *A) *harness.Contestant {
	return &harness.Contestant{Name: s.Program + ", " + s.Name, Run: func(bool) (harness.Result, error) {
		var reply struct {
			Seconds float64
			Found   A
		}
		if err := p.session.Ask(fmt.Sprint(s.ID, turnLength.Seconds(), longRun.Seconds()), &reply); err != nil {
			return harness.Result{}, err
		}
		return harness.Result{Seconds: reply.Seconds, Count: int64(reply.Found.Files())}, (*ours).Check(reply.Found)
	}}
}
