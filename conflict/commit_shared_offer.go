package conflict

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/value/govalue"
	"github.com/deltaskip/deltaskip/predicate"
)

// offersDir is inside the log's folder, so that the right to offer is the right to commit. Other engines ignore
// subfolders there, and VACUUM leaves them alone.
const offersDir = deltalog.Dir + "/_deltaskip/offers"

// The format and its limits. The file of an offer never changes. It has an [offerSeal] on its first line, and then one
// [offeredTxn] or more. A collector refuses an offer that is damaged or too large, or has another format or an unknown
// field.
const (
	offerFormat = 1
	// offerWindow is in how many versions an offer may be accepted. It is a part of the format: after them, the writer
	// commits its transaction in another way.
	offerWindow   = 1024
	maxOfferBytes = 4 << 20
	// offerLifetime is the age from which an offer is deleted unread. Its writer has died or given up, and VACUUM may
	// delete its data files at some time.
	offerLifetime = 10 * time.Minute
)

// An offerName identifies an offer. A transaction that is offered again gets a new one.
type offerName struct {
	from int64  // the first version that the transaction has not been checked against
	id   string // a random UUID
}

// last returns the last version that may accept the offer.
func (n offerName) last() int64 { return n.from + offerWindow - 1 }

// String returns the base name of the file. It doesn't begin with a digit, so no reader takes it for a file of the log.
func (n offerName) String() string { return fmt.Sprintf("offer-%020d-%s", n.from, n.id) }

func (n offerName) path() string { return offersDir + "/" + n.String() }

// parseOfferName parses a base name.
func parseOfferName(base string) (n offerName, ok bool) {
	digits, id, _ := strings.Cut(strings.TrimPrefix(base, "offer-"), "-")
	from, err := strconv.ParseInt(digits, 10, 62) // so that adding the window doesn't overflow
	parsed, notUUID := uuid.Parse(id)
	n = offerName{from, parsed.String()}
	return n, err == nil && notUUID == nil && from > 0 && n.String() == base
}

// turnRequestPrefix begins the names of the files by which the first release asked for a turn. They are deleted.
const turnRequestPrefix = "turn-"

// An offeredTxn has an offerHeader on its first line, and then the lines of a commit.
type offeredTxn struct {
	offerHeader
	info    *action.CommitInfo
	actions []action.Action
}

// An offerSeal is the same in all formats.
type offerSeal struct {
	Format int `json:"deltaskipOffer"`
	// CRC32 covers all other lines: a file that was cut after a line must not pass for a smaller offer.
	CRC32 uint32 `json:"crc32"`
}

// An offerHeader says what a transaction read, and how to check it.
type offerHeader struct {
	TableID    string   `json:"tableId"`
	Definition string   `json:"definition"` // see definitionHash
	TxnIDs     []string `json:"txnIds"`     // its own, and then those of its members if it is a group of appends

	ReadVersion   int64  `json:"readVersion"`
	ReadTxnID     string `json:"readTxnId,omitempty"` // of the commit of ReadVersion, if known
	ReadTimestamp *int64 `json:"readTimestamp,omitempty"`
	RowIDMark     *int64 `json:"rowIdHighWaterMark,omitempty"`

	Reads          []string      `json:"reads,omitempty"`
	ReadFiles      []offeredFile `json:"readFiles,omitempty"`
	ReadWholeTable bool          `json:"readWholeTable,omitempty"`
	ReadAppIDs     []string      `json:"readAppIds,omitempty"`
	ReadDomains    []string      `json:"readDomains,omitempty"`
	MarksRowsRead  bool          `json:"marksRowsRead,omitempty"`

	// SameKindOnly changes nothing for this collector, which never mixes kinds: see [memberKind]. Collectors that would
	// mix them don't know the field, so they reject the offer, and its writer commits the transaction itself.
	SameKindOnly bool `json:"sameKindOnly,omitempty"`

	// Bytes is the size of the commit's lines if the offer has several transactions. Otherwise they reach to the end
	// of the file. Collectors that know only single transactions reject the field, and the writer commits its group.
	Bytes int `json:"groupMemberBytes,omitempty"`

	Env   offeredEnv   `json:"env,omitzero"`
	Check offeredCheck `json:"check"`
}

