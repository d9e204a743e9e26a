package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/state"
)

func putEscrowedRules(c *commands.PutEscrowed) Rules {
	return scriptable(ofSlot(c.Escrowed.Slot, c.Key), noEffects)
}

func dropEscrowedRules(c *commands.DropEscrowed) Rules {
	return scriptable(ofKey(c.Key), effects{also: destroyActs}) // it may be the last copy
}

func reportEscrowedRules() Rules { return report(noScope) }

func addMasterRules(c *commands.AddMaster) Rules { return scriptable(ofSlot(c.Slot, c.Key), noEffects) }

func activateMasterRules(c *commands.ActivateMaster) Rules {
	return scriptable(ofKey(c.Key), noEffects)
}

func removeMasterRules(c *commands.RemoveMaster) Rules {
	return scriptable(ofKey(c.Key), effects{Access: forCommand(c, removeMasterAddedAccess)})
}

// removeMasterAddedAccess returns the clients that gain the key once it has its ordinary purpose. That matters because the key still
// opens the copies in earlier backups.
func removeMasterAddedAccess(c *commands.RemoveMaster, s *state.State) []access.Change {
	slot := s.Escrow.Masters[c.Key].Slot
	if s.Replays(earlier.RemovedMastersGiveNoAccess) {
		return nil
	}
	if !s.ListsKey(slot, c.Key) || s.CheckMasterUnused(c.Key) != nil {
		return nil
	}
	ordinary := commands.SetPurpose{Slot: slot, Key: c.Key, Use: state.KindOfUse(s.HeldPurpose(slot, c.Key))}
	return slices.DeleteFunc(setPurposeAddedAccess(&ordinary, s), func(c access.Change) bool { return c.Way != access.Client })
}

func setEscrowSlotRules(c *commands.SetEscrowSlot) Rules {
	opensCopies := func(s *state.State) []access.Change { return s.EscrowAccess(s.Slots[c.Slot]) }
	return scriptable(naming(c.Slot), effects{Access: opensCopies})
}
