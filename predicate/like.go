package predicate

import (
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/internal/value/sqltext"
)

// parseLike parses a pattern that is valid UTF-8. An error is an [*EvalError].
func parseLike(pattern string, escape rune) (*sqltext.Like, error) {
	like := new(sqltext.Like)
	wrong, failed := errors.AsType[*sqltext.EscapeError](like.Parse(pattern, escape))
	switch {
	case !failed:
		return like, nil
	case wrong.AtEnd:
		return nil, &EvalError{
			Class:   "INVALID_FORMAT.ESC_AT_THE_END",
			Message: fmt.Sprintf("the pattern %s ends in its escape character", quoteString(pattern)),
		}
	}
	return nil, &EvalError{
		Class:   "INVALID_FORMAT.ESC_IN_THE_MIDDLE",
		Message: fmt.Sprintf("in the pattern %s, %q cannot be escaped", quoteString(pattern), wrong.Char),
	}
}
