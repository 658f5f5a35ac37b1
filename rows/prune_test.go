package rows

import (
	"bytes"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"
)

// Writers of Parquet leave out long bounds, but still count the NULLs.
func TestNullCountInAFooterNeedsNoBounds(t *testing.T) {
	fields := []arrow.Field{field("s", arrow.BinaryTypes.String)}
	file := parquetOf(t, fields, `[{"s":"`+strings.Repeat("x", 100)+`"}]`, parquet.WithMaxStatsSize(10))
	var data bytes.Buffer
	if _, err := file.WriteTo(&data); err != nil {
		t.Fatal(err)
	}
	copy(data.Bytes()[len("PAR1"):], bytes.Repeat([]byte{0xff}, 50)) // the first page must not be read
	table := tableOf(t, `{"name":"s","type":"string"}`, nil, nil)
	damaged := &File{Data: bytes.NewReader(data.Bytes())}
	if got, err := hits(t, matcher(t, table, Options{}, "s IS NULL"), damaged); got != "" || err != nil {
		t.Errorf("got the hits %q and the error %v", got, err)
	}
}
