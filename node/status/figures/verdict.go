package figures

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// verdict summarizes whether the keys are usable and backed up. It is no better than the worst alert, and green only if
// nothing is unknown. A rehearsal has no verdict, which people could take for that of the real cluster.
func (c *Cluster) verdict(alerts []situation.Alert) words.Mark {
	if c.v.State.IsRehearsal() {
		return Neutral("This is a rehearsal. Its result says which keys are restored.")
	}
	if c.Ceremony != nil {
		return c.ceremonyVerdict(alerts)
	}

	m := c.keyVerdict()
	if c.v.Comparing && c.v.Current() {
		m = Mark(Worse(m.Tone, mute), "At the last comparison: "+m.Word)
	}

	if !alerted(alerts) {
		if unknown := c.unknown(); m.Tone == ok && unknown != "" {
			return Mark(mute, m.Word+" "+unknown)
		}
		return m
	}

	if m.Tone == ok {
		m.Word += " Something else needs attention."
	}
	return Mark(Worse(m.Tone, alerts[0].Severity), m.Word)
}

// alerted reports whether there is an alert other than a note. The most severe one comes first.
func alerted(alerts []situation.Alert) bool { return len(alerts) > 0 && !alerts[0].Note() }

// ceremonyVerdict says whether an offline machine can be switched off. It is no better than the worst alert.
func (c *Cluster) ceremonyVerdict(alerts []situation.Alert) words.Mark {
	switch {
	case alerted(alerts) && c.Ceremony.IsOpen():
		return Mark(alerts[0].Severity, c.Ceremony.Summary)
	case alerted(alerts):
		return Mark(alerts[0].Severity, "Something needs attention before you switch this machine off.")
	case c.Ceremony.IsOpen() || !c.v.Verified():
		return Neutral(c.Ceremony.Summary)
	}
	return Mark(ok, c.Ceremony.Summary)
}

// unknown says what could be wrong although there is no alert, or returns "".
func (c *Cluster) unknown() string {
	unlisted := slices.IndexFunc(c.Slots, c.unlisted)
	switch unheard := situation.SomeNodes(c.v.Unheard()); {
	case unlisted >= 0:
		return fmt.Sprintf("The keys of slot %s are not known until a node has listed them.", c.Slots[unlisted].Label)
	case c.Keys.Updating > 0:
		return "A change is being copied to other nodes."
	case len(unheard) > 0:
		return fmt.Sprintf("The problems of %s are not known yet.", unheard)
	}

	return ""
}

// unlisted reports whether some node has a slot, but none has listed its keys yet.
func (c *Cluster) unlisted(s Slot) bool {
	for _, inv := range c.v.State.Keys[s.Label] {
		if inv.List().Len() > 0 || !inv.Reported.IsZero() {
			return false
		}
	}
	return s.Tokens() > 0 && s.Keys.All == 0
}

// keyVerdict says whether the keys are usable, and then whether they are backed up. It does not consider alerts.
func (c *Cluster) keyVerdict() words.Mark {
	k := c.Keys
	switch {
	case !c.v.Current():
		return Mark(bad, "It is not known whether all keys are usable and backed up.")
	case c.Backups.Coverage.Restoring:
		return Mark(bad, "The keys of the lost cluster are not all restored yet.")
	case k.Vanished > 0:
		return Mark(bad, KeysAre(k.Vanished)+" on no node any more.")
	case k.All == 0 && slices.ContainsFunc(c.Slots, func(s Slot) bool { return len(s.Active) < s.Tokens() }):
		return Mark(mute, "No keys are known, but not all slots can be checked now.")
	case k.All == 0:
		return Neutral("There are no keys yet.")
	}

	use := useVerdict(k)
	backups := c.Backups.UnlessFollowing(c.Backups.verdict())
	switch {
	case backups.Word == "" && k.Usable == k.All && k.Impaired == 0:
		return Mark(ok, use.Word+" and backed up.")
	case backups.Word == "" && k.All == 1:
		backups.Word = "It is backed up."
	case backups.Word == "":
		backups.Word = "All are backed up."
	case c.Backups.follows:
		backups.Word += " A backup follows."
	}

	return Mark(Worse(use.Tone, backups.Tone), use.Word+". "+backups.Word)
}

// useVerdict says whether the keys are usable, without a full stop. Keys in a closed slot are named as such, and never as unusable.
func useVerdict(k situation.KeyCounts) words.Mark {
	closed := k.Resting + k.Waiting
	var m words.Mark
	switch {
	case k.Unusable == k.All:
		return Mark(bad, "No key is usable now")
	case k.Unusable > 0:
		m = Mark(bad, fmt.Sprintf("%d of %d keys %s not usable on any node", k.Unusable, k.All, words.Are(k.Unusable)))
	case closed == k.All:
		m = Mark(ok, allKeysAre(k.All)+" "+situation.InClosedSlot)
	case closed > 0:
		m = Mark(ok, KeysAre(k.Usable)+" usable")
	default:
		m = Mark(ok, allKeysAre(k.All)+" usable")
	}

	joint := ", and"
	if k.Impaired > 0 && k.Unusable == 0 {
		m = Mark(warn, m.Word+", but "+faults(k))
		joint = "."
	}
	if closed > 0 && closed < k.All {
		m.Word += fmt.Sprintf("%s %d %s %s", joint, closed, words.Are(closed), situation.InClosedSlot)
	}
	if k.Waiting > 0 {
		m.Tone = bad
	}
	return m
}

// faults names the keys that some nodes cannot use, with the numbers and words of the figure of the keys.
func faults(k situation.KeyCounts) string {
	var list []string
	parts := k.Faults()
	for _, p := range parts {
		// Keys in a closed slot can be missing too, so an equal number alone does not show that these are the usable keys.
		allUsable := len(parts) == 1 && p.Count == k.Usable && k.Impaired == k.Usable
		if p.Count < k.All && !allUsable {
			p.State = fmt.Sprintf("%d %s %s", p.Count, words.Are(p.Count), p.State)
		}
		list = append(list, p.State)
	}
	return words.And(list)
}

func allKeysAre(n int) string {
	switch n {
	case 1:
		return "The only key is"
	case 2:
		return "Both keys are"
	}
	return fmt.Sprintf("All %d keys are", n)
}

// KeysAre returns the beginning of a sentence, such as "2 keys are".
func KeysAre(n int) string { return words.Plural(n, "key") + " " + words.Are(n) }
