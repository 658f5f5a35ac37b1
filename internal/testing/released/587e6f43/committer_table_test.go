package released

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/deltaskip/deltaskip/action"
)

// A table is a Delta table in a local folder. To stay short, it has no checkpoints and doesn't sync its files.
type table struct{ dir string }

const schema = `{"type":"struct","fields":[` +
	`{"name":"id","type":"long","nullable":true,"metadata":{}},` +
	`{"name":"visits","type":"long","nullable":true,"metadata":{}}]}`

// create writes version 0: a table without partitions that is clustered by id.
func (t table) create() error {
	if err := os.MkdirAll(filepath.Dir(t.commitPath(0)), 0o777); err != nil {
		return err
	}
	features := []string{"clustering", "domainMetadata"}
	var commit []byte
	for _, a := range []action.Action{
		&action.Protocol{MinReaderVersion: 1, MinWriterVersion: 7, WriterFeatures: features},
		&action.Metadata{ID: rand.Text(), Format: action.Format{Provider: "parquet"}, SchemaString: schema},
		&action.DomainMetadata{Domain: "delta.clustering", Configuration: `{"clusteringColumns":[["id"]]}`},
	} {
		commit = append(action.Append(commit, a), '\n')
	}
	return t.createCommit(0, commit)
}

func (t table) commitPath(version int64) string {
	return filepath.Join(t.dir, "_delta_log", fmt.Sprintf("%020d.json", version))
}

func (t table) readCommit(version int64) ([]byte, error) { return os.ReadFile(t.commitPath(version)) }

// createCommit writes a version, or fails with [fs.ErrExist]. A hard link makes the whole file appear at once.
func (t table) createCommit(version int64, commit []byte) error {
	temporary := filepath.Join(t.dir, "_"+rand.Text())
	defer os.Remove(temporary)
	if err := os.WriteFile(temporary, commit, 0o666); err != nil {
		return err
	}
	return os.Link(temporary, t.commitPath(version))
}

// A snapshot is the state of a table at one version.
type snapshot struct {
	version  int64
	protocol *action.Protocol
	metadata *action.Metadata
	files    map[string]*action.Add // by path
}

// snapshot replays the log up to its newest version.
func (t table) snapshot() (snapshot, error) {
	s := snapshot{version: -1, files: map[string]*action.Add{}}
	for ; ; s.version++ {
		commit, err := t.readCommit(s.version + 1)
		if errors.Is(err, fs.ErrNotExist) {
			return s, nil
		}
		if err != nil {
			return snapshot{}, err
		}
		for a, err := range action.All(bytes.NewReader(commit), 0) {
			if err != nil {
				return snapshot{}, err
			}
			s.apply(a)
		}
	}
}

func (s *snapshot) apply(a action.Action) {
	switch a := a.(type) {
	case *action.Protocol:
		s.protocol = a
	case *action.Metadata:
		s.metadata = a
	case *action.Add:
		s.files[a.Path] = a
	case *action.Remove:
		delete(s.files, a.Path)
	}
}
