package approvals

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// The detail of a request is hashed into the audit log, so it cannot be extended. These notes have the other settings that decide who
// gets backups and notifications.

func destinationNotes(old, d model.Destination) []string {
	if old.Name == "" {
		return unless(d.HostKey == "", "The server's host key is "+sshFingerprint(d.HostKey)+". Compare it with that on the server.")
	}
	return slices.Concat([]string{"It replaces the destination of this name, whose address is " + old.Address + "."},
		changed("host key", sshFingerprint(old.HostKey), sshFingerprint(d.HostKey)), changed("region", old.Region, d.Region),
		unless(old.Issuers == d.Issuers, otherIssuers), unless(old.Secret == d.Secret, "The nodes log in with another key."))
}

func recipientNotes(old, r model.Recipient) []string {
	if old.Name == "" {
		return nil
	}
	was := strings.TrimSpace(old.Kind + " at " + old.Address + " " + strings.Join(old.To.Items(), ", "))
	return slices.Concat([]string{"It replaces the recipient of this name: " + was + "."},
		changed("sender", old.From, r.From), changed("user", old.User, r.User), changed("encryption", old.TLS, r.TLS),
		unless(old.Issuers == r.Issuers, otherIssuers), unless(old.Secret == r.Secret, "Its password, token or URL was entered again, and may be another one."))
}

func providerNotes(old, p model.Provider) []string {
	notes := []string{"The administrator of " + p.Issuer + " can appear as each account that is bound to it, and then view, activate slots and restart applications."}
	if old.Issuer == "" {
		return notes
	}
	return slices.Concat(notes, changed("issuer", old.Issuer, p.Issuer), changed("client ID", old.ClientID, p.ClientID),
		changed("claim with the groups", old.GroupsClaim, p.GroupsClaim), unless(old.CA == p.CA, otherIssuers),
		unless(old.Secret == p.Secret, "The client secret is another one."))
}

const otherIssuers = "The CA certificates for its server change."

func changed(setting, was, is string) []string {
	return unless(was == is, fmt.Sprintf("The %s changes from %s to %s.", setting, cmp.Or(was, "(not set)"), cmp.Or(is, "(not set)")))
}

func unless(skip bool, note string) []string {
	if skip {
		return nil
	}
	return []string{note}
}

// sshFingerprint returns what ssh-keygen -l prints for a public key. It returns other text unchanged.
func sshFingerprint(key string) string {
	_, encoded, _ := strings.Cut(key, " ")
	blob, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || len(blob) == 0 {
		return key
	}
	sum := sha256.Sum256(blob)
	return "SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:])
}
