package kafka

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/deltaskip/deltaskip"
)

// Dead letters and notes are written to numbered files, and a file counts once a commit has recorded its number.
//
// The high bits of a number count the commits. The low bits are random, and keep the files of rival instances apart.
// Say that two instances write the files 7.a and 7.b, and the first one commits. The other commit then conflicts, since
// it must follow count 6. So 7.b can never count, and is deleted together with 7.a.
const (
	rivalBits = 24
	rivalMask = 1<<rivalBits - 1
)

// nextNumber returns a number for the file that follows the last one, which is -1 if there is none.
func nextNumber(last int64) int64 {
	count := last>>rivalBits + 1
	return count<<rivalBits | rand.Int64N(1<<rivalBits)
}

func numberedFile(folder string, number int64) string {
	return fmt.Sprintf("%s/%020d.json", folder, number)
}

// deleteNumbered deletes a file, those of its rivals, and all earlier ones. What it fails to delete goes with the next
// file.
func deleteNumbered(ctx context.Context, store deltaskip.Store, folder string, number int64) {
	lastRival := numberedFile(folder, number|rivalMask)
	for file, err := range store.List(ctx, folder, "") {
		if err == nil && file.Name <= lastRival {
			_ = store.Delete(ctx, file.Name)
		}
	}
}
