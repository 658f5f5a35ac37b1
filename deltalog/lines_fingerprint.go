package deltalog

import (
	"fmt"
	"io"

	"github.com/cespare/xxhash/v2"

	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/logstore"
)

// fingerprint reads all of the commit. Its reader stays at the start.
func (o *openCommit) fingerprint() (ledger.Fingerprint, error) {
	f := ledger.OfEntry(o.entry)
	if o.file == nil {
		return f.WithText(xxhash.Sum64(o.text)), nil
	}
	hash := xxhash.New()
	if _, err := io.Copy(hash, logstore.NewReader(o.file)); err != nil {
		return f, fmt.Errorf("%s: %w", o.name, err)
	}
	return f.WithText(hash.Sum64()), nil
}

// checkSame returns an error unless this is the commit that a replay has read. A replay keeps only line numbers, which
// would select arbitrary lines from the commit of a recreated table.
func (o *openCommit) checkSame(replayed ledger.Fingerprint) error {
	if ledger.Compare(replayed, ledger.OfEntry(o.entry)) == ledger.Same {
		return nil
	}
	now, err := o.fingerprint()
	if err == nil && ledger.Compare(replayed, now) != ledger.Same {
		return fmt.Errorf("%s has changed, so take a new snapshot: %w", o.name, ErrReplaced)
	}
	return err
}
