package situation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// Alerts begin some weeks before an expiry, when an offline machine is probably off. So a ceremony looks ahead to the next one.

const (
	usualInterval = 365 // days between ceremonies, unless a CRL decides
	renewalMargin = 30  // days that a certificate must outlast the next ceremony, so that its successor can be installed
)

// An expiring is a CRL or certificate whose renewal needs this machine.
type expiring struct {
	what    string // the subject of a sentence
	ends    time.Time
	renewal CeremonyLine // without a text
	isCRL   bool
}

// interval returns the most days between two ceremonies: the validity of the shortest CRL.
func (v *Situation) interval() int {
	var days []int
	for _, l := range v.State.ActiveCRLs() {
		if l.Settings.On {
			days = append(days, l.Settings.Days)
		}
	}
	if len(days) == 0 {
		return usualInterval
	}
	return slices.Min(days)
}

// dueStep lists what has to be signed or renewed in this ceremony.
func (v *Situation) dueStep(expiries []expiring) CeremonyStep {
	s := CeremonyStep{Name: "due", Title: "What is due", State: StepDone, task: "do what is due"}
	reported := map[string]bool{} // by the path of its page
	for _, p := range slices.Concat(v.crlProblems(), v.uncoveredProblems(), v.approvedRevocationProblems()) {
		line := CeremonyLine{Text: p.Text, Path: p.Path, Action: p.Action}
		i := slices.IndexFunc(expiries, func(e expiring) bool { return e.renewal.Path == p.Path })
		if i >= 0 && (p.Kind == crlExpires.Code || p.Kind == crlIncomplete.Code) {
			line.Command = expiries[i].renewal.Command
		}
		s.ask(line)
		reported[p.Path] = true
	}

	horizon := v.Now.AddDate(0, 0, v.interval()+renewalMargin)
	var certificates, crls []CeremonyLine
	for _, e := range expiries {
		line := e.renewal
		switch {
		case e.isCRL && !reported[line.Path]:
			line.Text = fmt.Sprintf("%s is valid until %s.", e.what, date(e.ends))
			line.Command = "" // it is no task
			crls = append(crls, line)
		case e.isCRL || e.ends.After(horizon):
		case e.ends.After(v.Now):
			line.Text = fmt.Sprintf("%s expires on %s, and may not last until the next ceremony.", e.what, date(e.ends))
			certificates = append(certificates, line)
		default:
			line.Text = fmt.Sprintf("%s expired on %s.", e.what, date(e.ends))
			certificates = append(certificates, line)
		}
	}

	for _, line := range certificates[:min(len(certificates), maxNamed)] {
		s.ask(line)
	}
	if n := len(certificates) - maxNamed; n > 0 {
		s.ask(CeremonyLine{Text: "Also due: " + words.Plural(n, "more certificate") + ".", Path: "/certificates", Action: "Show certificates"})
	}

	unsigned := v.unsignedCRLs(reported)
	if s.State == StepDone && len(unsigned) == 0 {
		s.say("Nothing is due.")
	}
	s.Lines = slices.Concat(s.Lines, unsigned, crls)
	return s
}

// unsignedCRLs names the CAs whose certificates may name a CRL that Keyferry does not sign. That is no task, because a CA program may sign it.
func (v *Situation) unsignedCRLs(reported map[string]bool) (lines []CeremonyLine) {
	seen := maps.Clone(reported)
	for _, c := range v.State.Issued {
		page := paths.CRL(c.Slot, c.Key)
		if c.NoCRL || c.Until.Before(v.Now) || v.State.CRLs[c.Key].Settings.On || seen[page] {
			continue
		}

		seen[page] = true
		if label, listed := issuing.KeyLabel(v.State, c.Slot, c.Key); listed {
			lines = append(lines, CeremonyLine{Path: page, Action: "Show CRL",
				Text:    fmt.Sprintf("Key %s has signed certificates, but Keyferry signs no CRL for it. If no other program does, switch CRLs on.", label),
				Command: "keyferry keys crl enable " + text.ShellWord(c.Slot) + " " + text.ShellWord(label)})
		}
	}
	return lines
}

