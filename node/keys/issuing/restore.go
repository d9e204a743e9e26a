package issuing

import (
	"context"
	"errors"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/node/base/acts"
)

// RestoreCertificate gives a key that has no real certificate the one from a backup, which is first in chain. It needs the permission and
// the approvals of an import. If the backup is foreign, this cluster has never checked the chain, so it counts as one from a file.
func (i *Issuing) RestoreCertificate(ctx context.Context, caller callers.Caller, slot, fingerprint string, chain [][]byte, foreign bool) error {
	err := i.install(ctx, caller, slot, fingerprint, chain, Consent{Replaces: NoCertificate}, !foreign)
	if _, unconfirmed := errors.AsType[*Unconfirmed](err); unconfirmed { // a restore has no flag that confirms this
		return acts.Refuse("its certificate has consequences that a person must confirm: restore it in a terminal, or in WebConf")
	}
	return err
}
