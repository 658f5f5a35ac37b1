package diagnose

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/txnfile"
	"github.com/deltaskip/deltaskip/predicate"
)

// A Query is a line of a --queries file.
type Query struct {
	ID        any    `json:"id"`
	Predicate string `json:"predicate"`

	length int // of the line
}

// An invalidQuery is the error for a query that is at fault itself, so that the next one may succeed.
type invalidQuery struct{ error }

func (e invalidQuery) Unwrap() error { return e.error }

// classOf returns the class of a query's own error, or "" if the input, the table or the store has failed.
func classOf(err error) string {
	class := predicate.ErrorClass(err) // as in Spark, a predicate may also fail on the values of a partition
	if _, ok := errors.AsType[invalidQuery](err); ok {
		return cmp.Or(class, "INVALID_QUERY")
	}
	return class
}

// readQueries yields the queries of a file, or of standard input for -. There is one on each line, or all are in one
// JSON array. It stops at the first error, unless that is an [invalidQuery].
func readQueries(ctx context.Context, name string) iter.Seq2[Query, error] {
	return func(yield func(Query, error) bool) {
		in, name, err := base.OpenText(ctx, name)
		if err != nil {
			yield(Query{}, err)
			return
		}
		defer in.Close()
		text := bufio.NewReaderSize(in, 1<<16)
		n := 0
		each := func(line []byte) bool {
			n++
			if len(bytes.TrimSpace(line)) == 0 {
				return true
			}
			q, err := parseQuery(line)
			q.length = len(line)
			if err == nil {
				return yield(q, nil)
			}
			err = fmt.Errorf("%s line %d: not a query: %w", name, n, err)
			if json.Valid(line) {
				return yield(q, invalidQuery{err})
			}
			yield(q, err)
			return false
		}
		if inArray(text) {
			list, err := readList(text)
			if err != nil {
				yield(Query{}, fmt.Errorf("%s: not a list of queries: %w", name, txnfile.Explain(err)))
				return
			}
			for _, q := range list {
				if !each(q) {
					return
				}
			}
			return
		}
		for line, err := range base.InputLines(text) {
			if err != nil {
				yield(Query{}, fmt.Errorf("%s: %w", name, err))
				return
			}
			if !each(line) {
				return
			}
		}
	}
}

// inArray reports whether a text begins with a JSON array. It reads no more than white space.
func inArray(text *bufio.Reader) bool {
	for {
		c, err := text.ReadByte()
		if err != nil {
			return false
		}
		if !strings.ContainsRune(" \t\r\n", rune(c)) {
			_ = text.UnreadByte() // right after ReadByte, it doesn't fail
			return c == '['
		}
	}
}

// readList reads a JSON array. It refuses text after the array, whose queries would get no answer.
func readList(text io.Reader) (list []json.RawMessage, err error) {
	d := json.NewDecoder(text)
	if err := d.Decode(&list); err != nil {
		return nil, err
	}
	if err := d.Decode(new(any)); err != io.EOF {
		return nil, errors.New("text follows the array: put all queries in one array, or one on each line")
	}
	return list, nil
}

func parseQuery(line []byte) (q Query, err error) {
	err = json.Unmarshal(line, &q)
	if _, isNumber := q.ID.(float64); isNumber { // a float rounds an id of 64 bits
		var exact struct{ ID json.Number }
		err = cmp.Or(err, json.Unmarshal(line, &exact))
		q.ID = exact.ID
	}
	if err != nil {
		return q, txnfile.Explain(err)
	}
	other := map[string]string{
		"where": "predicate", "sql": "predicate", "condition": "predicate", "query": "predicate", "filter": "predicate",
	}
	if _, err := txnfile.CheckKeys(line, []string{"id", "predicate"}, other); err != nil {
		return q, err
	}
	if q.Predicate == "" {
		return q, errors.New("it has no predicate")
	}
	return q, nil
}

// explain adds the id of the query to its error.
func (q Query) explain(err error) error {
	if q.ID == nil {
		return err
	}
	return fmt.Errorf("query %v: %w", q.ID, err)
}
