package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// A member is a transaction to be committed, alone or with others.
type member struct {
	checkState
	committed Committed // valid if err is nil
	spent     memberCosts
	ticket    *ticket // of a caller that may leave early; nil if the caller runs the group
	// readIsOld is set if the read version was already old when the member came. Reading its winners may fail for that
	// reason, which must not fail other members.
	readIsOld bool
	// readVersionGone is the error for a transaction that was tried before, if the log has the commits after its read
	// version but no longer that version. The committer searches these commits for the transaction, but never writes
	// it.
	readVersionGone error
	// written is a time at which none of the transaction's files had been written.
	written time.Time
	// existed is the last moment at which the transaction's files were safe: only a later vacuum can have deleted one.
	// confirmed says that the committer has looked for the files then.
	existed   hazards.Moment
	confirmed bool
	searched  instant // when that search ended
	// beganFirst is set if the transaction began before its files were written. Every commit that can harm them is then
	// one of its winners.
	beganFirst bool
	// confirmation is the number of the first confirmation of the table that counts for the member.
	confirmation int64

	basis    ledger.Basis      // of the winners that the member is checked against
	compared ledger.Checkpoint // the last one with which its paths were compared
}

// calls returns how many calls of the program the member stands for.
func (m *member) calls() int { return max(m.candidate.txn.Members, 1) }

// prepare prepares a transaction for its first attempt.
func (c *Committer) prepare(ctx context.Context, txn *Transaction) (*member, error) {
	txn, err := c.atReadVersion(ctx, txn)
	var cleanedUp error
	if errors.Is(err, ErrCleanedUp) && txn.ReadVersion < txn.head.Version && txn.CommitInfo != nil &&
		txn.CommitInfo.TxnID() != "" {
		cleanedUp, err = err, nil
	}
	if err != nil {
		return nil, err
	}
	before := c.ledger.Basis()
	t, err := c.checker.admit(ctx, txn, c)
	if err != nil {
		return nil, c.confirmRefusal(ctx, txn, before, err)
	}
	t.listDrafts()
	if t.blind && t.read.adds.len() > 0 { // programs validate an empty transaction before any kind of work
		c.hasAppended.Store(true)
	}
	if txn.readsPastAppends() {
		c.hasReadWeakly.Store(true)
	}
	if txn.head != nil {
		c.hazards.Skip(txn.head.Version, txn.head.Metadata, txn.head.Timestamp())
	}
	written := writtenAt(t)
	basis := c.ledger.Basis()
	c.tail.dropOutdated() // so that the tail is no older than the basis
	return &member{
		candidate: t, readIsOld: c.readIsOld(t), readVersionGone: cleanedUp,
		written: written.At, existed: written, beganFirst: beganFirst(t), basis: basis,
	}, nil
}

func (c *Committer) logOf(*Transaction) *deltalog.Log { return c.log }

// spell reads from the log how it spells the transaction's files.
func (c *Committer) spell(ctx context.Context, txn *Transaction) (*Transaction, error) {
	return c.checker.respell(ctx, txn, rejectAbsent)
}

// addsAt reads the adds of some files of the read version from the log.
func (c *Committer) addsAt(
	ctx context.Context, txn *Transaction, wanted map[dataFile]bool, _ error,
) (map[dataFile]*action.Add, error) {
	live, err := c.filesAt(ctx, txn.ReadVersion, func(file dataFile) bool { return wanted[file] })
	if err != nil {
		return nil, fmt.Errorf("not committed: looking up the files of version %d: %w",
			txn.ReadVersion, err)
	}
	return live, nil
}

// confirmRearrangement reads from the log how many rows the transaction's files had, and compares the numbers.
func (c *Committer) confirmRearrangement(ctx context.Context, txn *Transaction, r *rearrangement) error {
	touched := func(file dataFile) bool { return r.adds[file] != nil || r.removes[file] != nil }
	live, err := c.filesAt(ctx, txn.ReadVersion, touched)
	if err != nil {
		return fmt.Errorf("not committed: looking up the files of version %d, as dataChange is false: %w",
			txn.ReadVersion, err)
	}
	return r.compareRows(live)
}

