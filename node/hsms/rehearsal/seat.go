package rehearsal

import (
	"context"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/tokens"
)

var describing = activity{"checking the serial number and limits", "If the device is connected, " + tellProject}

// checkSeat fails if the cluster would refuse to record the token. The owner chooses the names of the slot and the module later.
func (s *side) checkSeat(ctx context.Context) error {
	info, err := s.Module().Info(ctx)
	if err != nil {
		return s.failed(describing, err)
	}

	i := slices.IndexFunc(info.Tokens, func(t hsm.TokenInfo) bool { return t.Serial == s.Serial || hsm.Address(t.Number, t.Label) == s.Serial })
	if i < 0 {
		return s.failed(describing, &hsm.Error{Code: hsm.NoToken, Detail: "the module no longer shows it under the same serial number"})
	}
	return s.failed(describing, tokens.CheckRecordable("slot", "module", info.Tokens[i]))
}
