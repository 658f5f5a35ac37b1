// Package readrace has what ./reads and ./listing share. In both, deltaskip and its peers take turns at the same
// reads. A Python script chooses the reads, and serves the peers' turns with turns.py.
package readrace

import (
	"errors"
	"fmt"
	"log"
	"runtime"
	"slices"
	"time"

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
	threads int
	longRun time.Duration // a first run that takes longer is the whole turn
	meter   *harness.Meter
}

// Start starts the script of the peers, and limits them and this process to one thread. The caller must call
// [Peers.Close].
func (o *Options) Start(script, table string) (*Peers, error) {
	p := &Peers{options: o, threads: 1, longRun: longRun, meter: &harness.Meter{}}
	return p.start(script, table)
}

// StartRemote is like [Options.Start], for a copy of the table in a bucket whose traffic the meter counts. The programs
// get all cores, and each turn is a single run.
func (o *Options) StartRemote(meter *harness.Meter, script, table, url, endpoint string) (*Peers, error) {
	p := &Peers{options: o, threads: runtime.NumCPU(), meter: meter}
	return p.start(script, table, url, endpoint)
}

func (p *Peers) start(script, table string, more ...string) (*Peers, error) {
	o := p.options
	runtime.GOMAXPROCS(p.threads)
	cmd := o.python(script, table, fmt.Sprint(o.Seed))
	cmd.Args = append(cmd.Args, more...)
	cmd.Env = append(cmd.Env, fmt.Sprint("POLARS_MAX_THREADS=", p.threads))
	session, err := harness.Start(cmd)
	if err != nil {
		return nil, fmt.Errorf("%w: run setup.sh, or set -python", err)
	}
	p.session = session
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

// A Turn has a program's time and answer in one round.
type Turn[A any] struct {
	Seconds float64
	Found   A
}

// Compare lets deltaskip and the spellings take turns, and logs their times.
func Compare[A Answer[A]](p *Peers, spellings []Spelling, ourTurn func() (Turn[A], error)) (Fastest, error) {
	var found A // deltaskip has the first turn of each round
	ours := contestant(Ours, p.meter, func() (Turn[A], error) {
		turn, err := ourTurn()
		found = turn.Found
		return turn, err
	})
	all := []*harness.Contestant{ours}
	programs := map[*harness.Contestant]string{ours: Ours}
	for _, s := range spellings {
		if p.options.Programs.MatchString(s.Program) {
			peer := contestant(s.Program+", "+s.Name, p.meter, func() (Turn[A], error) { return ask(p, s, found) })
			all = append(all, peer)
			programs[peer] = s.Program
		}
	}
	if len(all) == 1 {
		return nil, errors.New("no peer matches -programs")
	}
	if err := (harness.Race{Rounds: p.options.Rounds}).Run(all); err != nil {
		return nil, err
	}
	fastest := Fastest{}
	for _, each := range all {
		log.Printf("  %-26s %8.2f ms, %d files", each.Name, 1000*each.Seconds(), each.Last().Count)
		fastest.Offer(programs[each], each)
	}
	return fastest, nil
}

func contestant[A Answer[A]](name string, meter *harness.Meter, take func() (Turn[A], error)) *harness.Contestant {
	return &harness.Contestant{Name: name, Run: func(bool) (harness.Result, error) {
		before := meter.Traffic()
		turn, err := take()
		traffic := meter.Traffic().Minus(before)
		return harness.Result{Seconds: turn.Seconds, Count: int64(turn.Found.Files()), Traffic: traffic}, err
	}}
}

// ask lets a spelling take a turn, which fails unless its answer agrees with deltaskip's.
func ask[A Answer[A]](p *Peers, s Spelling, ours A) (Turn[A], error) {
	var turn Turn[A]
	if err := p.session.Ask(fmt.Sprint(s.ID, turnLength.Seconds(), p.longRun.Seconds()), &turn); err != nil {
		return turn, err
	}
	return turn, ours.Check(turn.Found)
}
