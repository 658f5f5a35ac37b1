package hazards

import (
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore"
)

func TestSafeRunAfterACommit(t *testing.T) {
	const version = 10
	const spark = "Apache-Spark/4.3.0 Delta-Lake/4.5.0"
	three := SafeRun{length: 3}
	bounded := SafeRun{length: 3, bounded: true}
	for _, tt := range []struct {
		name           string
		before         SafeRun
		engine, stated string
		conditional    bool
		first          int64
	}{
		{name: "another engine extends the run", before: three, engine: "delta-rs:py-1.8.0", first: 7},
		{name: "Spark ends it", before: three, engine: spark, first: 11},
		{name: "a conditional write doesn't", before: three, engine: spark, conditional: true, first: 7},
		{name: "nor does our commit under Spark's name", before: three, engine: spark, stated: "[7,10]", first: 7},
		{name: "a longer stated run counts", before: three, stated: "[0,10]", first: 0},
		{name: "so does a shorter one", before: three, stated: "[10,10]", first: 10},
		{name: "no stated run covers a known sighting", before: bounded, stated: "[6,10]", first: 7},
		{name: "a shorter one counts even then", before: bounded, stated: "[8,10]", first: 8},
		{name: "the run of another version is ignored", before: three, stated: "[0,9]", first: 7},
		{name: "it doesn't clear Spark either", engine: spark, stated: "[0,9]", first: 11},
		{name: "a negative version is ignored", before: three, stated: "[-1,10]", first: 7},
		{name: "so is a reversed run", before: three, stated: "[11,10]", first: 7},
		{name: "so is another form", before: three, stated: "[0,10,20]", first: 7},
	} {
		info := &action.CommitInfo{}
		info.SetString("engineInfo", tt.engine)
		if tt.stated != "" {
			info.Set(SafeKey, []byte(tt.stated))
		}
		run := tt.before.After(version, info, logstore.Entry{Conditional: tt.conditional})
		if got := run.First(version); got != tt.first {
			t.Errorf("%s: the run begins with %d, want %d", tt.name, got, tt.first)
		}
	}
}

func FuzzSafeRun(f *testing.F) {
	f.Add([]byte("[3,7]"), int64(7))
	f.Add([]byte("[1e3,null]"), int64(0))
	f.Fuzz(func(t *testing.T, value []byte, version int64) {
		run, ok := ParseSafeRun(value, version)
		if !ok {
			return
		}
		first := run.First(version)
		again, _ := ParseSafeRun(FormatSafeRun(first, version), version)
		if first < 0 || first > version || again != run {
			t.Errorf("%s in version %d begins with %d", value, version, first)
		}
	})
}
