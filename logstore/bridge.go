package logstore

import "github.com/deltaskip/deltaskip/internal/log/bridge"

func init() {
	bridge.Register(bridge.Stores[Store]{
		ProbeThen:      probeThen,
		RemoveEmptyDir: removeEmptyDir,
	})
}
