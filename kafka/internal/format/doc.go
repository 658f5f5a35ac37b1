// Package format turns Kafka messages into rows of plain JSON, which package records of the library reads.
//
//	JSON ───────────────────────────────────────────────┐
//	JSON with the schema of Kafka Connect ──┐           ├─► the row of Debezium's event ─► Event
//	JSON with its JSON Schema ──────────────┤           │   its key and its source
//	Avro ─► the same JSON, by its schema ───┴─► a type ─┘   logical types as text
//	          ▲
//	      registry
//
// Sources: the Avro specification; "Wire format" of Confluent's schema registry; Kafka Connect's JsonConverter; "Data
// change events" and "Data type mappings" of Debezium's connectors.
//
// Invariants:
//
//  1. A value is converted exactly, or its message is an error.
//  2. Every error is a property of the message, unless it matches [ErrRegistry].
//  3. No message causes a panic, and a short one takes little memory.
//  4. If a message shows a setting of the source that hides the truth, its event or a warning says so.
package format
