package outbound

import (
	"crypto/ed25519"
	"encoding/pem"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"golang.org/x/crypto/ssh"
)

// newSSHKey creates the key with which all nodes log in, so that no private key has to pass through a browser.
func newSSHKey(name string) (private, public string, err error) {
	pub, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return "", "", err
	}
	block, err := ssh.MarshalPrivateKey(key, "")
	if err != nil {
		return "", "", err
	}
	authorized, err := ssh.NewPublicKey(pub)
	if err != nil {
		return "", "", err
	}
	return string(pem.EncodeToMemory(block)), strings.TrimSpace(string(ssh.MarshalAuthorizedKey(authorized))) + " keyferry-" + name, nil
}

// KeyIsExposed reports whether a node has left the cluster since the SSH key of a destination was created. That machine may still have the key.
func KeyIsExposed(s *state.State, d model.Destination) bool {
	return d.PublicKey != "" && d.KeyAfter != lastRetired(s)
}

// lastRetired changes whenever a node leaves, whether by a removal, a forced recovery or a restore. Unlike a time, it needs no true clocks.
func lastRetired(s *state.State) string {
	retired := s.Cluster.Retired
	if len(retired) == 0 {
		return ""
	}
	return retired[len(retired)-1]
}
