package world

import "github.com/keyferry/keyferry/tools/explore/p11child"

var keyTaken = Kind{"the code of a slot takes a key out of its domain", false}

func (w *World) InDomain(slot string) bool { return w.Domain && slot == SlotNames[1] }

// checkDomain: the code takes no key out of a domain. It takes those of the other slot, so that a failure means something.
func (w *World) checkDomain(v *View) error {
	for at, t := range v.tokens {
		for _, k := range w.Keys {
			switch h, has := t[k.Fingerprint]; {
			case !has || k.Slot != at.Slot || k.Kind == p11child.Symmetric: // domains do not protect it
			case w.InDomain(k.Slot) && h.taken:
				return w.Broken(keyTaken, "%s on %s", k, at.Node)
			case !w.InDomain(k.Slot) && !k.Stays() && !h.taken:
				return w.Broken(NotSettled, "the explorer cannot take %s on %s, which nothing protects", k, at.Node)
			}
		}
	}
	return nil
}
