package rehearsal

import (
	"context"
	"errors"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

var reusingNames = activity{"using the names of a destroyed key",
	"The HSM probably keeps destroyed keys, as a Securosys Primus does with key invalidation. " +
		"Have its officer purge a key before you restore it there, and purge the keys of this test, too"}

// receiveDestroyed is receive for keys that were destroyed on this token. If the token refuses them but accepts them under temporary names, it
// must still be reserving their old names, and the error says so.
func (s *side) receiveDestroyed(ctx context.Context, at rewrap.Address, c syncpkg.Content) error {
	refused := s.receive(ctx, at, c, (*hsm.Import).Unwrap)
	if _, byModule := errors.AsType[*hsm.Error](refused); !byModule || hsm.IsFull(refused) {
		return s.failed(receiving, refused)
	}
	if s.receive(ctx, at, c, (*hsm.Import).Try) != nil {
		return s.failed(receiving, refused)
	}
	return s.failed(reusingNames, errors.New("it takes the keys only with another label and ID ("+brief(refused)+")"))
}
