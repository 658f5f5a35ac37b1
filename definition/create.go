package definition

import (
	"context"
	"errors"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
)

// Create creates a table, unless there is one. It returns false if the table existed before, or if another writer
// created it at the same time. Then nothing is written, and the definition of the existing table counts: [Check]
// compares the two.
func Create(ctx context.Context, log *deltalog.Log, s *arrow.Schema, o Options) (created bool, err error) {
	txn, err := Transaction(s, o)
	if err != nil {
		return false, err
	}
	switch _, err := log.Head(ctx); {
	case err == nil:
		return false, nil
	case !errors.Is(err, deltalog.ErrNoTable):
		return false, err
	}
	_, created, err = conflict.CreateTable(ctx, log, txn, conflict.CommitOptions{})
	return created, err
}

// Transaction returns the transaction that creates a table, for programs with a committer of their own. If another
// writer is first, committing it fails with an error that matches [conflict.ErrConflict]. It may have more actions,
// such as the first files.
func Transaction(s *arrow.Schema, o Options) (*conflict.Transaction, error) {
	actions, err := New(s, o)
	if err != nil {
		return nil, err
	}
	info := &action.CommitInfo{}
	info.SetString("operation", "CREATE TABLE")
	info.Set("operationParameters", parameters(actions, o))
	return &conflict.Transaction{ReadVersion: -1, Actions: actions, CommitInfo: info}, nil
}

// parameters describes the definition for readers of the table's history. Like Spark, it has lists and maps as JSON in
// text.
func parameters(actions []action.Action, o Options) []byte {
	clusterBy := []string{}
	for _, path := range sqltext.SplitNames(strings.Join(o.ClusterBy, ",")) {
		clusterBy = append(clusterBy, strings.Join(path, "."))
	}
	var p struct {
		PartitionBy string  `json:"partitionBy"`
		ClusterBy   string  `json:"clusterBy"`
		Description *string `json:"description"`
		IsManaged   string  `json:"isManaged"`
		Properties  string  `json:"properties"`
	}
	p.ClusterBy, p.IsManaged = text(clusterBy), "false"
	for _, a := range actions {
		if m, ok := a.(*action.Metadata); ok {
			p.PartitionBy = text(m.PartitionColumns)
			p.Description = m.Description
			p.Properties = text(m.Configuration)
		}
	}
	return []byte(text(p))
}

// text returns strings, and lists and maps of them, as JSON.
func text(v any) string { return operation.JSON(v) }