// expiries returns what needs this machine to be renewed, the earliest first. What expired before the last ceremony was given up.
func (v *Situation) expiries() []expiring {
	list := slices.Concat(v.keyExpiries(), v.issuedExpiries(), v.machineExpiries())
	givenUp := cmp.Or(state.LastCeremony(v.State), v.State.Cluster.Created)
	list = slices.DeleteFunc(list, func(e expiring) bool { return e.ends.IsZero() || e.ends.Before(givenUp) })

	for _, l := range v.State.ActiveCRLs() {
		label, _ := issuing.KeyLabel(v.State, l.Slot, l.Key)
		list = append(list, expiring{what: "The CRL of key " + label, ends: l.Current.NextUpdate, isCRL: true, renewal: CeremonyLine{
			Command: "keyferry keys crl sign " + text.ShellWord(l.Slot) + " " + text.ShellWord(label), Path: paths.CRL(l.Slot, l.Key), Action: "Show CRL"}})
	}

	slices.SortStableFunc(list, func(a, b expiring) int { return a.ends.Compare(b.ends) })
	return list
}

func (v *Situation) keyExpiries() (list []expiring) {
	for _, slot := range slices.Sorted(maps.Keys(v.State.Slots)) {
		for _, k := range v.certified[slot] {
			own := k.certificates(v.Catalogs[slot]).Own
			if _, destroyed := v.State.Destruction(slot, k.fingerprint); destroyed || len(own) == 0 || v.Rejection(own[0]) != (Rejection{}) {
				continue
			}
			list = append(list, expiring{what: "The certificate of key " + k.label, ends: own[0].Ends,
				renewal: CeremonyLine{Path: paths.Certificate(slot, k.fingerprint), Action: "Renew certificate"}})
		}
	}
	return list
}

// issuedExpiries returns the last certificate that was signed for each subject, unless it is revoked or belongs to a key of this machine.
func (v *Situation) issuedExpiries() (list []expiring) {
	own := map[string]bool{} // by subject
	for slot, keys := range v.certified {
		for _, k := range keys {
			for _, b := range k.certificates(v.Catalogs[slot]).Own {
				own[b.Subject] = true
			}
		}
	}

	last := map[string]model.IssuedCertificate{}
	for _, c := range v.State.Issued {
		_, revoked := v.State.RevocationOf(c.Issuer, c.Serial, c.Subject)
		if name := cmp.Or(c.Subject, "serial number "+c.Serial); !revoked && !own[c.Subject] && c.Until.After(last[name].Until) {
			last[name] = c
		}
	}

	for _, name := range slices.Sorted(maps.Keys(last)) {
		c := last[name]
		label, listed := issuing.KeyLabel(v.State, c.Slot, c.Key)
		if !listed {
			continue
		}

		command := "keyferry keys sign-request " + text.ShellWord(c.Slot) + " " + text.ShellWord(label) + " FILE"
		if c.CA {
			command += " --purpose ca"
		}
		list = append(list, expiring{what: "The certificate for " + name, ends: c.Until, renewal: CeremonyLine{
			Command: command, Path: paths.Certificate(c.Slot, c.Key), Action: "Show CA"}})
	}
	return list
}

// machineExpiries returns the certificates of the machine itself. It renews its TLS certificate at each start.
func (v *Situation) machineExpiries() []expiring {
	list := []expiring{
		{what: "The identity certificate of " + v.Node, ends: v.IdentityEnds[v.Node],
			renewal: CeremonyLine{Command: "keyferry identity renew", Path: showTrust.path, Action: showTrust.action}},
		{what: "The owner certificate", ends: v.OwnerEnds, renewal: CeremonyLine{Path: showTrust.path, Action: showTrust.action}},
	}
	if c := v.Console.Certificate; c != nil {
		list = append(list, expiring{what: "The certificate of WebConf", ends: c.Expires,
			renewal: CeremonyLine{Path: showConsole.path, Action: showConsole.action}})
	}
	return list
}
