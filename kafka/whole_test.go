package kafka_test

import (
	"testing"

	"github.com/deltaskip/deltaskip/kafka"
)

// Unlike a plain upsert, the sink erases what a message lacks, and replaces all rows that have its key.
func TestAMessageIsTheWholeRowOfItsKey(t *testing.T) {
	r := newMirror(t, 1)
	r.Format = kafka.JSON
	r.Schema = columns("id bigint, name string, s struct<a:bigint,b:bigint>")
	r.Keys = nil
	r.send(`{"id":1,"name":"a","s":{"a":1,"b":1}}`, `{"id":1,"name":"b","s":{"a":2,"b":2}}`)
	r.drain()

	r.Keys = []string{"id"}
	r.send(`{"id":1,"s":{"a":3}}`, `{"id":2,"name":"c"}`)
	r.drain()
	expect(t, rowsOf(t, r.table, "id", "name", "s"),
		`{"id":1,"name":null,"s":{"a":3,"b":null}}`, `{"id":2,"name":"c","s":null}`)
}
