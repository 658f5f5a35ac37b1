package checkpoint_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const (
	hintName = "_delta_log/_last_checkpoint"
	someID   = "80a083e8-7026-4e79-81be-64bd76c43a11"
)

var withV2 = &action.Protocol{ReaderFeatures: []string{"v2Checkpoint"}}

// A hintedLog has one checkpoint of version 3.
type hintedLog struct {
	t     *testing.T
	store logstore.Store
	want  checkpoint.LastCheckpoint // its right hint
}

func newHintedLog(t *testing.T, o checkpoint.WriteOptions) *hintedLog {
	l := &hintedLog{t: t}
	_, _, l.store = written(t, nil, testAdds(rand.New(rand.NewPCG(1, 1)), 20), o)
	l.want = *l.hint()
	if o.V2 {
		l.wantV2(l.want.V2Path)
	}
	return l
}

func (l *hintedLog) get(name string) ([]byte, logstore.Entry) {
	data, entry, err := l.store.Get(l.t.Context(), name, 1<<20)
	l.must(err)
	return data, entry
}

func (l *hintedLog) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *hintedLog) hint() *checkpoint.LastCheckpoint {
	text, _ := l.get(hintName)
	hint, err := checkpoint.ParseLastCheckpoint(text)
	l.must(err)
	return hint
}

func (l *hintedLog) wantV2(base string) {
	_, entry := l.get("_delta_log/" + base)
	l.want.V2Path = base
	l.want.V2Bytes = entry.Size
	l.want.V2ModificationTime = entry.ModTime.UnixMilli()
}

// replaceTop replaces the top-level file.
func (l *hintedLog) replaceTop(name checkpoint.Name, data []byte) {
	l.must(l.store.Delete(l.t.Context(), topLevel(l.t, l.store)))
	l.must(l.store.Put(l.t.Context(), "_delta_log/"+name.String(), data))
}

// renamed returns a log whose checkpoint is a single Parquet file without sidecars.
func renamed(t *testing.T, name checkpoint.Name) *hintedLog {
	l := newHintedLog(t, checkpoint.WriteOptions{})
	data, _ := l.get(topLevel(t, l.store))
	l.replaceTop(name, data)
	l.want.Parts = name.Parts
	if name.UUID != "" {
		l.wantV2(name.String())
	}
	return l
}

// withParquetTop returns a log whose V2 checkpoint names its sidecars in a Parquet file.
func withParquetTop(t *testing.T, name checkpoint.Name) *hintedLog {
	l := newHintedLog(t, checkpoint.WriteOptions{V2: true})
	text, _ := l.get(topLevel(t, l.store))
	var rows []string
	for line := range strings.Lines(string(text)) {
		l.want.Size--
		if strings.HasPrefix(line, `{"sidecar"`) {
			rows = append(rows, line)
			l.want.Size++
		}
	}
	sidecar := group("path", arrow.BinaryTypes.String, "sizeInBytes", arrow.PrimitiveTypes.Int64,
		"modificationTime", arrow.PrimitiveTypes.Int64)
	data := parquetFile(t, group("sidecar", sidecar), "["+strings.Join(rows, ",")+"]")
	l.replaceTop(name, data)
	l.want.SizeInBytes += int64(len(data) - len(text))
	l.want.Parts = name.Parts
	l.wantV2(name.String())
	if name.Parts > 0 { // the protocol forbids such a checkpoint, but its hint must not be replaced again and again
		l.want.V2Path, l.want.V2Bytes, l.want.V2ModificationTime = "", 0, 0
	}
	return l
}

