package daemon

import (
	"io"
	"log/slog"

	"github.com/keyferry/keyferry/internal/text"
)

// newLogger returns a text logger that truncates long values.
func newLogger(level slog.Leveler, to io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(to, &slog.HandlerOptions{Level: level, ReplaceAttr: truncateAttr}))
}

// maxLogValue limits the logged bytes of one value. The longest useful value is the stack trace of a panic.
const maxLogValue = 4000

// truncateAttr shortens long values, because some contain input from unauthenticated clients.
func truncateAttr(_ []string, a slog.Attr) slog.Attr {
	if k := a.Value.Kind(); k != slog.KindString && k != slog.KindAny {
		return a
	}
	if s := a.Value.String(); len(s) > maxLogValue {
		a.Value = slog.StringValue(text.Clip(s, maxLogValue, "..."))
	}
	return a
}
