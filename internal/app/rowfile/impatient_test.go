package rowfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestImpatientReaderEndsAfterItsLastByte(t *testing.T) {
	const text = "more than one buffer"
	r := &impatient{in: strings.NewReader(text), buffer: make([]byte, 8)}
	if got, err := io.ReadAll(iotest.OneByteReader(r)); string(got) != text || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}