type offeredFile struct {
	Path            string             `json:"path"`
	PartitionValues map[string]*string `json:"partitionValues"`
	DeletionVector  string             `json:"deletionVector,omitempty"`
}

// An offeredEnv is a [predicate.Env]. Time zones are UTC or unknown, because a name may mean other rules on another
// machine. An unknown zone can only cause a refusal, after which the writer checks the transaction itself.
type offeredEnv struct {
	UTC   bool      `json:"utc,omitempty"`
	Now   time.Time `json:"now,omitzero"`
	Since time.Time `json:"since,omitzero"`
	Alias string    `json:"alias,omitempty"`
}

func (e offeredEnv) env() predicate.Env {
	env := predicate.Env{Now: e.Now, Since: e.Since, Alias: e.Alias}
	if e.UTC {
		env.Zone = time.UTC
	}
	return env
}

// An offeredCheck has the writer's [Options]. The collector's own options never lift a conflict of another writer.
type offeredCheck struct {
	Isolation     string `json:"isolation"`
	Mode          string `json:"mode"`
	RemovedRows   bool   `json:"removedRows,omitempty"`
	RowLevel      bool   `json:"rowLevel,omitempty"`
	Rearranged    bool   `json:"rearranged,omitempty"`
	Compaction    bool   `json:"compaction,omitempty"`
	PartitionsUTC bool   `json:"partitionsUtc,omitempty"`
}

// apply returns the collector's options with the writer's in their place.
func (k offeredCheck) apply(o Options) (_ Options, err error) {
	o.RemovedRows = k.RemovedRows
	o.RowLevel = k.RowLevel
	o.Rearranged = k.Rearranged
	o.Compaction = k.Compaction
	o.PartitionZone = nil
	if k.PartitionsUTC {
		o.PartitionZone = time.UTC
	}
	if o.Mode, err = ParseMode(k.Mode); err == nil && o.RemovedRows && o.Mode != Exact {
		err = fmt.Errorf("removedRows needs mode %s", Exact)
	}
	return o, err
}

// definitionHash returns a hash of everything in a table's protocol and metadata that writers depend on. It is the
// same whether they were read from a commit, a checkpoint or a checksum file.
func definitionHash(p *action.Protocol, m *action.Metadata) string {
	h := sha256.New()
	list := func(texts ...string) {
		fmt.Fprintf(h, "%d\n", len(texts))
		for _, text := range texts {
			fmt.Fprintf(h, "%d %s\n", len(text), text)
		}
	}
	list(fmt.Sprint(p.MinReaderVersion), fmt.Sprint(p.MinWriterVersion), m.SchemaString)
	list(slices.Sorted(slices.Values(p.ReaderFeatures))...)
	list(slices.Sorted(slices.Values(p.WriterFeatures))...)
	list(m.PartitionColumns...)
	for _, key := range slices.Sorted(maps.Keys(m.Configuration)) {
		list(key, m.Configuration[key])
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:16])
}

// offerOf describes a transaction for other processes. A blind append is offered as rebased so far, since it read
// nothing. Any other transaction is offered as the caller gave it, and the collector does all the rebasing.
func (c *Committer) offerOf(t *candidate) (*offeredTxn, error) {
	txn, o := t.txn, c.checker.checks(t.txn).o
	f := &offeredTxn{info: t.info, actions: txn.Actions, offerHeader: offerHeader{
		TableID: txn.tableID(), Definition: definitionHash(t.protocol, t.metadata), TxnIDs: t.ids,
		ReadVersion: t.offeredFrom() - 1, ReadTimestamp: txn.ReadTimestamp, RowIDMark: txn.RowIDHighWaterMark,
		ReadWholeTable: txn.ReadWholeTable, ReadAppIDs: t.appIDs, ReadDomains: txn.ReadDomains,
		MarksRowsRead: txn.MarksRowsRead, SameKindOnly: t.kind().needsSameKind(),
		Env: offeredEnv{
			UTC: txn.Env.Zone == time.UTC, Now: txn.Env.Now.UTC(), Since: txn.Env.Since.UTC(), Alias: txn.Env.Alias,
		},
		Check: offeredCheck{
			Isolation: t.isolation.Level.String(), Mode: o.Mode.String(), PartitionsUTC: o.PartitionZone == time.UTC,
			RemovedRows: o.RemovedRows, RowLevel: o.RowLevel, Rearranged: o.Rearranged, Compaction: o.Compaction,
		},
	}}
	if t.blind {
		f.actions = t.actions
		f.ReadTimestamp = nil
		f.RowIDMark = &t.mark
	}
	if read := c.tail.at(f.TableID, f.ReadVersion); read != nil {
		f.ReadTxnID = read.TxnID
	}
	for _, file := range txn.ReadFiles {
		f.ReadFiles = append(f.ReadFiles, offeredFile(file))
	}
	for _, read := range txn.Reads {
		sql, err := c.sqlOf(read, txn)
		if err != nil {
			return nil, err
		}
		f.Reads = append(f.Reads, sql)
	}
	return f, nil
}

