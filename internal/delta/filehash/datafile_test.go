package filehash

import "testing"

func TestDataFileIgnoresVectorsAndSpellings(t *testing.T) {
	files := [][]string{
		{"p=a b/f", "p=a%20b/f", "./p=a%20b//f", "%70=a b/f"},
		{"p=a%2520b/f"},
		{"t=1:2/f", "t=1%3A2/f", "t=1%3a2/f"},
		{"/t/f", "file:/t/f", "file:///t/f"},
		{"t/f", "t/x/../f"},
	}
	seen := map[uint64]bool{}
	for _, spellings := range files {
		want := DataFile([]byte(spellings[0]))
		if seen[want] {
			t.Errorf("%s has the hash of another file", spellings[0])
		}
		seen[want] = true
		for _, spelling := range spellings {
			for _, vector := range [][]byte{nil, []byte("u1@2")} {
				path := []byte(spelling)
				if DataFile(path) != want || DataFileBy(KeyOf(path, vector), path, vector) != want {
					t.Errorf("%s with the vector %q is another file than %s", path, vector, spellings[0])
				}
			}
		}
	}
}
