package maintenance_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// scriptedTable has the live file f0 and the removed file f1. Each word of the script adds a version or a file to it,
// or damages one.
func scriptedTable(t *testing.T, script string) *testTable {
	table := newTable(t, map[string]string{"deltaskip.autoVacuum": "true"})
	table.put("f0")
	table.put("f1")
	table.commit()
	table.commit(table.remove("f1"))
	table.play(t, script)
	return table
}

func (t *testTable) play(test *testing.T, script string) {
	ctx := test.Context()
	for word := range strings.FieldsSeq(script) {
		version := int64(len(t.versions) - 1)
		var err error
		switch word {
		case "commit":
			t.commit()
		case "remove":
			t.commit(t.remove(fmt.Sprint("f", version)))
		case "sizedRemove", "missizedRemove":
			r := t.remove(fmt.Sprint("f", version))
			r.Size = new(int64(1))
			if word == "missizedRemove" {
				*r.Size = 0
			}
			t.commit(r)
		case "removeF0":
			t.commit(t.remove("f0"))
		case "removeAgain":
			t.commit(t.remove("f1"))
		case "removeTwice":
			t.commit(t.remove("f2"), t.remove("f2"))
		case "removeEscaped":
			t.commit(t.remove("%660"))
		case "mark":
			t.commit(t.remove("f0"), t.marked("f0", 1))
		case "earlyFeatures": // the versions have no such lists
			t.commit(&action.Protocol{
				MinReaderVersion: 2, MinWriterVersion: 5,
				ReaderFeatures: []string{"columnMapping"}, WriterFeatures: []string{"columnMapping"},
			})
		case "addAgain":
			t.commit(&action.Add{Path: "f0", PartitionValues: map[string]*string{}, Size: 1, DataChange: true})
		case "restate": // an add that changes no data, so that only a replay can tell the size
			t.commit(&action.Add{Path: "f0", PartitionValues: map[string]*string{}, Size: 1})
		case "alter":
			m := *must(t.log.Head(ctx)).Metadata
			m.Configuration = map[string]string{"deltaskip.autoVacuum": "true", "altered": fmt.Sprint(version)}
			t.commit(&m)
		case "sum", "lowSum", "highSum":
			n := len(t.versions[version].files) + map[string]int{"lowSum": -1, "highSum": 1}[word]
			err = t.store.Put(ctx, checksumName(version), fmt.Appendf(nil, `{"numFiles":%d,"tableSizeBytes":%[1]d}`, n))
		case "fullSum": // with protocol and metadata
			head := must(t.log.Head(ctx))
			n := int64(len(t.versions[version].files))
			head.Size = &deltalog.Size{Files: n, Bytes: n}
			err = t.log.WriteChecksum(ctx, head)
		case "emptySum":
			err = t.store.Put(ctx, checksumName(version), []byte("{}"))
		case "brokenSum":
			t.put(checksumName(version))
		case "copy", "lose", "loseV2", "swap", "flip", "textOnly", "schema", "respell", "protocol", "unmark",
			"shift", "partition":
			err = t.foreignCheckpoint(ctx, word)
		case "add.path", "add.size", "add.stats", "add.stats_parsed.numRecords":
			name := checkpoint.Name{Version: version}
			parquettest.DamageActions(test, t.store, deltalog.Dir+"/"+name.String(), 0, word)
		case "previousStats":
			name := checkpoint.Name{Version: version - 1}
			parquettest.DamageActions(test, t.store, deltalog.Dir+"/"+name.String(), 0, "add.stats")
		case "cutAdd":
			err = t.cutLine(ctx, deltalog.CommitName(0), `{"add"`)
		case "cutLastAdd":
			t.put(fmt.Sprint("f", version))
			err = t.cutLine(ctx, deltalog.CommitName(version), `{"add"`)
		case "cutRemove":
			err = t.cutLine(ctx, deltalog.CommitName(2), `{"remove"`)
		case "flipRemove": // in the newest commit
			name := deltalog.CommitName(version)
			text, _, _ := t.store.Get(ctx, name, 1<<20)
			const before = `{"remove":{"path":"`
			err = t.store.Put(ctx, name, bytes.Replace(text, []byte(before+"f"), []byte(before+"g"), 1))
		case "nextWeek": // tombstones expire
			t.at(t.now.AddDate(0, 0, 8))
		case "prune":
			t.lossyCheckpoint(test, "", "")
		case "expire":
			err = t.store.Delete(ctx, deltalog.CommitName(0))
		case "vacuumed":
			err = t.store.Delete(ctx, "f0")
		default:
			test.Fatalf("unknown word %q", word)
		}
		if err != nil {
			test.Fatal(err)
		}
	}
}

