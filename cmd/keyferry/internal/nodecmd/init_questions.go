// This file asks a person at a terminal for the choices of a new node that are hard to change later.

package nodecmd

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/members/nodekey"
)

// askOwnerPlace returns an error with the steps to take if the owner key must never be on a node.
func askOwnerPlace(ctx context.Context, a *base.App, cluster string) error {
	if !a.IsWatched() {
		return nil
	}

	s, err := api.GetStatus.Call(ctx, a.Client(), api.None{})
	if err != nil || s.Member { // the call that creates the cluster then says what is wrong
		return nil
	}

	a.Note("The owner key certifies nodes, so in production it belongs on an offline machine.")
	a.Note("If it begins here, other nodes can join at once, and one trip to that machine later replaces it for all of them.")
	if here, err := a.Offer("Begin with the owner key on this node?"); here || err != nil {
		return err
	}

	return fmt.Errorf(`no cluster was created yet. To begin with an offline owner key:
  1. here:                    keyferry identity gen-csr --file request.pem
  2. on the offline machine:  keyferry identity sign --requests request.pem --cluster %[1]s --file answer.pem --module LIBRARY
  3. here:                    keyferry init --name %[1]s --identity answer.pem`, text.ShellWord(cluster))
}

// offerTPM offers the TPM only after the recovery code, because nothing else brings back the codes that are lost with a TPM.
func offerTPM(ctx context.Context, a *base.App, hasRecoveryCode bool) error {
	if !a.IsWatched() {
		return nil
	}

	s, err := api.GetStatus.Call(ctx, a.Client(), api.None{})
	if err != nil || s.Sealing.Protector != model.ByFile {
		return err
	}

	const exposed = "Anyone who has this disk can read the authentication codes that the node stores"
	if s.Sealing.NoTPM != "" {
		a.Note(exposed + ", and " + s.Sealing.NoTPM + ".")
		a.Note(`To protect them, see "keyferry protect --help". Nodes that join afterwards follow your choice.`)
		return nil
	}
	if !hasRecoveryCode {
		a.Note(exposed + `. Once you have the recovery code, run "keyferry protect tpm".`)
		return nil
	}

	a.Note(exposed + ", unless its TPM protects them.")
	a.Note(nodekey.LostTPM)
	if use, _ := a.Offer("Use the TPM, here and on the nodes that join?"); !use {
		return nil
	}
	if err := protectNew(ctx, a, model.ByTPM); err != nil {
		return fmt.Errorf(`the cluster was created, but "keyferry protect tpm" has failed: %w`, err)
	}
	return nil
}

// offerPassphrase has a person choose a passphrase if the cluster uses them, and otherwise says why the node differs from the others.
func offerPassphrase(ctx context.Context, a *base.App, followed node.Followed) error {
	if followed.WhyNot == "" {
		return nil
	}

	if followed.Chosen == model.ByPassphrase && a.IsWatched() {
		if now, _ := a.Offer("Other nodes protect their stored codes with a passphrase, which is needed at each start. Choose one now?"); now {
			if err := protectNew(ctx, a, model.ByPassphrase); err != nil {
				return fmt.Errorf(`the node has joined, but "keyferry protect passphrase" has failed: %w`, err)
			}
			return nil
		}
	}

	a.Note("The stored codes of this node are not protected: " + followed.WhyNot + ".")
	return nil
}

// protectNew protects the node key of a node that has just entered its cluster.
func protectNew(ctx context.Context, a *base.App, by string) error {
	v, err := setProtection(ctx, a, by)
	if err == nil {
		a.Note("The stored codes are encrypted with " + v.Where + ".")
	}
	return err
}
