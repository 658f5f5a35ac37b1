package workload

import (
	"context"
	"encoding/binary"
	"fmt"
	"iter"
	"math/rand/v2"
	"uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// WriteCheckpoint writes the workload's files as a checkpoint of version 1. The log beside it has two commits, which
// contain none of these files. If the workload is shuffled or sorted, WriteCheckpoint uses about 40 bytes of memory per
// file. progress, if not nil, is called from time to time with the number of files written so far. If the store already
// has a log, WriteCheckpoint changes nothing and returns an error.
func (w Workload) WriteCheckpoint(
	ctx context.Context, store logstore.Store, o checkpoint.WriteOptions, progress func(adds int),
) error {
	w, err := w.defaults()
	if err != nil {
		return err
	}
	files, err := w.Files()
	if err != nil {
		return err
	}
	counted := func(yield func(*action.Add) bool) {
		n := 0
		for add := range files {
			if !yield(add) {
				return
			}
			n++
			if progress != nil && (n%progressAdds == 0 || n == w.Adds) {
				progress(n)
			}
		}
	}
	return w.WriteCheckpointOf(ctx, store, o, counted)
}

// progressAdds is the number of files between two reports of progress.
const progressAdds = 1 << 14

// WriteCheckpointOf is like [Workload.WriteCheckpoint], for callers that iterate over [Workload.Files] themselves.
func (w Workload) WriteCheckpointOf(
	ctx context.Context, store logstore.Store, o checkpoint.WriteOptions, files iter.Seq[*action.Add],
) error {
	metadata, err := w.Metadata()
	if err != nil {
		return err
	}
	table, err := schema.Parse(metadata.SchemaString, metadata.PartitionColumns, metadata.Configuration)
	if err != nil {
		return err
	}
	protocol := w.Protocol()
	if o.V2 {
		protocol.ReaderFeatures = append(protocol.ReaderFeatures, "v2Checkpoint")
		protocol.WriterFeatures = append(protocol.WriterFeatures, "v2Checkpoint")
	}
	ids := rand.New(rand.NewPCG(w.Seed, 2))
	o.NewID = func() string {
		var id uuid.UUID
		binary.BigEndian.PutUint64(id[:8], ids.Uint64())
		binary.BigEndian.PutUint64(id[8:], ids.Uint64())
		id[6] = id[6]&0x0f | 0x40 // UUID version 4
		id[8] = id[8]&0x3f | 0x80 // RFC 4122 variant
		return id.String()
	}
	o.Now = Epoch
	create := action.Append(append(action.Append(nil, protocol), '\n'), metadata)
	operation := `{"commitInfo":{"timestamp":%d,"operation":"WRITE"}}` + "\n"
	if err := store.PutIfAbsent(ctx, "_delta_log/00000000000000000000.json", append(create, '\n')); err != nil {
		return err
	}
	write := fmt.Appendf(nil, operation, Epoch.UnixMilli())
	if err := store.PutIfAbsent(ctx, "_delta_log/00000000000000000001.json", write); err != nil {
		return err
	}
	var adds iter.Seq2[*action.Add, error] = func(yield func(*action.Add, error) bool) {
		for a := range files {
			add := *a // files reuses the add
			if !yield(&add, nil) {
				return
			}
		}
	}
	_, err = checkpoint.Write(ctx, store, &checkpoint.State{
		Version: 1, Protocol: protocol, Metadata: metadata, Table: table, Adds: adds,
		Removes: func(func(*action.Remove, error) bool) {},
	}, o)
	return err
}
