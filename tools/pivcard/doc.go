// Package pivcard gives tests smart cards without hardware.
//
// A [Card] emulates the PIV application (NIST SP 800-73-4) with the extensions of a YubiKey 5. [Start] puts the real pcscd and its
// driver vpcd before it, so that OpenSC and ykcs11 treat it as a real one. It does not emulate a cached touch, secure messaging,
// AES management keys or a full memory.
//
// [Software] cards are tokens of SoftHSM. They are quicker, and count no tries.
//
// A test binary that imports this package also acts as the card worker.
package pivcard

import (
	"fmt"
	"os"

	"github.com/keyferry/keyferry/node/slots/cardworker"
)

// init runs the test binary as one of the programs that tests with cards start, whatever its TestMain does.
func init() {
	var err error
	switch {
	case len(os.Args) == 2 && os.Args[1] == cardworker.Command:
		err = cardworker.Main()
	case len(os.Args) > 3 && os.Args[1] == hostCommand:
		err = host(os.Args[2], os.Args[3:])
	default:
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}
