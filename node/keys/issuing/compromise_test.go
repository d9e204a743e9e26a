package issuing

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestCompromiseOfEntriesThatNameNoKey(t *testing.T) {
	const keyCompromise, superseded = 1, 4
	held := func(key string, c model.CertificateSummary) model.Held {
		return model.Held{Fingerprint: key, Summaries: model.ListOf(c)}
	}

	s := &state.State{
		CRLs: map[string]model.CRL{"ca": {Slot: "CA", Key: "ca", Revocations: []model.Revocation{
			{Issuer: "name", Serial: "1", Reason: keyCompromise},
			{Issuer: "name", Serial: "2", Reason: keyCompromise},
			{Issuer: "name", Serial: "3", Reason: superseded},
		}}},
		Issued: []model.IssuedCertificate{
			{Key: "ca", Serial: "1", Certified: "issued"},
			{Key: "ca", Serial: "3", Certified: "replaced"},
			{Key: "another CA", Serial: "1", Certified: "same number"},
		},
		Keys: map[string]map[string]model.Inventory{"web": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{
			"on a token": held("on a token", model.CertificateSummary{Issuer: "name", Serial: "2"}),
			"same ID":    held("same ID", model.CertificateSummary{Issuer: "name", Serial: "2", Foreign: true}),
		})}},
	}

	for key, want := range map[string]bool{"issued": true, "on a token": true, "replaced": false, "same number": false, "same ID": false, "": false} {
		if got := compromiseIn(s, "web", key) != nil; got != want {
			t.Errorf("the key %q counts as compromised: %t", key, got)
		}
	}
}

func TestWhoCanDeclareAKeyCompromised(t *testing.T) {
	for name, c := range map[string]struct {
		key, slot, ca, caName string // the compromised key, and who revokes
		barred, stops         bool   // in the slot "online"; what is below the key
	}{
		"a stranger, of a root":     {"root", "test", "test", "Test", false, false},
		"a namesake, of a root":     {"root", "test", "test", "Root", false, false},
		"a stranger, of a CA":       {"issuing", "test", "test", "Test", false, false},
		"a namesake of its issuer":  {"issuing", "test", "test", "Root", false, false},
		"its issuer":                {"issuing", "offline", "root", "Root", true, true},
		"its slot":                  {"issuing", "online", "neighbor", "Neighbor", true, true},
		"a stranger, of a stranger": {"outside", "test", "test", "Test", true, false},
	} {
		for _, named := range []string{c.key, ""} {
			briefs := map[string]*Brief{
				"root":    {CA: true, Key: "root", CAName: "Root", Issuer: "Root", Serial: "1"},
				"issuing": {CA: true, Key: "issuing", CAName: "Issuing", Issuer: "Root", Serial: "2"},
				"outside": {CA: true, Key: "outside", CAName: "Outside", Issuer: "Outside", Serial: "3"},
			}
			holding := func(b *Brief) map[string]model.Inventory {
				own := model.CertificateSummary{CA: true, CAName: b.CAName, Issuer: b.Issuer, Serial: b.Serial}
				keys := map[string]model.Held{b.Key: {Fingerprint: b.Key, Summaries: model.ListOf(own)}}
				return map[string]model.Inventory{"node1": model.Inventory{}.WithKeys(keys)}
			}

			entry := model.Revocation{Issuer: c.caName, Serial: "9", Reason: 1, Compromised: named}
			s := &state.State{
				Keys: map[string]map[string]model.Inventory{"offline": holding(briefs["root"]), "online": holding(briefs["issuing"])},
				CRLs: map[string]model.CRL{c.ca: {Slot: c.slot, Key: c.ca, Revocations: []model.Revocation{entry}}},
				Issued: []model.IssuedCertificate{
					{Key: "root", Issuer: "Root", Serial: "2", Certified: "issuing"},
					{Key: c.ca, Issuer: c.caName, Serial: "9", Certified: c.key},
				},
			}

			h := NewHierarchy(s, importTime)
			if barred := compromiseIn(s, "online", c.key) != nil; barred != c.barred || (h.Compromise(c.key) != nil) != c.barred {
				t.Errorf("%s: barred: %t; listed as %v", name, barred, h.Compromise(c.key))
			}
			if stops := h.Rejected(briefs[c.key]); stops != c.stops {
				t.Errorf("%s: the CA stops: %t", name, stops)
			}
			if compromiseIn(s, c.slot, c.key) == nil {
				t.Errorf("%s: the slot that has revoked certifies the key again", name)
			}
		}
	}
}

func TestNewReasonKeepsACompromise(t *testing.T) {
	imported := model.Revocation{Serial: "1", Reason: 1}
	recorded := model.Revocation{Serial: "1", Reason: 1, Compromised: "key"}
	const superseded = 4

	for name, c := range map[string]struct {
		before    model.Revocation
		key, want string
		protocol  int
		refused   bool
	}{
		"a known key":       {imported, "key", "key", model.ProtocolCRLDefaults, false},
		"an unknown key":    {imported, "", "", model.ProtocolCRLDefaults, true},
		"during an upgrade": {imported, "key", "", model.ProtocolCRLDefaults - 1, true},
		"recorded before":   {recorded, "", "", model.ProtocolCRLDefaults, false},
		"no compromise":     {model.Revocation{Serial: "1"}, "key", "", model.ProtocolCRLDefaults, false},
	} {
		s := &state.State{Nodes: map[string]model.Node{"node1": {Protocol: c.protocol}}}
		l := model.CRL{Revocations: []model.Revocation{c.before}}
		entry, err := entryFor(s, l, Issued{Serial: "1", key: c.key}, superseded)
		if entry.Compromised != c.want || (err != nil) != c.refused {
			t.Errorf("%s: %+v, %v", name, entry, err)
		}
	}
}
