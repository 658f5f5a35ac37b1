package diagnose

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-json"
	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/spill"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/schema"
)

func (a *app) snapshotCommand() *cobra.Command {
	var at base.Moment
	var validate bool
	cmd := &cobra.Command{
		Use:     "snapshot TABLE",
		Aliases: []string{"describe"},
		Short:   "Show the table at a version: protocol, metadata, files",
		Long: `snapshot reads the log up to a version, and shows the protocol, the metadata and the number of
files. With --format json it lists every file with its partition values, statistics and deletion
vector, sorted by path. A long list is sorted in TMPDIR.

If the version has a checksum file (.crc), the snapshot is compared with it. A difference is a
warning, or an error with --validate.`,
		Example: `  deltaskip snapshot ./events
  deltaskip snapshot ./events --timestamp '2026-01-31 12:00:00'
  deltaskip snapshot ./events --validate
  deltaskip snapshot ./events --version 3 --format json`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			if validate {
				a.WithoutCache()
			}
			t, err := a.openTable(cmd.Context(), args[0], at)
			if err != nil {
				return err
			}
			defer t.Close()
			if a.WantsJSON() {
				err = a.printSnapshotJSON(cmd.Context(), t.snapshot)
			} else {
				err = a.printSnapshotText(cmd.Context(), t.snapshot)
			}
			if err != nil || a.WantsJSON() && !validate {
				return err
			}
			var differs *deltalog.ChecksumError
			err = t.snapshot.Validate(cmd.Context())
			if !validate && (errors.As(err, &differs) || errors.Is(err, deltalog.ErrCorrupt)) {
				fmt.Fprintf(a.Stderr, "deltaskip: warning: %s\n", base.OneLine(err))
				return nil
			}
			return err
		},
	}
	at.AddTo(cmd.Flags())
	cmd.Flags().BoolVar(&validate, "validate", false,
		"fail if the snapshot differs from the checksum file of the version")
	return cmd
}

// A FileJSON is what the answer says of a file, spelled as in the log.
type FileJSON struct {
	Path            string                 `json:"path"`
	PartitionValues map[string]*string     `json:"partitionValues"`
	Size            int64                  `json:"size"`
	Stats           *string                `json:"stats"`
	DeletionVector  *action.DeletionVector `json:"deletionVector"`
}

// printSnapshotJSON sorts the files before it prints anything, because their number comes first.
func (a *app) printSnapshotJSON(ctx context.Context, s *deltalog.Snapshot) error {
	var sorter spill.Sorter
	defer sorter.Close()
	files, err := a.sortFiles(ctx, s, &sorter)
	if err != nil {
		return err
	}
	return base.Buffered(a.Stdout, func(w *bufio.Writer) error {
		return base.PrintObject(w, func(j *base.JSONWriter) {
			j.Member("version", s.Version)
			j.Member("protocol", body(s.Protocol))
			j.Member("metadata", body(s.Metadata))
			j.Member("numFiles", files)
			j.Key([]byte("files"))
			j.Array(func() {
				eachRecord(ctx, j, sorter.Sort(), func(_, file []byte) bool {
					j.Raw(file)
					return true
				})
			})
		})
	})
}

// sortFiles adds the JSON of each file to a sorter, by its path. It returns the number of files.
func (a *app) sortFiles(ctx context.Context, s *deltalog.Snapshot, sorter *spill.Sorter) (files int64, _ error) {
	steps := &base.Steps{App: a.App}
	defer steps.End()
	var encoder base.JSONEncoder
	addFiles := func(b *fileindex.Batch) error {
		for _, add := range b.Adds {
			file, err := encoder.Encode(newFileJSON(add))
			if err != nil {
				return err
			}
			if err := sorter.Add([]byte(add.Path), file); err != nil {
				return err
			}
		}
		files += int64(b.Len)
		steps.Add(b.Len)
		return nil
	}
	err := s.WithFallback(ctx, func(s *deltalog.Snapshot) error { // some adds may be read on demand
		sorter.Close()
		files = 0
		steps.Pass(filesOf(ctx, s))
		return fileindex.EachBatch(ctx, s, nil, deltalog.BatchOptions{}, storedadds.Whole, addFiles)
	})
	return files, err
}

// filesOf returns the number of files of a snapshot if its checksum file has it, and -1 otherwise. It is the total of a
// progress bar.
func filesOf(ctx context.Context, s *deltalog.Snapshot) int64 {
	sum, err := s.Checksum(ctx)
	if err != nil || sum == nil || sum.NumFiles == nil {
		return -1
	}
	return *sum.NumFiles
}

func newFileJSON(add *action.Add) FileJSON {
	f := FileJSON{
		Path: add.Path, PartitionValues: add.PartitionValues, Size: add.Size, DeletionVector: add.DeletionVector,
	}
	if f.PartitionValues == nil {
		f.PartitionValues = map[string]*string{}
	}
	if add.Stats != "" {
		f.Stats = &add.Stats
	}
	return f
}

// body returns the JSON of an action without the object around it that names it.
func body(a action.Action) json.RawMessage {
	line := action.Append(nil, a)
	return line[len(`{"":`)+len(a.Name()) : len(line)-len(`}`)]
}

// maxDescribed is the largest number of files that are all decoded only to describe them.
const maxDescribed = 100_000

// describeFiles says how many files have statistics and deletion vectors. It returns "" for large tables.
func (a *app) describeFiles(ctx context.Context, s *deltalog.Snapshot, files int64) (string, error) {
	if files > maxDescribed {
		return "", nil
	}
	withStats, withVector := 0, 0
	bar := a.Progress(files, "files")
	for add, err := range s.Adds(ctx) {
		if err != nil {
			return "", err
		}
		if add.Stats != "" {
			withStats++
		}
		if add.DeletionVector != nil {
			withVector++
		}
		_ = bar.Add(1)
	}
	return fmt.Sprintf("; %d with statistics, %d with a deletion vector", withStats, withVector), bar.Finish()
}

func (a *app) printSnapshotText(ctx context.Context, s *deltalog.Snapshot) error {
	table := &schema.Table{} // some old tables have no schema
	if s.Metadata.SchemaString != "" {
		var err error
		if table, err = s.Table(); err != nil {
			return err
		}
	}
	size, err := s.Size(ctx)
	if err != nil {
		return err
	}
	details, err := a.describeFiles(ctx, s, size.Files)
	if err != nil {
		return err
	}
	return base.Buffered(a.Stdout, func(w *bufio.Writer) error {
		fmt.Fprintf(w, "version %d\n", s.Version)
		fmt.Fprintf(w, "protocol reader %d, writer %d", s.Protocol.MinReaderVersion, s.Protocol.MinWriterVersion)
		if features := s.Protocol.WriterFeatures; len(features) > 0 {
			fmt.Fprintf(w, " (%s)", base.OnOneLine(strings.Join(features, ", ")))
		}
		fmt.Fprintf(w, "\nfiles %d, %d bytes%s\n", size.Files, size.Bytes, details)
		if len(s.Metadata.PartitionColumns) > 0 {
			fmt.Fprintf(w, "partitioned by %s\n", base.OnOneLine(strings.Join(s.Metadata.PartitionColumns, ", ")))
		}
		for _, field := range table.Fields {
			fmt.Fprintf(w, "  %s\n", base.OnOneLine(field.Name+" "+field.Type.String()))
		}
		for _, key := range slices.Sorted(maps.Keys(s.Metadata.Configuration)) {
			fmt.Fprintf(w, "  %s\n", base.OnOneLine(key+" = "+s.Metadata.Configuration[key]))
		}
		return nil
	})
}
