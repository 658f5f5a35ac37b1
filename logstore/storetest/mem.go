package storetest

import (
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
)

// Mem is an in-memory [logstore.Store] and [logstore.Walker]. The zero value is empty and ready to use. For
// reproducible tests, its clock starts at 2024-01-01 and advances one second with every write. SetModTime changes the
// time of a file.
type Mem struct{ memory }

type memory = memstore.Store

func init() { hedge.Exempt(func(*Mem) bool { return true }) }
