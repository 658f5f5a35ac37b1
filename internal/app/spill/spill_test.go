package spill

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/heap"
)

type pair struct{ key, value string }

func setTempDir(t *testing.T, dir string) {
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir)
}

// randomPairs returns keys that are empty, repeat, and are prefixes of others. Some records exceed a run's buffer.
func randomPairs(random *rand.Rand) (pairs []pair) {
	prefix := strings.Repeat("p", random.IntN(3)*10)
	letters := 1 + random.IntN(4)
	for i := range random.IntN(600) {
		key := prefix
		for range random.IntN(6) {
			key += string([]byte{"\x00a\x80\xff"[random.IntN(letters)]})
		}
		value := []string{"", fmt.Sprint(i)}[min(random.IntN(10), 1)]
		if random.IntN(100) == 0 {
			value += strings.Repeat("v", 2*minBufferBytes)
		}
		pairs = append(pairs, pair{key, value})
	}
	return pairs
}

func add(t *testing.T, s *Sorter, pairs ...pair) {
	t.Helper()
	for _, p := range pairs {
		if err := s.Add([]byte(p.key), []byte(p.value)); err != nil {
			t.Fatal(err)
		}
	}
}

func collect(c *Cursor) (pairs []pair, _ error) {
	for ; c.Valid(); c.Next() {
		pairs = append(pairs, pair{string(c.Key()), string(c.Value())})
	}
	return pairs, c.Err()
}

// Invariants 1 and 3.
func TestSorterIsAStableSort(t *testing.T) {
	dir := t.TempDir()
	setTempDir(t, dir)
	for _, budget := range []int{1, 100, 5000, 0} {
		s := Sorter{Budget: budget}
		for seed := range uint64(30) {
			pairs := randomPairs(rand.New(rand.NewPCG(seed, 0)))
			add(t, &s, pairs...)
			if named, _ := os.ReadDir(dir); len(named) > 0 && runtime.GOOS != "windows" {
				t.Errorf("a killed process would leave %v", named)
			}
			got, err := collect(s.Sort())
			s.Close()
			slices.SortStableFunc(pairs, func(a, b pair) int { return strings.Compare(a.key, b.key) })
			if err != nil || !slices.Equal(got, pairs) {
				t.Fatalf("budget %d, seed %d: got %q, %v; want %q", budget, seed, got, err, pairs)
			}
		}
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("left %v", left)
	}
}

// Invariant 2.
func TestOnlyALongListNeedsTheTemporaryFolder(t *testing.T) {
	setTempDir(t, filepath.Join(t.TempDir(), "missing"))
	s := Sorter{Budget: 100}
	defer s.Close()
	add(t, &s, pair{"b", ""}, pair{"a", ""})
	if got, err := collect(s.Sort()); err != nil || len(got) != 2 {
		t.Errorf("got %q, %v", got, err)
	}
	s.Close()
	add(t, &s, pair{"b", ""})
	if err := s.Add([]byte("a"), make([]byte, s.Budget)); !strings.Contains(fmt.Sprint(err), "set TMPDIR") {
		t.Errorf("got %v", err)
	}
}

func TestAFailedWriteIsAnError(t *testing.T) {
	s := Sorter{Budget: 1}
	defer s.Close()
	add(t, &s, pair{"b", ""}, pair{"a", ""})
	if err := s.file.File.Close(); err != nil {
		t.Fatal(err)
	}
	if err := s.Add([]byte("c"), nil); !strings.Contains(fmt.Sprint(err), "enough space") {
		t.Errorf("got %v", err)
	}
}

func TestACutFileIsNoShorterList(t *testing.T) {
	const recordBytes = headerBytes + 2
	for size := range int64(4 * recordBytes) {
		s := Sorter{Budget: 2 * (recordBytes + indexBytes)}
		add(t, &s, pair{"a", "1"}, pair{"d", "2"}, pair{"b", "3"}, pair{"c", "4"}, pair{"e", "5"})
		if err := s.file.Truncate(size); err != nil {
			t.Fatal(err)
		}
		if got, err := collect(s.Sort()); err == nil {
			t.Errorf("%d bytes: got %q without an error", size, got)
		}
		s.Close()
	}
}

func TestMemoryStaysNearTheBudget(t *testing.T) {
	const budget = 1 << 20
	before := heap.Live()
	s := Sorter{Budget: budget}
	defer s.Close()
	for i := range 300_000 {
		add(t, &s, pair{fmt.Sprint(i * 7919 % 100_003), strings.Repeat("v", 50)})
	}
	c := s.Sort()
	if held := heap.Live() - before; held > 4*budget {
		t.Errorf("%d runs hold %d bytes", len(s.runs), held)
	}
	runtime.KeepAlive(c)
}
