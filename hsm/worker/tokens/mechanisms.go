// This file keeps the descriptions of a network HSM's mechanisms, each of which costs a round trip. They follow from firmware and
// policy, as the list of mechanisms does. So callers still ask for that list, and another list discards the descriptions.

package worker

import (
	"slices"
	"sync"

	"github.com/miekg/pkcs11"
)

// mechanismInfos holds what an open token has said about the mechanisms in list.
type mechanismInfos struct {
	mu     sync.Mutex
	list   []uint
	byType map[uint]pkcs11.MechanismInfo
}

// mechanismInfo describes the mechanism i of a list that the token in a slot has just returned.
func (w *worker) mechanismInfo(slot uint, list []*pkcs11.Mechanism, i int) (pkcs11.MechanismInfo, error) {
	t := w.openTokenInSlot(slot)
	if t == nil || !w.profile.Networked {
		return w.lib.GetMechanismInfo(slot, list[i:i+1])
	}

	numbers := make([]uint, len(list))
	for n, m := range list {
		numbers[n] = m.Mechanism
	}

	known := &t.mechanisms
	known.mu.Lock()
	defer known.mu.Unlock()
	if !slices.Equal(known.list, numbers) {
		known.list = numbers
		known.byType = map[uint]pkcs11.MechanismInfo{}
	}
	if info, ok := known.byType[numbers[i]]; ok {
		return info, nil
	}

	info, err := w.lib.GetMechanismInfo(slot, list[i:i+1])
	if err == nil {
		known.byType[numbers[i]] = info
	}
	return info, err
}
