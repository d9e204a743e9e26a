//go:build ignore

// This test plugs in an emulated SmartCard-HSM for create.sh, which builds it in the source of cc8d90b7.
package card

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/tools/hsmcard"
)

// TestCard writes the shell variables that describe the card to card.env, and keeps the card in its reader until SIGTERM.
func TestCard(t *testing.T) {
	ended, stop := signal.NotifyContext(t.Context(), syscall.SIGTERM)
	defer stop()

	card := hsmcard.New(t, "fixture")
	variables := fmt.Appendf(nil, "card_module=%q card_socket=%q card_serial=%q card_pin=%q\n",
		card.Config.Path, card.Config.Env["PCSCLITE_CSOCK_NAME"], card.Serial, hsmcard.PIN)
	if err := os.WriteFile("card.env", variables, 0o600); err != nil {
		t.Fatal(err)
	}
	<-ended.Done()
}
