package config

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
)

// Backup is a destination for the backups of this node.
type Backup struct {
	Name         string `toml:"name" comment:"name that pages show"`
	Directory    string `toml:"directory,omitempty" comment:"existing directory, best on another machine; Keyferry removes old backups of this node there"`
	OtherMachine bool   `toml:"other_machine,omitempty" comment:"count it as on another machine, although it is a local file system or a loopback address"`

	S3              string `toml:"s3,omitempty" comment:"instead of directory: an S3-compatible store, as https://host/bucket/prefix"`
	Region          string `toml:"region,omitempty" comment:"region of the S3 store; default: the one in an address of AWS, otherwise us-east-1"`
	CredentialsFile string `toml:"credentials_file,omitempty" comment:"file with aws_access_key_id and aws_secret_access_key, not accessible to all users"`
	Profile         string `toml:"profile,omitempty" comment:"profile in credentials_file; default: the one named default, or the only one"`
	CAFile          string `toml:"ca_file,omitempty" comment:"file with the issuer of the store's certificate, if this machine does not trust it"`

	SFTP    string `toml:"sftp,omitempty" comment:"instead of directory: an SFTP server, as sftp://user@host/directory"`
	KeyFile string `toml:"key_file,omitempty" comment:"file with the private SSH key, not accessible to all users"`
	HostKey string `toml:"host_key,omitempty" comment:"public key of the SFTP server, as ssh-keyscan shows it"`
}

func checkBackups(targets []Backup) error {
	seen := map[string]bool{}
	for _, b := range targets {
		if err := model.CheckNodeName(b.Name); err != nil {
			return fmt.Errorf("name of [[backup]]: %w", err)
		}
		where := b.Directory + b.S3 + b.SFTP
		if seen[b.Name] || seen[where] {
			return fmt.Errorf("[[backup]] %q: there is another one with the same name or address", b.Name)
		}
		seen[b.Name] = true
		seen[where] = true
		if err := backups.DestinationConfig(b).Check(); err != nil {
			return fmt.Errorf("[[backup]] %q: %w", b.Name, err)
		}
	}

	return nil
}
