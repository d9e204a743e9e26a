package node

import (
	"crypto/x509"

	"github.com/keyferry/keyferry/node/base/store"
)

// checkName refuses a data directory whose identity certificate names another node than the configuration does. A record that cannot
// be read is reported where it is used.
func checkName(s *store.Store, cfg Config) error {
	rec, err := store.Get[identityRecord](s, store.Identity, store.Single)
	if err != nil || !rec.Complete || rec.Leaving {
		return nil
	}
	certificate, err := x509.ParseCertificate(rec.Identity)
	if err != nil {
		return nil
	}
	return store.CheckMemberName(cfg.Dir, certificate.Subject.CommonName, cfg.Name)
}

// recordName writes the member file in the data directory. The file has the node's name and addresses, which from then on no longer
// follow the host name, and the module, serial number and PKCS#11 library of its admin token. A failure is only logged, because a full
// disk must not prevent a start.
func (n *Node) recordName(rec identityRecord) {
	note := store.MemberFile{Name: n.cfg.Name, PeerAddress: n.cfg.PeerAddress, WebURL: n.cfg.WebURL, Module: rec.Module, Token: rec.Serial}
	if m, err := n.module(rec.Module); err == nil {
		note.Library = m.Path()
	}
	if err := store.WriteMemberFile(n.cfg.Dir, note); err != nil {
		n.log.Warn("the name and addresses of this node cannot be recorded in its data directory", "error", err)
	}
}
