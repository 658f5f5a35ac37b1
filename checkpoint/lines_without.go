package checkpoint

import "github.com/deltaskip/deltaskip/internal/parquet/leaf"

// filesWithout returns the files of the checkpoint as if they lacked some fields.
func (c *Checkpoint) filesWithout(drop func(*leaf.Node) bool) []*parquetFile {
	files := make([]*parquetFile, len(c.files))
	for i, p := range c.files {
		files[i] = p.without(drop)
	}
	return files
}

// without returns the file as if it lacked some fields.
func (p *parquetFile) without(drop func(*leaf.Node) bool) *parquetFile {
	file := *p.File
	file.Root = without(file.Root, drop)
	narrow := *p
	narrow.File = &file
	return &narrow
}
