// Package offerfile has the names and the format of offers: the files by which a writer hands transactions to the
// collector of a shared version. Package conflict writes, checks and decides them.
//
// The file of an offer never changes. It has a seal on its first line, and then one [Txn] or more. A collector refuses
// an offer that is damaged or too large, or has another format or an unknown field.
//
// Processes of different releases read each other's offers, so existing names and fields must keep their meaning.
package offerfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/value/govalue"
)

const (
	format = 1

	// Window is in how many versions an offer may be accepted. It is a part of the format: after them, the writer
	// commits its transaction in another way.
	Window = 1024
	// MaxBytes limits the size of the file.
	MaxBytes = 4 << 20
	// Lifetime is the age from which an offer is deleted unread. Its writer has died or given up, and VACUUM may
	// delete its data files at some time.
	Lifetime = 10 * time.Minute
)

// A Txn has a Header on its first line, and then the lines of a commit.
type Txn struct {
	Header
	Info    *action.CommitInfo
	Actions []action.Action
}

// A sealLine is the same in all formats.
type sealLine struct {
	Format int `json:"deltaskipOffer"`
	// CRC32 covers all other lines: a file that was cut after a line must not pass for a smaller offer.
	CRC32 uint32 `json:"crc32"`
}

// A Header says what a transaction read, and how to check it.
type Header struct {
	TableID    string   `json:"tableId"`
	Definition string   `json:"definition"` // see DefinitionHash
	TxnIDs     []string `json:"txnIds"`     // its own, and then those of its members if it is a group of appends

	ReadVersion   int64  `json:"readVersion"`
	ReadTxnID     string `json:"readTxnId,omitempty"` // of the commit of ReadVersion, if known
	ReadTimestamp *int64 `json:"readTimestamp,omitempty"`
	RowIDMark     *int64 `json:"rowIdHighWaterMark,omitempty"`

	Reads          []string   `json:"reads,omitempty"`
	ReadFiles      []ReadFile `json:"readFiles,omitempty"`
	ReadWholeTable bool       `json:"readWholeTable,omitempty"`
	ReadAppIDs     []string   `json:"readAppIds,omitempty"`
	ReadDomains    []string   `json:"readDomains,omitempty"`
	MarksRowsRead  bool       `json:"marksRowsRead,omitempty"`

	// SameKindOnly changes nothing for today's collector, which never mixes kinds of members. Collectors that would mix
	// them don't know the field, so they reject the offer, and its writer commits the transaction itself.
	SameKindOnly bool `json:"sameKindOnly,omitempty"`

	// Bytes is the size of the commit's lines if the offer has several transactions. Otherwise they reach to the end
	// of the file. Collectors that know only single transactions reject the field, and the writer commits its group.
	Bytes int `json:"groupMemberBytes,omitempty"`

	Env   Env   `json:"env,omitzero"`
	Check Check `json:"check"`
}

// A ReadFile is a data file that the transaction has read.
type ReadFile struct {
	Path            string             `json:"path"`
	PartitionValues map[string]*string `json:"partitionValues"`
	DeletionVector  string             `json:"deletionVector,omitempty"`
}

// An Env is a predicate.Env. Time zones are UTC or unknown, because a name may mean other rules on another
// machine. An unknown zone can only cause a refusal, after which the writer checks the transaction itself.
type Env struct {
	UTC   bool      `json:"utc,omitempty"`
	Now   time.Time `json:"now,omitzero"`
	Since time.Time `json:"since,omitzero"`
	Alias string    `json:"alias,omitempty"`
}

// A Check has the writer's conflict.Options. The collector's own options never lift a conflict of another writer.
type Check struct {
	Isolation     string `json:"isolation"`
	Mode          string `json:"mode"`
	RemovedRows   bool   `json:"removedRows,omitempty"`
	RowLevel      bool   `json:"rowLevel,omitempty"`
	Rearranged    bool   `json:"rearranged,omitempty"`
	Compaction    bool   `json:"compaction,omitempty"`
	PartitionsUTC bool   `json:"partitionsUtc,omitempty"`
}

