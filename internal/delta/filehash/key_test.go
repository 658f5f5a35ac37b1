package filehash

import "testing"

func TestKeysTellFilesApartAsReplayDoes(t *testing.T) {
	files := []struct {
		path, vector string
		identity     int
	}{
		{"a/b", "", 1}, {"./a//b", "", 1},
		{"a/b", "u1", 2}, {"./a//b", "u1", 2},
		{"a/b", "u2", 3}, {"a/bu", "1", 4}, {"a/bu1", "", 5}, {"a/b\x00u1", "", 6}, {"a/%62", "", 7},
	}
	for _, a := range files {
		for _, b := range files {
			same := KeyOf([]byte(a.path), []byte(a.vector)) == KeyOf([]byte(b.path), []byte(b.vector))
			if same != (a.identity == b.identity) {
				t.Errorf("%#v and %#v: same is %t", a, b, same)
			}
		}
	}
}
