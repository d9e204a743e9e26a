package worker

import (
	"github.com/keyferry/keyferry/hsm"
)

// probe queries the module's capabilities. It never calls C_InitToken, which needs no session and may destroy a token.
func (w *worker) probe(hsm.Empty) (hsm.ProbeReply, error) {
	w.mu.Lock()
	busy := len(w.open) > 0
	w.mu.Unlock()
	if busy {
		return hsm.ProbeReply{}, &hsm.Error{Code: hsm.Internal, Detail: "a module is probed before a token is open"}
	}
	reply := hsm.ProbeReply{Mechanisms: map[uint][]uint{}}
	err := w.writing(func() (err error) {
		if reply.Info, err = w.describe(); err != nil {
			return err
		}
		reply.Missing = w.direct.missing()
		for _, t := range reply.Info.Tokens {
			list, err := w.ctx.GetMechanismList(t.SlotID)
			if err != nil {
				continue // the token is gone, or reports nothing before it is initialized
			}
			for _, m := range list {
				reply.Mechanisms[t.SlotID] = append(reply.Mechanisms[t.SlotID], m.Mechanism)
			}
		}
		return nil
	})
	return reply, failure("module", err)
}
