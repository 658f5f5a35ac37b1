package upkeep_test

import (
	"bytes"
	"log/slog"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

// A service upserts random keys into a distant table.
type service struct {
	*testing.T
	bucket bucket.Bucket
	table  *deltaskip.Table
	random *rand.Rand
	logged bytes.Buffer
}

const serviceKeys = 30_000

func newService(t *testing.T, d deltaskip.Definition, o deltaskip.Options) *service {
	s := &service{T: t, random: rand.New(rand.NewPCG(1, 2))}
	o.Logger = slog.New(slog.NewTextHandler(&s.logged, nil))
	s.table = must(deltaskip.Create(t.Context(), s.bucket.Store(bucket.Line{Trip: roundTrip}), events, d, o))
	t.Cleanup(s.table.Close)
	rows := batch(s.random, load{rows: serviceKeys, keys: serviceKeys}.ids(s.random))
	defer rows.Release()
	must(s.table.Append(t.Context(), rows))
	return s
}

// upsert changes some rows in each of 20 commits. It returns the forecast from these commits.
func (s *service) upsert(rows int) *upkeep.Forecast {
	ctx, store := s.Context(), s.bucket.Store(bucket.Line{})
	before := s.table.Head().Version
	for range 20 {
		time.Sleep(time.Second)
		changed := batch(s.random, load{rows: rows, keys: serviceKeys}.ids(s.random))
		must(s.table.Upsert(ctx, changed, "id"))
		changed.Release()
	}
	time.Sleep(time.Minute) // for the work in the background
	log := deltalog.Open(store, deltalog.Options{})
	head := must(log.Head(ctx))
	if err := store.Delete(ctx, deltalog.CommitName(before)); err != nil { // so that the sample ends there
		s.Fatal(err)
	}
	return must(upkeep.Measure(ctx, log, head)).Forecast(head.Metadata)
}

var setting = regexp.MustCompile(`^set ([\w.]+)=('[^']*'|\w+)`)

func TestFollowingTheAdviceEndsRewriting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t, deltaskip.Definition{}, deltaskip.Options{})
		before := s.upsert(1)
		if before.DataBytes > 100*serviceKeys {
			t.Errorf("no row is inserted, but %v", before)
		}
		properties := map[string]string{}
		for _, advice := range before.Advice[:3] { // the cause comes first
			match := setting.FindStringSubmatch(advice)
			properties[match[1]] = strings.Trim(match[2], "'")
		}
		if properties["deltaskip.keys"] != "id" {
			t.Errorf("the advice lacks the key: %q", before.Advice)
		}
		must(s.table.SetProperties(t.Context(), properties))
		must(s.table.Compact(t.Context(), deltaskip.CompactOptions{}))
		after := s.upsert(1)
		if after.UnusedBytes > before.UnusedBytes/50 || strings.Contains(strings.Join(after.Advice, ""), "Vectors") {
			t.Errorf("before: %v\nafter: %v\n%q", before, after, after.Advice)
		}
		text := s.logged.String()
		if strings.Count(text, "delta.enableDeletionVectors") != 1 || !strings.Contains(text, "delta-rs") {
			t.Errorf("the table should name the remedy and its price once: %s", text)
		}
	})
}

func TestForecastCountsTheReadsOfUpserts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t, deltaskip.Definition{Keys: []string{"id"}}, deltaskip.Options{MaxCacheBytes: -1})
		time.Sleep(time.Minute)
		_, before := s.bucket.Requests()
		f := s.upsert(20)
		_, after := s.bucket.Requests()
		made := float64(after-before) * upkeep.Month.Seconds() / f.Seconds
		if ratio := float64(f.Reads) / made; ratio < 0.5 || ratio > 2 || f.ReadsMissing {
			t.Errorf("the writer makes %.0f reads in a month, but the forecast is %+v", made, *f)
		}
	})
}

func TestForecastOfAHundredCommitsASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, store := t.Context(), new(bucket.Bucket).Store(bucket.Line{})
		must(deltaskip.Create(ctx, store, events, deltaskip.Definition{}, deltaskip.Options{})).Close()
		for version := range int64(1500) {
			time.Sleep(10 * time.Millisecond)
			err := store.Put(ctx, deltalog.CommitName(version+1), []byte(`{"commitInfo":{"operation":"MERGE"}}`))
			if err != nil {
				t.Fatal(err)
			}
		}
		log := deltalog.Open(store, deltalog.Options{})
		head := must(log.Head(ctx))
		f := must(upkeep.Measure(ctx, log, head)).Forecast(head.Metadata)
		if f.LogFiles < 230e6 || f.LogFiles > 330e6 || !strings.Contains(f.String(), "leaves out") {
			t.Errorf("259 million commits that don't report their reads, but %v", f)
		}
	})
}
