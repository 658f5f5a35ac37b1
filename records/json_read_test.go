package records

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
)

// An iteration yields all lines that the input has got since it was last used up, or fails.
func TestStreamThatIsReadAgain(t *testing.T) {
	const line = `{"id":1}` + "\n"
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		lines := 1 + random.IntN(4)
		file := strings.NewReader(strings.Repeat(line, lines))
		pipe := bytes.NewBufferString(strings.Repeat(line, lines))
		input := []io.Reader{file, pipe}[seed%2]
		stream := ReadJSON(input, schemaOf(t, "id int"), JSONOptions{BatchRows: 1})
		read := func(most int) (rows int, _ error) {
			for _, err := range stream {
				if err != nil {
					return rows, err
				}
				if rows++; rows == most {
					break
				}
			}
			return rows, nil
		}
		stopAt := random.IntN(lines + 1) // 0 reads to the end
		if _, err := read(stopAt); err != nil {
			t.Fatal(err)
		}
		refilled := random.IntN(2) == 0
		if refilled {
			_, _ = file.Seek(0, io.SeekStart)
			pipe.WriteString(strings.Repeat(line, lines))
		}
		passes := refilled && (input == file || stopAt == 0)
		rows, err := read(0)
		if passes && (rows != lines || err != nil) || !passes && (rows != 0 || !errors.Is(err, errUsedUp)) {
			t.Errorf("seed %d: got %d of %d rows, %v", seed, rows, lines, err)
		}
	}
}

func TestEmptyInputMayBeReadAgain(t *testing.T) {
	stream := ReadJSON(strings.NewReader("\n"), nil, JSONOptions{})
	for range 2 {
		for batch, err := range stream {
			t.Errorf("got %v, %v", batch, err)
		}
	}
}
