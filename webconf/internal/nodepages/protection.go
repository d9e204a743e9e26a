package nodepages

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

type protectionView struct {
	Node    string
	Sealing nodekey.Sealing
	File    string // with the passphrase; the configuration names it
	Nodes   []protectedNode
	Min     int // characters of a passphrase

	OnNodes base.NodeChoice // for the TPM
	LostTPM string
}

// A protectedNode is what a node says protects its key.
type protectedNode struct {
	Name, Path, Word string
	Slots            []string // whose codes it stores
}

// NewProtectionView returns what protects the key of each node.
func NewProtectionView(v *situation.Situation, sealing nodekey.Sealing, cfg nodekey.SealConfig) protectionView {
	p := protectionView{Node: v.Node, Sealing: sealing, File: cfg.PassphraseFile, Min: nodekey.MinPassphrase, LostTPM: nodekey.LostTPM}
	stored := map[string][]string{}
	for _, label := range v.SlotLabels() {
		for _, name := range v.Tokens(label).Where(situation.Token.Stored).Nodes() {
			stored[name] = append(stored[name], label)
		}
	}
	for _, name := range v.Names() {
		protector := v.State.Nodes[name].Protector
		if name == v.Node {
			protector = sealing.Protector
		}
		p.Nodes = append(p.Nodes, protectedNode{name, v.PageOn(name, "/protection"), base.ProtectorWord(protector), stored[name]})
	}
	return p
}

func protectionPage(c *base.Call) error { return showProtection(c, nil) }

func showProtection(c *base.Call, f *base.Form) error {
	n := c.Member.Node()
	v := NewProtectionView(c.Glance(), n.Sealing(), n.SealConfig())
	v.OnNodes = c.ChooseNodes("tpm", func(node string) base.NodeOffer {
		switch protector := c.Member.State().Nodes[node].Protector; {
		case protector == model.ByTPM:
			return base.NodeOffer{Cannot: "uses its TPM"}
		case node == v.Node && v.Sealing.NoTPM != "":
			return base.NodeOffer{Cannot: "cannot use a TPM"}
		case protector == model.ByFile:
			return base.NodeOffer{Selected: v.Sealing.NoTPM == ""} // the machines of a cluster are usually alike
		case node == v.Node:
			return base.NodeOffer{Note: "in place of its passphrase"}
		}
		return base.NodeOffer{Cannot: "has a passphrase: log in at its own address"}
	})
	return c.Show(base.Page{Name: "protection", Title: "Protection of stored codes", Nav: "/hsm", Live: true, Form: f, Data: v})
}

// protectByTPM replaces a passphrase only for a person who is logged in on this node.
func protectByTPM(c *base.Call) (err error) {
	f := c.ReadForm("tpm")
	c.ExtendDeadline(base.UploadTime) // each slot gets a new code
	if c.Via == nil {
		err = c.Member.Protect(c.Request().Context(), c.Caller(), model.ByTPM, nil)
	} else {
		err = c.Member.UseTPM(c.Request().Context(), c.Caller())
	}
	if err != nil {
		return c.ShowAgain(f, "", err, showProtection)
	}
	return showProtected(c)
}

func protect(c *base.Call) error {
	f := c.ReadForm("protect", "passphrase", "again")
	by := f.Text("by")
	if by == model.ByPassphrase {
		if err := nodekey.CheckPassphrase(f.Code("passphrase")); err != nil {
			f.Fail("passphrase", "%s", words.Sentence(err.Error()))
		}
		f.Twice("passphrase", "again", "passphrase")
	}
	if !f.OK() {
		return showProtection(c, f)
	}

	c.ExtendDeadline(base.UploadTime) // each slot gets a new code
	if err := c.Member.Protect(c.Request().Context(), c.Caller(), by, f.Code("passphrase")); err != nil {
		field := ""
		if by == model.ByPassphrase {
			field = "passphrase"
		}
		return c.ShowAgain(f, field, err, showProtection)
	}
	return showProtected(c)
}

func showProtected(c *base.Call) error {
	if len(c.Member.OldCodes()) > 0 {
		c.Warn("Some generated codes could not be replaced yet, so the earlier node key still opens them. See the alerts.")
	}
	return c.Done("/protection", fmt.Sprintf("The stored codes on %s are now protected by %s.", c.Member.Name(), c.Member.Node().Sealing().Where))
}
