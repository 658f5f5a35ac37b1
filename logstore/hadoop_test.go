package logstore_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/deltaskip/deltaskip/logstore"
)

func TestWritesDropHadoopsChecksum(t *testing.T) {
	const name = "_delta_log/file"
	upload := func(s *logstore.Local, commit func(logstore.AbsentUpload) error) error {
		u, err := s.Create(t.Context(), name)
		if err != nil {
			return err
		}
		defer u.Discard()
		return commit(u.(logstore.AbsentUpload))
	}
	for route, write := range map[string]func(*logstore.Local) error{
		"Put":            func(s *logstore.Local) error { return s.Put(t.Context(), name, nil) },
		"PutIfAbsent":    func(s *logstore.Local) error { return s.PutIfAbsent(t.Context(), name, nil) },
		"Commit":         func(s *logstore.Local) error { return upload(s, logstore.AbsentUpload.Commit) },
		"CommitIfAbsent": func(s *logstore.Local) error { return upload(s, logstore.AbsentUpload.CommitIfAbsent) },
	} {
		for _, files := range [][]string{{".file.crc"}, {".file.crc", "file"}} {
			dir := t.TempDir()
			store, err := logstore.OpenLocal(dir)
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			err = os.Mkdir(filepath.Join(dir, "_delta_log"), 0o777)
			for _, file := range files {
				err = errors.Join(err, os.WriteFile(filepath.Join(dir, "_delta_log", file), []byte("old"), 0o666))
			}
			if err != nil {
				t.Fatal(err)
			}
			err = write(store)
			refused := errors.Is(err, logstore.ErrExists)
			if err != nil && !refused {
				t.Fatal(err)
			}
			if _, err := os.Stat(filepath.Join(dir, "_delta_log", ".file.crc")); (err == nil) != refused {
				t.Errorf("%s beside %v: refused %t, but the hidden file: %v", route, files, refused, err)
			}
		}
	}
}
