package slots

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/local"
)

// showChosenHSM adds to the review which HSM gets a new token, if the module is a proxy for several kinds. The first one with an empty
// PKCS#11 slot is often a SoftHSM that happens to be installed.
func showChosenHSM(caller callers.Caller, mod *hsm.Module, free hsm.TokenInfo) {
	if !mod.Mixed() {
		return
	}

	device := strings.TrimSpace(free.Manufacturer + " " + free.Model)
	local.Show(caller, local.Consequence{Kind: local.Keys, Subject: "Module " + mod.Name(),
		Text: fmt.Sprintf("It shows HSMs of several makers. The token is created in the first one with an empty slot: %s. "+
			"For another HSM, register its own module, or create the token with its tools and use that.", device)})
}
