package outbound

import (
	"cmp"
	"context"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
)

// DestinationSettings describe a destination for backups. One that exists keeps each setting that is left out, unless it becomes another kind.
type DestinationSettings struct {
	Address string `json:"address"` // A directory, https://host/bucket/prefix for S3, or sftp://user@host/directory.

	Region          *string `json:"region,omitzero"`            // For S3. The default is the one in an address of AWS, otherwise us-east-1.
	AccessKeyID     string  `json:"access_key_id,omitzero"`     // For S3.
	SecretAccessKey string  `json:"secret_access_key,omitzero"` // For S3.
	Issuers         *string `json:"issuers,omitzero"`           // For S3: CA certificates in PEM format, if the nodes do not trust the store.

	HostKey *string `json:"host_key,omitzero"` // For SFTP: the public key of the server, as ssh-keyscan prints it.

	// An SFTP key stays. So does an access key that is left out, unless the server changes. The default is true, except for an SFTP
	// key that a removed node may know.
	KeepSecrets *bool `json:"keep_secrets,omitzero"`

	Version *uint64 `json:"version,omitzero"` // The version to replace, or 0 for a new name. The default is any.
}

// SetDestination adds a destination for all nodes, or changes the one with this name.
func (m *Manager) SetDestination(ctx context.Context, caller callers.Caller, name string, q DestinationSettings) (model.Destination, error) {
	now := m.h.State()
	old := now.Destinations[name]
	d, s, err := q.destination(name, old)
	if err != nil {
		return d, err
	}
	if err := cmp.Or(m.checkFixed(d), checkNew("destination", name, q.Version, old.Saved), m.checkAllowed("address", d.Address)); err != nil {
		return d, err
	}

	kind := KindOf(d.Address)
	kept, missing := m.vault.get(old.Secret)

	// Stored secrets are kept only if that cannot disclose them to another server. s has the secrets that were entered now.
	switch stays := given(q.KeepSecrets, !KeyIsExposed(now, old)) && missing == nil && kind == KindOf(old.Address); {
	case kind == SFTP && stays: // no server learns the private key
		s = kept
		d.Secret = old.Secret
		d.PublicKey = old.PublicKey
		d.KeyAfter = old.KeyAfter
	case kind == SFTP:
		d.KeyAfter = lastRetired(now)
		if s.SSHKey, d.PublicKey, err = newSSHKey(name); err != nil {
			return d, err
		}
	case kind == S3 && s == secrets{} && stays && serverOf(d.Address) == serverOf(old.Address):
		s = kept
		d.Secret = old.Secret
	case kind == S3 && s.AccessKeyID == "":
		return d, invalid("access_key_id", "enter the ID of the access key")
	case kind == S3 && s.AccessKey == "":
		return d, invalid("secret_access_key", "enter the secret access key")
	}

	if err := backupTarget(d, s, &fileWriter{}).Check(); err != nil {
		return d, invalid("address", "%v", err)
	}

	now.Spare(&d)
	cmd := &commands.SetDestination{Destination: d, Replaces: q.Version}
	if err := m.save(ctx, caller, cmd, s, &cmd.Destination.Secret); err != nil {
		return d, err
	}
	return m.h.State().Destinations[name], nil
}

// destination checks each field, takes those that are left out from old, and separates the secrets.
func (q DestinationSettings) destination(name string, old model.Destination) (d model.Destination, s secrets, err error) {
	d = model.Destination{Name: name, Address: strings.TrimSpace(q.Address)}
	s = secrets{AccessKeyID: strings.TrimSpace(q.AccessKeyID), AccessKey: strings.TrimSpace(q.SecretAccessKey)}
	kind := KindOf(d.Address)
	if kind != KindOf(old.Address) {
		old = model.Destination{}
	}

	d.Region = strings.TrimSpace(given(q.Region, old.Region))
	trusted := given(q.Issuers, old.Issuers)
	server := given(q.HostKey, old.HostKey)
	switch {
	case kind == "":
		return d, s, invalid("address", "the address must be an absolute path, https://host/bucket/prefix for S3, or sftp://user@host/directory")
	case kind != S3 && (d.Region+trusted != "" || s != secrets{}):
		return d, s, invalid("address", "a region, an access key and CA certificates are only for an S3 store, whose address begins with https://")
	case kind != SFTP && server != "":
		return d, s, invalid("address", "a host key is only for an SFTP server, whose address begins with sftp://")
	case kind == Directory:
		d.Address = filepath.Clean(d.Address)
	case kind == SFTP:
		d.HostKey, err = hostKey(server)
	default:
		d.Address = strings.TrimRight(d.Address, "/")
		d.Issuers, err = issuers(trusted)
	}

	if u, err := url.Parse(d.Address); kind != Directory && (err != nil || u.RawQuery+u.Fragment != "") {
		return d, s, invalid("address", "the address must have the form %s://host/path, without a query", strings.Split(d.Address, ":")[0])
	}
	return d, s, cmp.Or(checkName(name), err, checkSecret("access_key_id", s.AccessKeyID), checkSecret("secret_access_key", s.AccessKey))
}

// checkFixed refuses a destination that this node would ignore.
func (m *Manager) checkFixed(d model.Destination) error {
	if f := Replacement(m.Fixed(), d); f != nil {
		return invalid("name", "the destination %s in the configuration file of %s has this name or address", f.Name, m.node)
	}
	if d.Name == backups.BuiltIn {
		return invalid("name", "%s is the built-in destination in the data directory: choose another name", d.Name)
	}
	return nil
}

// RemoveDestination removes a destination from all nodes. The backups in it stay.
func (m *Manager) RemoveDestination(ctx context.Context, caller callers.Caller, name string) error {
	return m.apply(ctx, caller, &commands.RemoveDestination{Name: name})
}