// offeredFrom returns the first version that a collector has to check the transaction against.
func (t *candidate) offeredFrom() int64 {
	if t.blind {
		return t.next
	}
	return t.txn.ReadVersion + 1
}

// sqlOf returns a read as text. The text of an expression is meant for people, and may say less than the expression, or
// something else. So it is used only if binding it gives the very same expression. The text for a large batch of values
// may cover more rows. That can only cause a refusal, after which the writer checks the transaction itself.
func (c *Committer) sqlOf(read Read, txn *Transaction) (string, error) {
	table, err := parsedTable(txn.Metadata)
	if err != nil {
		return "", err
	}
	env := txn.env()
	parsed := read.parse(table, env)
	if read.Expr == nil && read.err == nil && !parsed.isWidened() { // older collectors cover only one meaning
		return read.SQL, nil
	}
	parsed.expr = predicate.Covering(parsed.expr, table, env)
	want := parsed.bind(table, env)
	if want.Err != nil {
		return "", want.Err
	}
	for _, e := range []predicate.Expr{want.Whole.Root, parsed.expr} {
		again := Read{SQL: e.String()}
		got := again.parse(table, env).bind(table, env)
		if got.Err == nil && sameExpr(got.Whole.Root, want.Whole.Root) {
			return again.SQL, nil
		}
	}
	return "", errors.New("a read predicate cannot be written as SQL")
}

// sameExpr reports whether two bound expressions certainly mean the same. It ignores how constants were spelled in the
// expressions that keys and ranges consist of.
func sameExpr(a, b predicate.Expr) bool {
	if reflect.TypeOf(a) != reflect.TypeOf(b) {
		return false
	}
	switch a := a.(type) {
	case *predicate.Literal:
		return reflect.DeepEqual(a.Value, b.(*predicate.Literal).Value)
	case *predicate.Compare:
		b := b.(*predicate.Compare)
		return a.Op == b.Op && sameExpr(a.L, b.L) && sameExpr(a.R, b.R)
	case *predicate.In:
		b := b.(*predicate.In)
		return sameExpr(a.X, b.X) && slices.EqualFunc(a.List, b.List, sameExpr)
	case *predicate.Batch: // text only binds to a batch that is a list, whose text has all values
		return a.String() == b.String()
	case *predicate.And:
		return slices.EqualFunc(a.Args, b.(*predicate.And).Args, sameExpr)
	case *predicate.Or:
		return slices.EqualFunc(a.Args, b.(*predicate.Or).Args, sameExpr)
	case *predicate.Not:
		return sameExpr(a.X, b.(*predicate.Not).X)
	}
	return reflect.DeepEqual(a, b)
}

// encode returns the transaction's part of an offer. inGroup says that the offer may have others.
func (f *offeredTxn) encode(inGroup bool) ([]byte, error) {
	commit := encode(&candidate{info: f.info, actions: f.actions})
	header := f.offerHeader
	if inGroup {
		header.Bytes = len(commit)
	}
	line, err := govalue.JSON(header) // if bytes were replaced, the collector would check something else
	if err != nil {
		return nil, fmt.Errorf("describing what the transaction read: %w", err)
	}
	return slices.Concat(line, []byte{'\n'}, commit), nil
}

// maxOfferBody is how many bytes of transactions an offer has room for, beside the longest seal.
const maxOfferBody = maxOfferBytes - len(`{"deltaskipOffer":1,"crc32":4294967295}`+"\n")

