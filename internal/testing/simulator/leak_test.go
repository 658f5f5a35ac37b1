package simulator

import (
	"testing"

	"github.com/apache/arrow-go/v18/parquet/compress"
	"go.uber.org/goleak"
)

// TestMain fails if the tests leave a goroutine behind.
func TestMain(m *testing.M) {
	// Arrow makes its one zstd decoder on first use. Inside a synctest bubble, its channel would belong to that bubble.
	if codec, err := compress.GetCodec(compress.Codecs.Zstd); err == nil {
		codec.Decode(nil, codec.Encode(nil, []byte("first use")))
	}
	goleak.VerifyTestMain(m)
}
