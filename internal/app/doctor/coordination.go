package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/commit/notice"
	"github.com/deltaskip/deltaskip/logstore"
)

// ownDir has the files by which writers coordinate.
const ownDir = deltalog.Dir + "/_deltaskip"

// coordination tries each of these folders, because each belongs to the user who first needed it.
func (e *exam) coordination(ctx context.Context) (string, error) {
	for _, folder := range []struct{ dir, users string }{
		{ownDir, "pauses, restores, vacuums and busy writers"},
		{claims.Dir, "pauses and busy writers"},
		{notice.Dir, "vacuums, restores and slow commits"},
		{ownDir + "/offers", "shared versions"},
	} {
		if e.lacksDir(ctx, folder.dir) {
			continue
		}
		if err := e.tryFolder(ctx, folder.dir); err != nil {
			return "", fmt.Errorf("%s need %s: %s: %w", folder.users, folder.dir, claims.Remedy, err)
		}
	}
	return "writers can use " + ownDir, nil
}

// lacksDir reports whether a local folder is missing. The test of its parent then shows that writers can make it. If
// doctor made it, a run by root would lock them out.
func (e *exam) lacksDir(ctx context.Context, dir string) bool {
	if !logstore.IsLocal(e.store) {
		return false
	}
	_, _, err := e.store.Get(ctx, dir, 1)
	return errors.Is(err, logstore.ErrNotFound)
}

// tryFolder creates, replaces, reads and lists a file that writers ignore. The last check deletes it.
func (e *exam) tryFolder(ctx context.Context, dir string) error {
	name := e.newFile(dir, "writers")
	if err := e.store.PutIfAbsent(ctx, name, []byte("first")); err != nil {
		if !errors.Is(err, logstore.ErrOutcomeUnknown) {
			e.files = slices.DeleteFunc(e.files, func(file string) bool { return file == name })
		}
		return fmt.Errorf("creating a file: %w", err)
	}
	if err := e.store.Put(ctx, name, []byte("second")); err != nil {
		return fmt.Errorf("replacing a file: %w", err)
	}
	if _, _, err := e.store.Get(ctx, name, 1<<10); err != nil {
		return fmt.Errorf("reading a file: %w", err)
	}
	for entry, err := range e.store.List(ctx, dir, "") {
		if err != nil {
			return fmt.Errorf("listing: %w", err)
		}
		if entry.Name >= name {
			break
		}
	}
	return nil
}
