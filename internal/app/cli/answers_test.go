package cli

import (
	"encoding/json"

	"github.com/deltaskip/deltaskip/internal/app/cli/diagnose"
)

// These types are the documented forms of the answers that the command writes piece by piece.

type snapshotJSON struct {
	Version  int64               `json:"version"`
	Protocol json.RawMessage     `json:"protocol"`
	Metadata json.RawMessage     `json:"metadata"`
	NumFiles int                 `json:"numFiles"`
	Files    []diagnose.FileJSON `json:"files"`
}

type filesJSON struct {
	Version    int64    `json:"version"`
	Total      int64    `json:"total"`
	Candidates []string `json:"candidates"`
	Skipped    struct {
		Partition int64 `json:"partition"`
		Stats     int64 `json:"stats"`
	} `json:"skipped"`
	Unusable []struct {
		Where    int    `json:"where"`
		Conjunct string `json:"conjunct"`
		Reason   string `json:"reason"`
	} `json:"unusable"`
	Verdicts    map[string]string `json:"verdicts,omitempty"`
	AssumedZone string            `json:"assumedZone,omitempty"`
	Assumptions []string          `json:"assumptions,omitempty"`
}

type answerJSON struct {
	ID         any      `json:"id"`
	Candidates []string `json:"candidates"`
	Error      *struct {
		Class   string `json:"class"`
		Message string `json:"message"`
	} `json:"error"`
	Count    *int64            `json:"count,omitempty"`
	Verdicts map[string]string `json:"verdicts,omitempty"`
}