// sealOffer returns the file for some encoded transactions.
func sealOffer(body []byte) []byte {
	seal, _ := json.Marshal(offerSeal{offerFormat, crc32.ChecksumIEEE(body)}) // numbers always marshal
	return slices.Concat(seal, []byte{'\n'}, body)
}

func offerTooLarge(size int64) error {
	return fmt.Errorf("the offer has %d bytes, and the limit is %d", size, maxOfferBytes)
}

// decodeOffer parses the file of an offer. It rejects unknown fields, because they may restrict when the
// transaction can commit.
func decodeOffer(data []byte) (all []*offeredTxn, err error) {
	defer host.Recover(&err)
	line, body, _ := bytes.Cut(data, []byte{'\n'})
	var seal offerSeal
	switch err := json.Unmarshal(line, &seal); {
	case err != nil || seal.Format == 0:
		return nil, errors.New("the file is not an offer")
	case seal.Format != offerFormat:
		return nil, fmt.Errorf("the offer has format %d, and this collector reads format %d", seal.Format, offerFormat)
	case seal.CRC32 != crc32.ChecksumIEEE(body):
		return nil, errors.New("the offer is damaged: its checksum is wrong")
	}
	for len(all) == 0 || len(body) > 0 {
		f, rest, err := decodeOfferedTxn(body)
		if err != nil {
			return nil, err
		}
		all, body = append(all, f), rest
	}
	return all, nil
}

// decodeOfferedTxn parses the first transaction in the body of an offer.
func decodeOfferedTxn(body []byte) (f *offeredTxn, rest []byte, err error) {
	line, commit, _ := bytes.Cut(body, []byte{'\n'})
	f = &offeredTxn{}
	header := json.NewDecoder(bytes.NewReader(line))
	header.DisallowUnknownFields()
	if err := header.Decode(&f.offerHeader); err != nil {
		return nil, nil, fmt.Errorf("the header of the offer: %w", err)
	}
	if f.Bytes < 0 || f.Bytes > len(commit) {
		return nil, nil, fmt.Errorf("the header of the offer announces %d bytes, and %d follow", f.Bytes, len(commit))
	}
	if f.Bytes > 0 {
		commit, rest = commit[:f.Bytes], commit[f.Bytes:]
	}
	for a, err := range action.All(bytes.NewReader(commit), maxOfferBytes) {
		if err != nil {
			return nil, nil, fmt.Errorf("the actions of the offer: %w", err)
		}
		if info, ok := a.(*action.CommitInfo); ok && f.info == nil {
			f.info = info
		} else {
			f.actions = append(f.actions, a)
		}
	}
	if f.info == nil || len(f.TxnIDs) == 0 || slices.Contains(f.TxnIDs, "") || f.info.TxnID() != f.TxnIDs[0] {
		return nil, nil, errors.New("the offer lacks the id of its transaction")
	}
	return f, rest, nil
}

// transaction returns the offered transaction, for a table whose definition is still the one that it read.
func (f *offeredTxn) transaction(table *deltalog.Head) (*Transaction, error) {
	level, err := ParseLevel(f.Check.Isolation)
	if err != nil {
		return nil, err
	}
	txn := &Transaction{
		ReadVersion: f.ReadVersion, ReadTimestamp: f.ReadTimestamp, RowIDHighWaterMark: f.RowIDMark,
		Protocol: table.Protocol, Metadata: table.Metadata,
		ReadWholeTable: f.ReadWholeTable, ReadAppIDs: f.ReadAppIDs, ReadDomains: f.ReadDomains,
		MarksRowsRead: f.MarksRowsRead, Isolation: &Isolation{Level: level}, Env: f.Env.env(),
		Actions: f.actions, CommitInfo: f.info,
	}
	for _, sql := range f.Reads {
		txn.Reads = append(txn.Reads, Read{SQL: sql})
	}
	txn.ReadFiles = make([]ReadFile, 0, len(f.ReadFiles)) // never nil: offers list all of them
	for _, file := range f.ReadFiles {
		txn.ReadFiles = append(txn.ReadFiles, ReadFile(file))
	}
	txn.ConfirmPaths()
	return txn, nil
}
