package conflict

import (
	"hash/maphash"
	"slices"

	"github.com/deltaskip/deltaskip/action"
)

// A result outlives the call of Check, and the caller may reuse its Transaction meanwhile. So the check works on a copy
// of the struct and its lists. Copying the actions and the metadata would cost more than most checks. For these, Resume
// compares a fingerprint, which needs no memory.

// shallowCopy returns a copy with its own lists.
func (t *Transaction) shallowCopy() Transaction {
	c := *t
	c.Reads = slices.Clone(t.Reads)
	c.ReadFiles = slices.Clone(t.ReadFiles)
	c.ReadAppIDs = slices.Clone(t.ReadAppIDs)
	c.ReadDomains = slices.Clone(t.ReadDomains)
	c.Actions = slices.Clone(t.Actions)
	return c
}

// fingerprint returns a hash of what a shallow copy shares with the original, as far as checks of winners depend on it.
// The transaction must be valid.
func (t *Transaction) fingerprint() (f fingerprint) {
	f.optional(t.ReadTimestamp)
	if t.ReadVersion >= 0 {
		f.action(t.Protocol)
		f.action(t.Metadata)
	}
	for _, a := range t.Actions {
		f.action(a)
	}
	if len(t.Reads) == 0 { // see partitionsRead
		for _, file := range t.ReadFiles {
			f.partition(file.PartitionValues)
		}
	}
	return f
}

// A fingerprint is a hash of a sequence of values.
type fingerprint uint64

var fingerprintSeed = maphash.MakeSeed()

func (f *fingerprint) action(a action.Action) {
	switch a := a.(type) {
	case *action.Add:
		f.file(a.Path, a.DataChange, a.DeletionVector)
		f.partition(a.PartitionValues)
		f.texts(a.Stats)
		f.number(a.Size)
		f.optional(a.BaseRowID)
		f.optional(a.DefaultRowCommitVersion)
	case *action.Remove:
		f.file(a.Path, a.DataChange, a.DeletionVector)
		f.partition(a.PartitionValues)
	case *action.Protocol:
		f.number(int64(a.MinReaderVersion))
		f.texts(a.ReaderFeatures...)
		f.number(int64(a.MinWriterVersion))
		f.texts(a.WriterFeatures...)
	case *action.Metadata:
		f.texts(a.ID, a.SchemaString)
		f.texts(a.PartitionColumns...)
		for key, value := range a.Configuration {
			f.entry(key, &value)
		}
	default: // rare, so speed doesn't matter
		f.texts(string(action.Append(nil, a)))
	}
}

func (f *fingerprint) file(path string, dataChange bool, vector *action.DeletionVector) {
	f.texts(path)
	if dataChange {
		f.number(1)
	}
	if vector == nil {
		return
	}
	f.texts(vector.PathOrInlineDV)
	f.number(vector.Cardinality)
	if vector.Offset != nil {
		f.number(int64(*vector.Offset))
	}
}

func (f *fingerprint) partition(values map[string]*string) {
	for name, value := range values {
		f.entry(name, value)
	}
}

// entry adds an entry of a map. It is a sum, because maps have no order.
func (f *fingerprint) entry(key string, value *string) {
	var entry fingerprint
	entry.texts(key)
	if value != nil {
		entry.texts(*value)
	}
	*f += entry
}

func (f *fingerprint) texts(list ...string) {
	for _, s := range list {
		f.number(int64(maphash.String(fingerprintSeed, s)))
	}
}

func (f *fingerprint) optional(n *int64) {
	if n != nil {
		f.number(*n)
	}
}

func (f *fingerprint) number(n int64) {
	*f = fingerprint(maphash.Comparable(fingerprintSeed, uint64(*f)+uint64(n)))
}