func TestHintMustGiveTheExactNamesOfItsCheckpoint(t *testing.T) {
	classic := checkpoint.Name{Version: 3}
	unique := checkpoint.Name{Version: 3, UUID: someID}
	onePart := checkpoint.Name{Version: 3, Part: 1, Parts: 1}
	const (
		bare     = ``
		nulls    = `,"parts":null,"v2Checkpoint":null`
		withPath = `,"v2Checkpoint":{"path":"TOP"}`
	)
	fields := []string{
		bare, nulls, withPath, `,"parts":0`, `,"parts":1`, `,"parts":2`, `,"parts":3`, `,"v2Checkpoint":{}`,
		`,"parts":1` + withPath, `,"parts":0` + withPath, `,"v2Checkpoint":{"path":"_delta_log/TOP"}`,
		fmt.Sprintf(`,"v2Checkpoint":{"path":%q}`, checkpoint.Name{Version: 3, UUID: someID, JSON: true}),
		fmt.Sprintf(`,"v2Checkpoint":{"path":%q}`, checkpoint.Name{Version: 3, Parts: 2}),
	}
	for _, tt := range []struct {
		name  string
		log   *hintedLog
		right []string
	}{
		{"classic", renamed(t, classic), []string{bare, nulls, withPath}},
		{"one part", renamed(t, onePart), []string{`,"parts":1`}},
		{"two parts", newHintedLog(t, checkpoint.WriteOptions{Parts: 2}), []string{`,"parts":2`}},
		{"V2 in JSON", newHintedLog(t, checkpoint.WriteOptions{V2: true}), []string{withPath}},
		{"V2 in Parquet", withParquetTop(t, unique), []string{withPath}},
		{"V2 without sidecars", renamed(t, unique), []string{withPath}},
		{"V2 with the classic name", withParquetTop(t, classic), []string{withPath}},
		{"a part with sidecars", withParquetTop(t, onePart), []string{`,"parts":1`}},
	} {
		l := tt.log
		top := strings.TrimPrefix(topLevel(t, l.store), "_delta_log/")
		for _, field := range fields {
			text := `{"version":3,"size":1` + strings.ReplaceAll(field, "TOP", top) + "}"
			l.must(l.store.Put(t.Context(), hintName, []byte(text)))
			fault, err := checkpoint.HintFault(t.Context(), l.store, withV2)
			l.must(err)
			l.must(checkpoint.MendHint(t.Context(), l.store, withV2))
			if slices.Contains(tt.right, field) {
				if now, _ := l.get(hintName); fault != "" || string(now) != text {
					t.Errorf("%s: %s has the fault %q, and becomes %s", tt.name, text, fault, now)
				}
				continue
			}
			if diff := cmp.Diff(l.want, *l.hint()); fault == "" || diff != "" {
				t.Errorf("%s: %s has the fault %q; -want +mended:\n%s", tt.name, text, fault, diff)
			}
			if fault, err := checkpoint.HintFault(t.Context(), l.store, withV2); fault != "" || err != nil {
				t.Errorf("%s: the mended hint has the fault %q: %v", tt.name, fault, err)
			}
		}
	}
}

// failingParquet returns a store in which each request for a Parquet file fails.
func failingParquet(store logstore.Store, err error) logstore.Store {
	return storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
		if strings.HasSuffix(c.Name, ".parquet") {
			return storetest.Fail(err)
		}
		return nil
	})
}

func TestOnlyTablesWithV2OpenACheckpointToJudgeItsHint(t *testing.T) {
	l := renamed(t, checkpoint.Name{Version: 3})
	unreadable := failingParquet(l.store, logstore.ErrDenied)
	for _, p := range []*action.Protocol{nil, {}, withV2} {
		fault, err := checkpoint.HintFault(t.Context(), unreadable, p)
		if fault != "" || errors.Is(err, logstore.ErrDenied) != (p == withV2) {
			t.Errorf("protocol %v: the fault is %q: %v", p, fault, err)
		}
	}
}

func TestDamagedCheckpointIsNoFaultOfItsHint(t *testing.T) {
	l := renamed(t, checkpoint.Name{Version: 3})
	l.replaceTop(checkpoint.Name{Version: 3}, []byte("cut off"))
	if fault, err := checkpoint.HintFault(t.Context(), l.store, withV2); fault != "" || err != nil {
		t.Errorf("the fault is %q: %v", fault, err)
	}
}

func TestCheckpointThatIsCleanedUpAfterTheListingIsNoError(t *testing.T) {
	l := renamed(t, checkpoint.Name{Version: 3})
	cleaned := failingParquet(l.store, logstore.ErrNotFound)
	l.must(checkpoint.MendHint(t.Context(), cleaned, withV2))
}
