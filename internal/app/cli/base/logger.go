package base

import (
	"context"
	"errors"
	"log/slog"
	"strings"
)

// A warningHandler prints the library's warnings like the command's own. Their attributes only name the table.
type warningHandler struct{ warn func(error) }

func (h warningHandler) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelWarn }
func (h warningHandler) WithAttrs([]slog.Attr) slog.Handler           { return h }
func (h warningHandler) WithGroup(string) slog.Handler                { return h }

func (h warningHandler) Handle(_ context.Context, r slog.Record) error {
	text := strings.TrimPrefix(r.Message, "deltaskip: ") // warn adds it
	h.warn(errors.New(text))
	return nil
}
