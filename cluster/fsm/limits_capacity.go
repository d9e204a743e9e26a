package fsm

// The lists in the State are bounded. This file reports how full they are, so that people learn of a limit before commands are refused,
// and keeps a part of some lists free for people.

// A Capacity says how full one of the state's bounded lists is.
type Capacity struct {
	Refusal string // the code with which a command is refused when the list is full; empty if no command is refused
	Slot    string // set if each slot has such a list
	Name    string // what it lists, in the plural
	Used    int
	Limit   int
	WayOut  string // how to make room
}

// NearlyFull reports whether four fifths are used. Programs are refused only later: see withoutReserve.
func (c Capacity) NearlyFull() bool { return c.Used*5 >= c.Limit*4 }

// withoutReserve returns how much of a list programs may fill. The last tenth is for people.
func withoutReserve(limit int) int { return limit * 9 / 10 }

// Capacities returns the lists that can fill up unnoticed. TestEachLimitHasAWayOut names the others.
func (s *State) Capacities() []Capacity {
	var orders, tokens, requests int
	for _, d := range s.Destroyed {
		if !s.spareOrder(d) {
			orders++
		}
	}

	for _, a := range s.Accounts {
		tokens += len(a.APITokens)
	}

	for _, a := range s.Approvals {
		if a.StateAt(s.lastTime()) == ApprovalWaiting {
			requests++
		}
	}

	crls := s.ActiveCRLs()
	_, mostRevoked := s.revocationLimits()
	list := []Capacity{
		{"crls-full", "", "keys with CRLs", len(crls), maxCRLs, "Switch off the CRLs that are no longer used."},
		{"destroyed-full", "", "destroyed keys", orders, maxDestroyed, `Activate the slots on the nodes that have yet to destroy keys. ` +
			`A security officer can forget old orders with "keyferry keys forget-destroyed".`},
		{"", "", "vanished keys", len(s.Vanished), maxVanished, "Restore them, or confirm their loss."},
		{"accepted-full", "", "accepted keys", len(s.Accepted), maxAccepted, "Destroy the keys that are no longer used, or withdraw their acceptance."},
		{"escrow-full", "", "keys in escrow", len(s.Escrow.Keys), maxEscrowed, "Remove the keys from escrow that are no longer needed."},
		{"exported-full", "", "records of exported keys", len(s.Exported), maxExported, "They are never removed, so no further key can be exported then."},
		{"nodes-full", "", "nodes", len(s.Nodes), maxNodes, "Remove the nodes that are no longer used."},
		{"stolen-full", "", "stolen nodes", len(s.Stolen), maxStolen, "Once it is full, remove such nodes without declaring them stolen."},
		{"slots-full", "", "slots", len(s.Slots), maxSlots, "Remove the slots that are no longer used."},
		{"removed-full", "", "removed slots", len(s.Removed), maxRemoved, `A security officer can forget some with "keyferry slots forget".`},
		{"accounts-full", "", "accounts", len(s.Accounts), maxAccounts, "Remove the accounts of people who have left."},
		{"api-tokens-full", "", "API tokens", tokens, maxAPITokens, "Revoke the API tokens that are no longer used."},
		{"requests-full", "", "open requests for approval", requests, maxApprovals, "Approve, reject or withdraw them."},
		{"apps-full", "", "applications", len(s.Apps), maxApps, "Remove the applications that are no longer used."},
		{"signing-full", "", "clients", len(s.SigningClients), maxClients, "Revoke the clients that are no longer used."},
		{"cards-full", "", "smart cards for backups", len(s.Backup.Cards.Known), maxBackupCards, "Remove the cards that are no longer used."},
		{"actions-full", "", "running actions", len(s.Acts), maxActs, "Start the nodes that have stopped during actions, or remove them."},
	}

	for _, label := range sorted(s.Slots) {
		var keys, changes int
		for _, inv := range s.Keys[label] {
			changes = max(changes, inv.orderBytes()>>10)
			keys = max(keys, inv.List().Len())
		}

		revocations := 0
		for _, l := range crls {
			if l.Slot == label {
				revocations = max(revocations, len(l.Revocations))
			}
		}

		former := s.Slots[label].Former
		const forget = `A security officer can forget them with "keyferry slots forget".`
		list = append(list,
			Capacity{"keys-full", label, "keys", keys, maxKeys, "Destroy the keys that are no longer used, or create new keys in another slot."},
			Capacity{"orders-full", label, "KiB of waiting changes to certificates and keys", changes, maxOrderBytes >> 10, "Activate the slot on all its nodes."},
			Capacity{"revocations-full", label, "certificates that one CA key has revoked", revocations, mostRevoked,
				"Let a CA program continue that CRL, and switch it off in Keyferry."},
			Capacity{"former-full", label, "removed tokens", len(former.Tokens), maxFormerTokens, forget},
			Capacity{"former-full", label, "keys of removed tokens", len(former.Keys), maxFormerKeys, forget})
	}

	return list
}

// checkReserve refuses an act of a program that would use the reserve of a list.
func (s *State) checkReserve(c *BeginAct, m Meta) error {
	if s.replays(listsLackReserve) {
		return nil
	}
	if enderOf(m.Actor) == EndedByPerson {
		return nil
	}
	if len(s.Acts) >= withoutReserve(maxActs) {
		return refuse("reserved", "running actions")
	}
	if (c.Act == keyCreate || c.Act == keyImport) && s.Keys[c.Slot][m.Node].List().Len() >= withoutReserve(maxKeys) {
		return refuse("reserved", "keys in slot "+c.Slot)
	}
	return nil
}
