package node

import (
	"crypto/x509"

	"github.com/keyferry/keyferry/internal/peer/memberfile"
	"github.com/keyferry/keyferry/node/store"
)

// checkName refuses the data of a member that has another name. A record that cannot be read is reported where it is used.
func checkName(s *store.Store, cfg Config) error {
	rec, err := store.Get[identityRecord](s, store.Identity, store.Single)
	if err != nil || !rec.Complete || rec.Leaving {
		return nil
	}
	pic, err := x509.ParseCertificate(rec.Identity)
	if err != nil {
		return nil
	}
	return memberfile.CheckName(cfg.Dir, pic.Subject.CommonName, cfg.Name)
}

// recordName records the node's name and addresses, which then no longer follow the host name. A full disk must not prevent a start.
func (n *Node) recordName(rec identityRecord) {
	note := memberfile.Note{Name: n.cfg.Name, PeerAddress: n.cfg.PeerAddress, WebURL: n.cfg.WebURL, Module: rec.Module, Token: rec.Serial}
	if m, err := n.module(rec.Module); err == nil {
		note.Library = m.Path()
	}
	if err := memberfile.Write(n.cfg.Dir, note); err != nil {
		n.log.Warn("the name and addresses of this node cannot be recorded in its data directory", "error", err)
	}
}
