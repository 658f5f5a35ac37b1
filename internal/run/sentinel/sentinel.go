// Package sentinel makes errors that also match a more general error, such as one of package io/fs.
package sentinel

// New is like errors.New, but the result also matches general. Its message is only the text.
func New(text string, general error) error { return &specific{text, general} }

type specific struct {
	text    string
	general error
}

func (e *specific) Error() string { return e.text }

func (e *specific) Is(target error) bool { return target == e.general }
