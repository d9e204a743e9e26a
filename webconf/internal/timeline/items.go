package timeline

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/keys/crlwatch"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// For returns the timeline for a user, or nil if nothing expires. s must be that user's situation, and r its register.
func For(s *situation.Situation, r *register.Register, user model.Actor) *Timeline {
	return certificatesOf(r, s.Now).complete(s, user)
}

// certificates is the part of a timeline that comes from the register. It is not changed once it is built.
type certificates struct {
	line    Timeline
	caNames map[string]string // by fingerprint
}

func certificatesOf(r *register.Register, now time.Time) *certificates {
	c := &certificates{line: Timeline{now: now}, caNames: r.CANames()}
	c.line.addCertificates(r)
	return c
}

// complete returns a timeline with these certificates and all else that expires, or nil if it would be empty.
func (c *certificates) complete(s *situation.Situation, user model.Actor) *Timeline {
	t := &Timeline{now: s.Now, Upcoming: slices.Clone(c.line.Upcoming), Unknown: c.line.Unknown}
	for _, l := range c.line.Lanes {
		t.Lanes = append(t.Lanes, new(*l))
	}

	t.addCRLs(s, c.caNames)
	t.addClients(s.State)
	t.addTokens(authn.ListTokens(s.State, user, s.Node, s.Now), user)
	t.addIdentities(s)

	t.finish()
	if len(t.Lanes) == 0 {
		return nil
	}
	return t
}

// Path returns the address of the page that shows the item.
func (i Item) Path() string {
	switch c := i.certificate; {
	case c == nil:
		return i.path
	case c.Kind == register.OfKey:
		return paths.Key(c.Slot, c.Key)
	}
	return i.certificate.ListPath()
}

func (t *Timeline) newLane(title, path string) *Lane {
	l := &Lane{Title: title, Path: path}
	t.Lanes = append(t.Lanes, l)
	return l
}

// tone returns the tone of something whose expiry is a problem.
func (t *Timeline) tone(ends time.Time, due bool) string {
	switch {
	case !ends.After(t.now):
		return words.Bad
	case due:
		return words.Warn
	}
	return calm
}

func (t *Timeline) addCertificates(r *register.Register) {
	authorities := t.newLane("CAs", "/certificates#cas")
	others := t.newLane("Certificates", "/certificates#all")

	inTable := map[*register.Certificate]bool{} // of the CAs
	var list []*register.Certificate            // the CAs first, so that they stand for their copies in other slots
	for _, a := range r.Authorities() {
		inTable[a.Certificate] = true
		list = append(list, a.Certificate)
	}
	for _, c := range r.All {
		if !inTable[c] {
			list = append(list, c)
		}
	}

	shown := map[string]bool{} // by SHA-256
	for _, c := range list {
		if c.State == register.Unknown {
			t.Unknown++
		}
		if !c.Watched(t.now) || c.Endless() || c.Renewed() || shown[c.SHA256] {
			continue
		}
		if c.SHA256 != "" {
			shown[c.SHA256] = true
		}

		item := Item{Kind: "Certificate", Name: c.Name, Ends: c.Until, Tone: t.tone(c.Until, c.State == register.Expiring), certificate: c}
		if c.CA {
			item.Kind = "CA certificate"
		}
		if inTable[c] {
			t.add(authorities, item)
		} else {
			t.add(others, item)
		}
	}
}

func (t *Timeline) addCRLs(s *situation.Situation, caNames map[string]string) {
	closed := register.ClosedSlots(s)
	lane := t.newLane("CRLs", "/certificates#cas")
	for _, l := range s.State.ActiveCRLs() {
		ends := l.Current.NextUpdate
		if ends.IsZero() {
			continue
		}

		// Nodes renew a list at half of its validity, so one that is due was not renewed.
		due := issuing.CRLDue(l.Current, t.now)
		label, _ := issuing.KeyLabel(s.State, l.Slot, l.Key)
		t.add(lane, Item{Kind: "CRL", Name: cmp.Or(caNames[l.Key], label), Ends: ends, Tone: t.tone(ends, due), path: paths.CRL(l.Slot, l.Key),
			Automatic: l.Settings.Automatic && !due && !l.MayLackParts() && !s.State.Unconfirmed(l) && !closed[l.Slot]})
	}

	for _, l := range s.EndingCRLs() {
		ends := l.Current.NextUpdate
		if t.now.Sub(ends) < register.Grace {
			label, _ := issuing.KeyLabel(s.State, l.Slot, l.Key)
			t.add(lane, Item{Kind: "Last CRL", Name: cmp.Or(caNames[l.Key], label), Ends: ends, Tone: t.tone(ends, issuing.CRLDue(l.Current, t.now)),
				path: paths.CRL(l.Slot, l.Key)})
		}
	}

	shown := map[string]time.Time{} // by issuer, because several slots can watch one list
	for _, w := range crlwatch.Statuses(s.State, "", t.now) {
		if !w.NextUpdate.Equal(shown[w.Fingerprint]) && !w.NextUpdate.IsZero() {
			shown[w.Fingerprint] = w.NextUpdate
			t.add(lane, Item{Kind: "Watched CRL", Name: cmp.Or(caNames[w.Fingerprint], w.Issuer), Ends: w.NextUpdate, Tone: t.tone(w.NextUpdate, w.Due),
				path: paths.WatchedCRLs})
		}
	}
}

// credentialWarning is the time before its end from which a client or an API token is marked, but only in the last third of its life.
const credentialWarning = 10 * day

// addCredential adds a client or an API token. They are often meant to end, so an expired one is no problem.
func (t *Timeline) addCredential(lane *Lane, item Item, created time.Time) {
	switch left := item.Ends.Sub(t.now); {
	case left < -register.Grace:
		return
	case left <= 0:
		item.Tone = words.Mute
	case left < min(credentialWarning, item.Ends.Sub(created)/3):
		item.Tone = words.Warn
	default:
		item.Tone = calm
	}
	t.add(lane, item)
}

func (t *Timeline) addClients(s *state.State) {
	lane := t.newLane("Clients", "/signing-clients")
	for _, name := range slices.Sorted(maps.Keys(s.Clients)) {
		c := s.Clients[name]
		t.addCredential(lane, Item{Kind: "Client", Name: name, Ends: c.Until, path: paths.SigningClient(name)}, c.Created)
	}
}

func (t *Timeline) addTokens(tokens []authn.Token, user model.Actor) {
	lane := t.newLane("API tokens", "/account")
	for _, token := range tokens {
		if token.Pending {
			continue
		}

		item := Item{Kind: "API token", Name: token.Name, Ends: token.Expires, path: "/account"}
		if token.Account != user.Name {
			item.Name += " of " + token.Account
			item.path = paths.Person(token.Account)
			lane.Path = "/people"
		}
		t.addCredential(lane, item, token.Created)
	}
}

func (t *Timeline) addIdentities(s *situation.Situation) {
	lane := t.newLane("Node identities", "/identity")
	add := func(kind, name string, ends time.Time) {
		if !ends.IsZero() {
			t.add(lane, Item{Kind: kind, Name: name, Ends: ends, Tone: t.tone(ends, ends.Sub(t.now) < node.CertificateWarning), path: lane.Path})
		}
	}

	for _, name := range s.Names() {
		add("Node identity", name, s.IdentityEnds[name])
	}
	add("Owner certificate", "Cluster owner", s.OwnerEnds)
}
