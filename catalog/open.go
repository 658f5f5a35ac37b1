package catalog

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"

	"github.com/deltaskip/deltaskip/internal/store/localpath"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Folder is the store of a table that is open.
type Folder interface {
	logstore.Store
	io.Closer
}

// Options configure an open table. The zero value works for tables in a local folder.
type Options struct {
	// Storage opens the folder of the table. The store asks credentials for access whenever it needs it. Module cloud
	// has a function for object stores. nil opens file:// locations.
	Storage func(ctx context.Context, location string, credentials *Credentials) (Folder, error)
	// ReadOnly asks for credentials that only allow reading. Nothing is committed or published then.
	ReadOnly bool
	// OnError is called with errors of publishing commits, which goes on in the background; nil ignores them. A commit
	// that was acknowledged is safe regardless.
	// It also gets the errors of sending metrics. Calls are never concurrent.
	OnError func(error)
	// SkipMetrics doesn't tell the catalog how many files, bytes and rows each commit has changed. That saves a request
	// in the background, but the catalog plans maintenance by these numbers.
	SkipMetrics bool
}

// Open opens a table by its name. The result is a [*Store] if the catalog arbitrates the table's commits. Otherwise the
// table is an ordinary one, and the result is the store of its folder. The error matches [ErrNotFound] if there is no
// such table. Close the store in the end.
func (c *Client) Open(ctx context.Context, name Name, o Options) (Folder, error) {
	if err := c.negotiate(ctx, name.Catalog); err != nil {
		return nil, err
	}
	t, err := c.load(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("catalog: opening %s: %w", name, err)
	}
	if o.Storage == nil {
		o.Storage = openLocal
	}
	operation := readWrite
	if o.ReadOnly {
		operation = readOnly
	}
	storage, err := o.Storage(ctx, t.Metadata.Location, newCredentials(c, name.path(), t.Metadata.Location, operation))
	if err != nil {
		return nil, fmt.Errorf("catalog: opening the directory of %s: %w", name, err)
	}
	if !t.managed() {
		return storage, nil
	}
	return newStore(ctx, c, name, storage, t, o), nil
}

// localPath returns the path of a file:// location.
func localPath(location string) (string, error) {
	u, err := url.Parse(location)
	if err != nil {
		return "", err
	}
	if u.Scheme != "file" || u.Host != "" && u.Host != "localhost" || !strings.HasPrefix(u.Path, "/") {
		return "", fmt.Errorf("%s: %w", location, ErrNoStorage)
	}
	return localpath.Of(location)
}

// createLocal creates a local folder and opens it. Some servers only name the folder of a new table.
func createLocal(ctx context.Context, location string, c *Credentials) (Folder, error) {
	dir, err := localPath(location)
	if err == nil {
		err = os.MkdirAll(dir, 0o777)
	}
	if err != nil {
		return nil, err
	}
	return openLocal(ctx, location, c)
}

// openLocal opens a local folder.
func openLocal(_ context.Context, location string, _ *Credentials) (Folder, error) {
	dir, err := localPath(location)
	if err != nil {
		return nil, err
	}
	local, err := logstore.OpenLocal(dir)
	if err != nil {
		return nil, err
	}
	return local, nil
}
