package cli

import (
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
)

func TestATableThatAnotherProgramCreatesFirstGivesItsDefaults(t *testing.T) {
	const creation = `{"protocol":{"minReaderVersion":1,"minWriterVersion":7,"writerFeatures":["allowColumnDefaults"]}}
{"metaData":{"id":"a","format":{"provider":"parquet"},"partitionColumns":[],"schemaString":"{\"type\":\"struct\",` +
		`\"fields\":[{\"name\":\"id\",\"type\":\"long\",\"nullable\":true,\"metadata\":{}},` +
		`{\"name\":\"n\",\"type\":\"long\",\"nullable\":true,\"metadata\":{\"CURRENT_DEFAULT\":\"7\"}}]}"}}`
	s := newSandbox(t, nil)
	pipe := pipeIn(t)
	var rival sync.WaitGroup
	defer rival.Wait()
	defer pipe.Close()
	rival.Go(func() {
		// The pipe can't hold the blank lines. So the write ends only after the command has looked for the table.
		_, err := pipe.WriteString(`{"id":1,"n":2}` + "\n" + `{"id":2}` + strings.Repeat("\n", 1<<17))
		err = errors.Join(err, os.MkdirAll("t/_delta_log", 0o700))
		err = errors.Join(err, os.WriteFile("t/_delta_log/00000000000000000000.json", []byte(creation), 0o600))
		if err = errors.Join(err, pipe.Close()); err != nil {
			t.Error(err)
		}
	})
	s.run("append t - --create", exitDone)
	s.has("id,n 1,2 2,7")
}
