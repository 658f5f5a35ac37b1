package kafka_test

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka"
)

func (r *mirrorRig) create(properties map[string]string) {
	d := deltaskip.Definition{Properties: properties}
	must(deltaskip.Create(r.t.Context(), r.table, columns("id int, v int"), d, deltaskip.Options{})).Close()
}

func (r *mirrorRig) notesFiles() (names []string) {
	for file, err := range r.table.Walk(r.t.Context(), func(string) bool { return false }) {
		if strings.HasPrefix(must(file, err).Name, "_deltaskip_kafka/") {
			names = append(names, file.Name)
		}
	}
	return names
}

// notes returns the file of notes that counts. Its text is empty if a running sink has just deleted it.
func (r *mirrorRig) notes() (name string, text []byte) {
	table := must(deltaskip.Open(r.t.Context(), r.table, deltaskip.Options{}))
	defer table.Close()
	number := must(table.LastBatch(r.t.Context(), r.AppID+"-notes")).Version
	name = fmt.Sprintf("_deltaskip_kafka/%x/%020d.json", sha256.Sum224([]byte(r.AppID)), number)
	text, _, _ = r.table.Get(r.t.Context(), name, 1<<20)
	return name, text
}

func TestExistingTableKeepsItsProperties(t *testing.T) {
	r := newMirror(t, 1)
	r.NewFields = kafka.Refuse
	r.create(map[string]string{"owner": "sales"})
	before := open(t, r.table).Head().Metadata.Configuration
	r.declare(field("v", "int32", meaning("time.Time")))
	r.produce(r.snapshot(`{"id":1,"v":1}`, `{"id":2,"v":2}`)...)
	r.change("t", "null")
	r.drain()
	if after := open(t, r.table).Head().Metadata.Configuration; !maps.Equal(after, before) {
		t.Errorf("the properties are %v, and were %v", after, before)
	}
	if files := r.notesFiles(); len(files) != 1 {
		t.Errorf("the notes are in %q", files)
	}

	r.declare(field("v", "int64", meaning("time.MicroTime"))) // only the notes have the earlier unit
	r.change("c", `{"id":3,"v":3}`)
	r.start().fails(kafka.ErrMisfit, "changed the type and unit")
}

func TestNotesOfAnEarlierRelease(t *testing.T) {
	r := newMirror(t, 1)
	r.create(map[string]string{"deltaskip.kafka.fields.app": `{"since":{"micros":1},"fields":[` +
		`{"name":"id","type":"int"},{"name":"v","type":"int","meaning":"io.debezium.time.Time"}]}`})
	r.declare(field("v", "int64", meaning("time.MicroTime")))
	r.change("c", `{"id":1,"v":1}`)
	r.start().fails(kafka.ErrMisfit, "changed the type and unit")
}

// An earlier release has noted less about a snapshot, and nothing about keys and defaults.
func TestSnapshotThatAnEarlierReleaseHasBegun(t *testing.T) {
	for prunes, want := range map[bool][]string{false: ids(0, 5), true: ids(1, 5)} {
		t.Run(fmt.Sprint("prunes=", prunes), func(t *testing.T) {
			r := newMirror(t, 1)
			r.PruneBySnapshot = prunes
			r.change("c", `{"id":0}`)
			rows := r.snapshot(ids(1, 4)...)
			r.produce(rows[:2]...)
			r.drain()

			name, text := r.notes()
			text = regexp.MustCompile(`,"(hasOwnKey|placed|whole)":true`).ReplaceAll(text, nil)
			check(r.table.Delete(t.Context(), name))
			check(r.table.PutIfAbsent(t.Context(), name, text))

			r.produce(rows[2], r.event("c", `{"id":4}`))
			r.drain()
			r.equals(want)
			if !prunes {
				r.warned("take another one")
			}
		})
	}
}

// Each column needs its own conversion.
func TestNewUnitsOfTwoColumns(t *testing.T) {
	r := newMirror(t, 1)
	r.declare(field("a", "int64", meaning("time.MicroTime")), field("b", "int64", meaning("time.MicroTime")))
	r.change("c", `{"id":1}`)
	r.declare(field("a", "int64", meaning("time.NanoTime")), field("b", "int64", meaning("time.NanoTime")))
	r.change("c", `{"id":2}`)
	for _, property := range []string{"deltaskip.kafka.unit.a", "deltaskip.kafka.unit.b"} {
		r.start().fails(kafka.ErrMisfit, property)
		must(open(t, r.table).SetProperties(t.Context(), map[string]string{property: "io.debezium.time.NanoTime"}))
	}
	r.drain()
	r.warned()
}

// Another instance may own the new partition, and have a batch from before the TRUNCATE.
func TestNoteFencesNewPartitions(t *testing.T) {
	r := newMirror(t, 1)
	r.change("c", `{"id":1}`)
	s := r.start()
	r.catchUp(s)
	check(must(kadm.NewClient(r.producer).CreatePartitions(t.Context(), 1, topic)).Error())
	r.change("t", "null")
	r.catchUp(s)
	if must(open(t, r.table).LastBatch(t.Context(), "app-1-fence")) == nil {
		t.Error("the new partition has no fence")
	}
	expect(t, rowsOf(t, r.table))
}