// filesAt returns the wanted files of a version.
func (c *Committer) filesAt(
	ctx context.Context, version int64, wanted func(dataFile) bool,
) (map[dataFile]*action.Add, error) {
	began := time.Now()
	s, err := c.checker.snapshotAt(ctx, version)
	if err != nil {
		return nil, err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	defer c.checker.reportScan(ctx, version, reasonAdds, began)
	isWanted := func(path string) bool { return wanted(dataFileOf(path)) }
	adds, err := fileindex.ScanNamed(ctx, s, c.checker.colstats(), isWanted)
	if err != nil {
		return nil, err
	}
	live := make(map[dataFile]*action.Add, len(adds))
	for _, add := range adds {
		live[dataFileOf(add.Path)] = add
	}
	return live, nil
}

// markAt reads the high-water mark of row ids from the log, if the caller filled in the transaction and left the mark
// out. New files would otherwise get the ids of existing rows.
func (c *Committer) markAt(ctx context.Context, txn *Transaction) (*int64, error) {
	if txn.RowIDHighWaterMark != nil || txn.hasFilledMark() {
		return txn.RowIDHighWaterMark, nil
	}
	state, err := c.stateAt(ctx, txn.tableID(), txn.ReadVersion)
	if err != nil {
		return nil, fmt.Errorf("not committed: looking up the row ids of version %d: %w",
			txn.ReadVersion, err)
	}
	var read Transaction
	err = read.readHead(state)
	return read.RowIDHighWaterMark, err
}

// describe refuses what the committer's store can't take, and adds to commitInfo what every commit contains.
func (c *Committer) describe(t *candidate) error {
	if err := c.checkCatalog(t); err != nil {
		return err
	}
	if err := c.checker.checkAlterable(t); err != nil {
		return err
	}
	if err := c.checkSharing(t); err != nil {
		return err
	}
	t.now = c.o.Clock.Now().UnixMilli()
	info := t.info
	if info.Timestamp() == nil {
		info.SetInt("timestamp", t.now)
	}
	if info.Operation() == "" {
		info.SetString("operation", "WRITE")
	}
	if info.Get("operationParameters") == nil {
		info.Set("operationParameters", []byte("{}"))
	}
	if t.txn.ReadVersion >= 0 && info.ReadVersion() == nil {
		info.SetInt("readVersion", t.txn.ReadVersion)
	}
	info.SetString("isolationLevel", t.isolation.Level.String())
	info.SetBool("isBlindAppend", t.blind)
	if info.EngineInfo() == "" {
		info.SetString("engineInfo", c.o.Engine)
	}
	if t.removesFiles() {
		strays.MarkOwn(info)
	}
	if info.TxnID() == "" {
		info.SetString("txnId", c.o.NewID())
		t.newID = true
	}
	return nil
}

// timestampAt reads the in-commit timestamp from the log, if the transaction lacks it.
func (c *Committer) timestampAt(ctx context.Context, txn *Transaction) (*int64, error) {
	if txn.ReadTimestamp != nil || !txn.Metadata.Enabled(propInCommitTimestamps) {
		return txn.ReadTimestamp, nil
	}
	commit, err := c.log.Commit(ctx, txn.ReadVersion)
	switch {
	case errors.Is(err, logstore.ErrNotFound): // cleaned up, so its timestamp is long past
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("reading the in-commit timestamp of version %d: %w", txn.ReadVersion, err)
	}
	return new(commit.Timestamp()), nil
}

// longAgo is the age of a version from which the commits after it have probably been cleaned up.
const longAgo = time.Hour

// readIsOld reports whether a transaction read a version that is older than longAgo.
func (c *Committer) readIsOld(t *candidate) bool {
	return t.prevTimestamp < c.o.Clock.Now().Add(-longAgo).UnixMilli()
}

// checkCatalog rejects what must not be written without the table's catalog, and what the catalog has reserved for
// itself. In a catalog-managed table, a file in the log is not a commit. So the store has to be a [storekind.Arbiter].
func (c *Committer) checkCatalog(t *candidate) error {
	for _, m := range []*action.Metadata{t.txn.Metadata, t.metadata} {
		if m != nil && m.Configuration["delta.coordinatedCommits.commitCoordinator-preview"] != "" {
			return fmt.Errorf("coordinated commits: commit through the table's coordinator: %w",
				deltalog.ErrCatalogManaged)
		}
	}
	was, is := feature.Catalog(t.txn.Protocol), feature.Catalog(t.protocol)
	feature := cmp.Or(is, was)
	switch {
	case feature == "":
		return nil
	case c.arbiter == nil:
		return fmt.Errorf(
			"table feature %s: commit through the table's catalog: open the table by its name there, such "+
				"as uc://main.sales.orders: %w",
			feature, deltalog.ErrCatalogManaged)
	case was != is && t.txn.ReadVersion >= 0 && first[*action.Protocol](t.actions) != nil:
		return fmt.Errorf("table feature %s: only the catalog may add or drop it: %w",
			feature, deltalog.ErrCatalogManaged)
	case (t.compacted != nil || t.rearranges()) && !storekind.AllowsCompaction(c.arbiter):
		return fmt.Errorf("table feature %s: only the catalog may compact files, or rearrange their rows: %w",
			feature, deltalog.ErrCatalogManaged)
	}
	return nil
}
