package backupcmd

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

var errOwnerUnconfirmed = errors.New(`it is intact but cannot be restored: the recovery code had not been entered again since the cluster got a new owner. ` +
	`Run "keyferry backup code --again", and use a later backup`)

// A backupVerification holds the results of the checks that need no recovery code.
type backupVerification struct {
	Cluster  string           `json:"cluster"`
	Node     string           `json:"node"`
	Created  time.Time        `json:"created"`
	Program  string           `json:"program"`
	Owner    string           `json:"owner"`
	Anchored bool             `json:"anchored"` // the owner is the one that was given, or that of the node
	Parts    []backup.Part    `json:"parts"`
	LeftOut  []backup.LeftOut `json:"left_out"`
}

func backupVerify(a *base.App) *cobra.Command {
	var owner string
	c := &cobra.Command{
		Use:   "verify FILE",
		Short: "Verify a backup, offline and without the recovery code",
		Long: `Verify that a backup is complete and unchanged, and which node signed it. This needs no daemon, no
cluster and no recovery code. With --owner, give the owner certificate of your cluster, and get it from
someone you trust, not from where the backup came. Without it, the command asks the node for its owner.

The exit status is 1 if the file is damaged, belongs to another owner than --owner, or cannot be
restored because the recovery code had not confirmed a new owner. It is 3 if the backup lacks keys of
its node, such as those of a closed slot, or if neither --owner nor the node confirms its owner. Only
"keyferry backup drill" tests whether the keys can be restored.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			v, err := verifyBackup(args[0], owner)
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}

			var unanchored error
			if owner == "" {
				unanchored = checkOwnerOfNode(c.Context(), a.Client(), v.Owner)
				v.Anchored = unanchored == nil
			}

			err = a.Print(v, func(row func(...any)) {
				row("Cluster", v.Cluster)
				row("Created", v.Created.Format(time.RFC3339)+" by "+v.Node+", Keyferry "+v.Program)
				for _, p := range v.Parts {
					row("Contains", p.Name, formatSize(p.Size))
				}

				for _, l := range v.LeftOut {
					row("Not included", fmt.Sprintf("%s of slot %s: %s", words.KeysLeftOut(l), l.Slot, l.Why))
				}

				row("Signature", "valid: identity key of node "+v.Node)
				switch {
				case owner != "":
					row("Owner certificate", "the one that you gave")
				case v.Anchored:
					row("Owner certificate", "the one of this cluster")
				default:
					row("Owner certificate", v.Owner)
				}
			})
			if err != nil {
				return err
			}

			if unanchored != nil {
				err = a.Found(c, "%v", unanchored)
			}
			return errors.Join(err, lackingKeys(a, c, v.LeftOut))
		},
	}

	c.Flags().StringVar(&owner, "owner", "", "`file` with the owner certificate of the cluster")
	return base.AddCheckFlag(c, "the backup lacks keys, or its owner is not confirmed")
}

// checkOwnerOfNode returns why the node does not confirm that a fingerprint is that of its owner certificate, or nil.
func checkOwnerOfNode(ctx context.Context, cl *api.Client, fingerprint string) error {
	var encoded bytes.Buffer
	if err := base.CopyFile(ctx, cl, api.DownloadOwnerCertificate, api.None{}, &encoded); err != nil {
		return errors.New("the backup is intact, but anyone could have created it: no node says who the owner of your cluster is, so give --owner")
	}

	block, _ := pem.Decode(encoded.Bytes())
	if block == nil {
		return errors.New("the node has sent no owner certificate, so give --owner")
	}
	owner, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return fmt.Errorf("reading the owner certificate of the node: %w", err)
	}

	if identity.Fingerprint(owner) != fingerprint {
		return errors.New("the backup is intact, but of another cluster, or of an earlier owner of this one. To verify it for that owner, give --owner")
	}
	return nil
}

func verifyBackup(path, owner string) (v backupVerification, err error) {
	file, size, err := files.OpenSeekable(path)
	if err != nil {
		return v, err
	}
	defer file.Close()

	f, err := backup.Read(file, size)
	if err != nil {
		return v, err
	}

	m := f.Manifest
	v = backupVerification{Cluster: m.Cluster.Name, Node: m.Node, Created: m.Created, Program: m.Program,
		Owner: identity.Fingerprint(f.Owner), Parts: m.Parts, LeftOut: m.LeftOut}
	// Vouch lets the recovery code prove which cluster a backup belongs to. Without it, the backup cannot be restored.
	if len(m.Vouch) == 0 {
		return v, errOwnerUnconfirmed
	}
	if owner == "" {
		return v, nil
	}

	poc, err := base.ReadOwner(owner)
	if err != nil {
		return v, err
	}
	if !poc.Equal(f.Owner) {
		return v, fmt.Errorf("it is complete, but of another cluster: its owner certificate is %s, and you gave %s", v.Owner, identity.Fingerprint(poc))
	}
	v.Anchored = true
	return v, nil
}