func checksumName(version int64) string { return fmt.Sprintf("%s/%020d.crc", deltalog.Dir, version) }

// cutLine takes the lines with a prefix out of a file.
func (t *testTable) cutLine(ctx context.Context, name, prefix string) error {
	text, _, err := t.store.Get(ctx, name, 1<<20)
	if err != nil {
		return err
	}
	lines := slices.DeleteFunc(slices.Collect(bytes.Lines(text)), func(line []byte) bool {
		return bytes.HasPrefix(line, []byte(prefix))
	})
	return t.store.Put(ctx, name, slices.Concat(lines...))
}

// foreignCheckpoint writes a checkpoint without verifying anything. Its fault affects f0, the metadata or the protocol.
func (t *testTable) foreignCheckpoint(ctx context.Context, fault string) error {
	s, err := t.log.Snapshot(ctx, deltalog.SnapshotOptions{})
	if err != nil {
		return err
	}
	defer s.Close()
	state, err := s.State(ctx)
	if err != nil {
		return err
	}
	state.Adds = func(yield func(*action.Add, error) bool) {
		for a, err := range s.Adds(ctx) {
			hit := err == nil && a.Path == "f0"
			switch {
			case hit && strings.HasPrefix(fault, "lose"):
				continue
			case hit && fault == "swap":
				a.Path = "stale"
				a.Size++
			case hit && fault == "unmark":
				a.DeletionVector = nil
			case hit && fault == "shift": // another vector of the same file
				*a.DeletionVector.Offset++
			case hit && fault == "flip":
				a.Path = "g0"
			}
			if !yield(a, err) {
				return
			}
		}
	}
	m := *state.Metadata
	state.Metadata = &m
	p := *state.Protocol
	state.Protocol = &p
	o := checkpoint.WriteOptions{V2: fault == "loseV2"}
	switch fault {
	case "textOnly": // the next checkpoint has to convert its rows
		o.Stats = checkpoint.StatsAsJSON
	case "schema":
		m.SchemaString = strings.Replace(m.SchemaString, `"id"`, `"ie"`, 1)
	case "partition":
		m.PartitionColumns = []string{"id"}
	case "respell": // no fault
		m.SchemaString = strings.ReplaceAll(m.SchemaString, `:`, `: `)
		m.Description = new("")
		p.WriterFeatures = slices.Sorted(slices.Values(slices.Concat(p.WriterFeatures, p.ReaderFeatures)))
	case "protocol":
		p.WriterFeatures = p.ReaderFeatures
	}
	_, err = checkpoint.Write(ctx, t.store, state, o)
	return err
}

// expireAll lets the retentions of all versions pass, and adds a version.
func (t *testTable) expireAll() {
	t.at(t.now.AddDate(0, 2, 0))
	t.commit()
}

// A step is a call that can't be undone. Its findings count only if it has succeeded.
type step func(context.Context, *testTable) (maintenance.Findings, error)

func (s step) run(ctx context.Context, t *testTable) error {
	_, err := s(ctx, t)
	return err
}

var irreversibleSteps = map[string]step{
	"checkpoint": func(ctx context.Context, t *testTable) (maintenance.Findings, error) {
		done, err := maintenance.Checkpoint(ctx, t.log, maintenance.CheckpointOptions{Now: t.now})
		if err != nil {
			return maintenance.Findings{}, err
		}
		return done.Findings, nil
	},
	"log": func(ctx context.Context, t *testTable) (maintenance.Findings, error) {
		done, err := maintenance.CleanLog(ctx, t.log, maintenance.LogOptions{Now: t.now})
		if err != nil {
			return maintenance.Findings{}, err
		}
		return done.Findings, nil
	},
	"vacuum": func(ctx context.Context, t *testTable) (maintenance.Findings, error) {
		unused, err := findWhateverTheName(ctx, t.log, maintenance.FilesOptions{Now: t.now})
		if err != nil {
			return maintenance.Findings{}, err
		}
		_, _, err = unused.Delete(ctx)
		return unused.Findings, err
	},
	"tidy": func(ctx context.Context, t *testTable) (maintenance.Findings, error) {
		done, err := maintenance.Tidy(ctx, t.log, maintenance.TidyOptions{Now: t.now})
		if err != nil {
			return maintenance.Findings{}, err
		}
		return done.Findings, nil
	},
}

func (t *testTable) doSteps(steps ...string) {
	t.t.Helper()
	for _, step := range steps {
		if err := irreversibleSteps[step].run(context.Background(), t); err != nil {
			t.t.Fatalf("%s: %v\n%s", step, err, t.names())
		}
	}
}