// DefinitionHash returns a hash of everything in a table's protocol and metadata that writers depend on. It is the
// same whether they were read from a commit, a checkpoint or a checksum file.
func DefinitionHash(p *action.Protocol, m *action.Metadata) string {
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

// Encode returns a transaction's part of an offer. commit has the lines of its commitInfo and its actions. inGroup says
// that the offer may have other transactions.
func Encode(header Header, commit []byte, inGroup bool) ([]byte, error) {
	if inGroup {
		header.Bytes = len(commit)
	}
	line, err := govalue.JSON(header) // if bytes were replaced, the collector would check something else
	if err != nil {
		return nil, fmt.Errorf("describing what the transaction read: %w", err)
	}
	return slices.Concat(line, []byte{'\n'}, commit), nil
}

// MaxBody is how many bytes of transactions an offer has room for, beside the longest seal.
const MaxBody = MaxBytes - len(`{"deltaskipOffer":1,"crc32":4294967295}`+"\n")

// Seal returns the file for some encoded transactions.
func Seal(body []byte) []byte {
	seal, _ := json.Marshal(sealLine{format, crc32.ChecksumIEEE(body)}) // numbers always marshal
	return slices.Concat(seal, []byte{'\n'}, body)
}

// TooLarge returns the error for an offer that exceeds a limit on its size.
func TooLarge(size int64) error {
	return fmt.Errorf("the offer has %d bytes, and the limit is %d", size, MaxBytes)
}

// Decode parses the file of an offer. It rejects unknown fields, because they may restrict when the
// transaction can commit.
func Decode(data []byte) (all []*Txn, err error) {
	defer host.Recover(&err)
	line, body, _ := bytes.Cut(data, []byte{'\n'})
	var seal sealLine
	switch err := json.Unmarshal(line, &seal); {
	case err != nil || seal.Format == 0:
		return nil, errors.New("the file is not an offer")
	case seal.Format != format:
		return nil, fmt.Errorf("the offer has format %d, and this collector reads format %d", seal.Format, format)
	case seal.CRC32 != crc32.ChecksumIEEE(body):
		return nil, errors.New("the offer is damaged: its checksum is wrong")
	}
	for len(all) == 0 || len(body) > 0 {
		f, rest, err := decodeTxn(body)
		if err != nil {
			return nil, err
		}
		all, body = append(all, f), rest
	}
	return all, nil
}

// decodeTxn parses the first transaction in the body of an offer.
func decodeTxn(body []byte) (f *Txn, rest []byte, err error) {
	line, commit, _ := bytes.Cut(body, []byte{'\n'})
	f = &Txn{}
	header := json.NewDecoder(bytes.NewReader(line))
	header.DisallowUnknownFields()
	if err := header.Decode(&f.Header); err != nil {
		return nil, nil, fmt.Errorf("the header of the offer: %w", err)
	}
	if f.Bytes < 0 || f.Bytes > len(commit) {
		return nil, nil, fmt.Errorf("the header of the offer announces %d bytes, and %d follow", f.Bytes, len(commit))
	}
	if f.Bytes > 0 {
		commit, rest = commit[:f.Bytes], commit[f.Bytes:]
	}
	for a, err := range action.All(bytes.NewReader(commit), MaxBytes) {
		if err != nil {
			return nil, nil, fmt.Errorf("the actions of the offer: %w", err)
		}
		if info, ok := a.(*action.CommitInfo); ok && f.Info == nil {
			f.Info = info
		} else {
			f.Actions = append(f.Actions, a)
		}
	}
	if f.Info == nil || len(f.TxnIDs) == 0 || slices.Contains(f.TxnIDs, "") || f.Info.TxnID() != f.TxnIDs[0] {
		return nil, nil, errors.New("the offer lacks the id of its transaction")
	}
	return f, rest, nil
}
