package webconf

import (
	"strings"

	"github.com/keyferry/keyferry/node/keys/export"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
)

func exportPages(text string) []base.Page {
	w := export.Wrapped{Slot: "payments", Key: strings.Repeat("0a", 32), Label: text, Type: "AES 256", Recipient: text,
		Fingerprint: strings.Repeat("0b", 32), Hash: "sha256", Data: make([]byte, 296), CheckValue: "3f9a0c"}
	return []base.Page{keypages.ExportedPage(w, ""), keypages.ExportedPage(w, text)}
}
