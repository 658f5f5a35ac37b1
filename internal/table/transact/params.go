package transact

import "github.com/deltaskip/deltaskip/params"

// Users know these types from package deltaskip.
type (
	Options       = params.Options
	Result        = params.Result
	UpsertOptions = params.UpsertOptions
)
