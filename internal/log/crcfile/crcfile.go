// Package crcfile parses the checksum file of a version (Delta protocol, "Version Checksum File Schema").
package crcfile

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// A Checksum is the content of the file N.crc about version N. Fields that the writer left out are nil, or empty.
type Checksum struct {
	NumFiles          *int64
	TableSizeBytes    *int64
	Protocol          *action.Protocol
	Metadata          *action.Metadata
	TxnID             string
	InCommitTimestamp *int64 // milliseconds since 1970-01-01T00:00:00Z
	SafeVersions      []byte // the JSON of our member [hazards.SafeKey]

	// The lists are nil if left out, and empty if there are none.
	Txns    []*action.Txn
	Domains []*action.DomainMetadata
}

// Parse parses the text of a checksum file.
func Parse(data []byte) (*Checksum, error) {
	text, err := jsonscan.Text(data)
	if err != nil {
		return nil, err
	}
	var sum Checksum
	_, err = jsonscan.Object(text, 0, func(key []byte, start, end int) (err error) {
		value := text[start:end]
		if string(value) == "null" {
			return nil
		}
		switch string(key) {
		case "numFiles":
			sum.NumFiles, err = integer(value)
		case "tableSizeBytes":
			sum.TableSizeBytes, err = integer(value)
		case "protocol":
			sum.Protocol, err = parse[*action.Protocol]("protocol", value)
		case "metadata":
			sum.Metadata, err = parse[*action.Metadata]("metaData", value)
		case "inCommitTimestampOpt":
			sum.InCommitTimestamp, err = integer(value)
		case "setTransactions":
			sum.Txns, err = list[*action.Txn]("txn", value)
		case "domainMetadata":
			sum.Domains, err = list[*action.DomainMetadata]("domainMetadata", value)
		case hazards.SafeKey:
			sum.SafeVersions = value
		case "txnId":
			var id []byte
			if value[0] == '"' {
				id, err = jsonscan.Unquote(nil, value, 0, len(value))
			}
			sum.TxnID = string(id)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return &sum, nil
}

func integer(value []byte) (*int64, error) {
	v, err := strconv.ParseInt(string(value), 10, 64)
	return &v, err
}

// list parses an array with the contents of actions of one kind.
func list[A action.Action](name string, array []byte) ([]A, error) {
	all := []A{}
	_, err := jsonscan.Array(array, 0, func(start, end int) error {
		a, err := parse[A](name, array[start:end])
		all = append(all, a)
		return err
	})
	return all, err
}

// parse parses the content of an action of one kind.
func parse[A action.Action](name string, members []byte) (A, error) {
	a, err := action.Parse(slices.Concat([]byte(`{"`+name+`":`), members, []byte("}")))
	if err != nil {
		var none A
		return none, err
	}
	typed, ok := a.(A)
	if !ok {
		return typed, fmt.Errorf("an action of another kind: %s", a.Name())
	}
	return typed, nil
}
