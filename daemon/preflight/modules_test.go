package preflight

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/tools/pivcard"
)

func TestCards(t *testing.T) {
	n := newNode(t)
	readers := pivcard.Start(t)
	socket := readers.Env["PCSCLITE_CSOCK_NAME"]
	n.must(os.Chmod(filepath.Dir(socket), 0o755)) // for the user of the daemon
	section := func(module string) string {
		return fmt.Sprintf("[cards]\nmodule = %q\nenv = { PCSCLITE_CSOCK_NAME = %q }\n", module, socket)
	}

	expect := func(text string, daemon Daemon, want string) {
		t.Helper()
		n.text["[cards]"] = text
		n.save()
		r, err := Check(t.Context(), n.path, func(context.Context, string) Daemon { return daemon })
		n.must(err)
		n.expect(r.Findings, want)
	}

	opensc := section(pivcard.OpenSC(t))
	expect(opensc, Daemon{}, "ok cards:...loads; readers: "+pivcard.ReaderName(0)+", "+pivcard.ReaderName(1))
	expect(opensc+`readers = ["Gemalto"]`, Daemon{}, "warning cards:...connected are: "+pivcard.ReaderName(0))
	expect(opensc+`readers = ["Yubico"]`, Daemon{Cards: []string{"soft"}}, "unchecked cards:...running daemon")
	expect(opensc, Daemon{Cards: []string{"soft"}}, "failed cards:...module soft...cards.readers")
	expect(section("/nowhere/opensc-pkcs11.so"), Daemon{}, "failed cards:...does not exist")
	expect(section("opensc-pkcs11.so"), Daemon{}, "failed configuration:...cards.module must be the absolute path")
	readers.Stop()
	expect(opensc, Daemon{}, "failed cards:...pcscd does not answer")
}
