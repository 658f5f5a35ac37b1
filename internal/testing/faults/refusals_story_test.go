package faults

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
	"github.com/deltaskip/deltaskip/records"
)

// The files refusals_*_test.go play days of writes and maintenance in simulated time, on a store that refuses one kind
// of request for one file or one folder, for good. Such a refusal must cost only what was refused.
//
// The flag -seeds plays more stories, -days longer ones, and RAPID_SEED chooses others.

var (
	days  = flag.Int("days", 7, "how long each story is; at least 7")
	seeds = flag.Int("seeds", 0, "how many stories to play; 0 means a share of the rules")
)

const (
	writesPerDay    = 20
	filesKept       = 12 * time.Hour
	storyPartitions = 3
)

func TestLastingRefusalCostsOnlyWhatWasRefused(t *testing.T) {
	const share = 14
	for seed := range cmp.Or(*seeds, len(rules)) {
		if *seeds == 0 && !allcases.Includes(share, seed) {
			continue
		}
		r := rules[seed%len(rules)]
		t.Run(fmt.Sprint(seed, " ", r.request, " ", r.what), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				newStory(t, r, rand.New(rand.NewPCG(allcases.Seed(), uint64(seed)))).play()
			})
		})
	}
}

type storyRow struct{ ID, P int64 }

// A moment is what the table had at some time.
type moment struct {
	at   time.Time
	rows []storyRow // by id
}

// A story is the life of one table.
type story struct {
	*testing.T
	rule      rule
	random    *rand.Rand
	store     *refusingStore
	tableID   string
	engine    bool          // the writers use the engine, and not a Table
	automatic bool          // the writers vacuum, and not a daily job
	writers   []storyWriter // nil while one isn't running

	rows     []storyRow
	history  []moment // one after each write
	requests []int64  // of each day
	failed   int      // calls

	mu      sync.Mutex
	reports []error
}

func newStory(t *testing.T, r rule, random *rand.Rand) *story {
	causes := []error{logstore.ErrDenied, syscall.EACCES, syscall.EBUSY}
	if r.request == deleting || r.request == replacing {
		causes = append(causes, syscall.EROFS, errors.New("the object is under a legal hold"))
	}
	cause := causes[random.IntN(len(causes))]
	from := time.Now().Add(filesKept + time.Duration(random.Int64N(int64(filesKept))))
	s := &story{
		T: t, rule: r, random: random, store: newRefusingStore(r, cause, from),
		engine:    random.IntN(2) == 0,
		automatic: random.IntN(4) > 0 || r.names == ownMark || r.names == sparksMark,
		writers:   make([]storyWriter, 1+random.IntN(2)),
	}
	properties := map[string]string{
		"deltaskip.autoVacuum":               fmt.Sprint(s.automatic),
		"delta.autoOptimize.autoCompact":     "true",
		"delta.checkpointInterval":           "5",
		"delta.deletedFileRetentionDuration": fmt.Sprint("interval ", filesKept.Hours(), " hours"),
		"delta.logRetentionDuration":         "interval 1 day",
		"delta.enableInCommitTimestamps":     fmt.Sprint(random.IntN(4) == 0),
	}
	if random.IntN(3) == 0 || r.names == sidecars {
		properties["delta.checkpointPolicy"] = "v2"
	}
	t.Logf("%q, %d writers, engine: %t, %v", cause, len(s.writers), s.engine, properties)
	d := deltaskip.Definition{PartitionBy: []string{"p"}, Properties: properties}
	table := must(deltaskip.CreateFor[storyRow](t.Context(), s.store, d, deltaskip.Options{Logger: silent}))
	defer table.Close()
	s.tableID = table.Head().Metadata.ID
	s.plant("backup/.keep")
	return s
}

// plant writes an old file that no commit names.
func (s *story) plant(name string) {
	must(0, s.store.files.Put(s.Context(), name, nil))
	s.store.files.SetModTime(name, time.Now().Add(-30*day))
}

func (s *story) report(err error) {
	if err != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.reports = append(s.reports, err)
	}
}

func (s *story) play() {
	defer s.stopAll()
	for range s.random.IntN(2) {
		s.step()
	}
	sleeper := must(s.open()) // wakes at the end, when a refused commit may be all that is left near its version
	defer sleeper.Close()
	const lastDays = 2 // in which all earlier garbage has to go
	for range *days - lastDays {
		s.playDay()
	}
	s.plant(filename.New(s.tableID, "p=2/", 0)) // as a killed writer does
	garbage, _ := s.dataFiles()
	for range lastDays {
		s.playDay()
	}
	s.stopAll()
	s.writers = []storyWriter{sleeper}
	s.step()
	s.checkRows()
	s.stopAll()
	s.Logf("%d refusals, %d reports, %d failed calls, requests %v",
		s.store.refused, len(s.reports), s.failed, s.requests)
	if len(s.reports) > 0 {
		s.Log("the first report:", s.reports[0])
	}
	s.checkTimeTravel()
	s.checkData(garbage)
	s.checkLog()
	s.checkRequests()
	s.checkReports()
}

func (s *story) playDay() {
	before := s.store.Calls()
	restart := s.random.IntN(writesPerDay)
	for i := range writesPerDay {
		if i == restart {
			s.stop(s.random.IntN(len(s.writers)))
		}
		s.step()
	}
	s.requests = append(s.requests, s.store.Calls()-before)
	if !s.automatic { // not counted, because a vacuum that somebody has asked for tries every file
		s.report(s.vacuum())
	}
	s.checkRows()
	s.checkHint()
}

func (s *story) open() (storyWriter, error) {
	if s.engine {
		return openEngine(s.Context(), s.store, s.report)
	}
	return openTable(s.Context(), s.store, s.report)
}

// step makes one write, and lets its share of the day pass.
func (s *story) step() {
	const pause = day / writesPerDay
	time.Sleep(pause / 2)
	if err := s.write(); err != nil {
		s.failed++
		if !s.rule.allows(failsCalls) || !errors.Is(err, s.store.cause) {
			s.Fatalf("write %d: %v", len(s.history), err)
		}
	}
	time.Sleep(pause / 2)
	s.history = append(s.history, moment{time.Now(), slices.Clone(s.rows)})
}

func (s *story) write() (err error) {
	i := s.random.IntN(len(s.writers))
	if s.writers[i] == nil {
		if s.writers[i], err = s.open(); err != nil {
			return err
		}
	}
	added := storyRow{ID: int64(len(s.history)), P: growing}
	if added.ID%2 == 0 {
		added.P = 1 + s.random.Int64N(storyPartitions-1)
	}
	batch := must(records.Batch([]storyRow{added}))
	defer batch.Release()
	if err := s.writers[i].write(s.Context(), added.P, batch); err != nil {
		return err
	}
	s.rows = slices.DeleteFunc(s.rows, func(r storyRow) bool { return r.P == added.P && r.P != growing })
	s.rows = append(s.rows, added)
	return nil
}

func (s *story) vacuum() error {
	log := deltalog.Open(s.store, deltalog.Options{})
	unused, err := maintenance.FindUnused(s.Context(), log, maintenance.FilesOptions{})
	if err != nil {
		return err
	}
	_, _, err = unused.Delete(s.Context())
	s.report(unused.Warning)
	return err
}

func (s *story) stop(i int) {
	if s.writers[i] != nil {
		s.writers[i].Close()
		s.writers[i] = nil
	}
}

func (s *story) stopAll() {
	for i := range s.writers {
		s.stop(i)
	}
}
