package backupcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
)

// The recovery code confirms the owner that the cluster has when it is entered. While the owner is being replaced, that is the previous one.

// ownerPatience is how long "backup code --again" waits for a new owner. Nodes that are online need a few seconds.
const ownerPatience = 15 * time.Second

// awaitedNodes returns the nodes that a replacement of the owner waits for. It returns none if the node does not say.
func awaitedNodes(ctx context.Context, cl *api.Client) []string {
	ids, err := api.GetIdentities.Call(ctx, cl, api.None{})
	if err != nil {
		return nil
	}
	return ids.Awaited
}

// awaitOwner waits until no replacement of the owner is under way, for at most ownerPatience.
func awaitOwner(ctx context.Context, cl *api.Client) {
	ctx, cancel := context.WithTimeout(ctx, ownerPatience)
	defer cancel()

	for len(awaitedNodes(ctx, cl)) > 0 {
		select {
		case <-ctx.Done():
			return
		case <-time.After(250 * time.Millisecond):
		}
	}
}

// ownerFinding says why the code that was just entered has not confirmed the new owner, or returns "".
func ownerFinding(ctx context.Context, cl *api.Client) string {
	const command = `"keyferry backup code --again"`
	if awaited := awaitedNodes(ctx, cl); len(awaited) > 0 {
		return fmt.Sprintf("the code has not confirmed the new owner, which has yet to certify %s. "+
			"Once it has, automatic backups stop until you run %s", text.And(awaited), command)
	}

	v, err := api.GetBackupStatus.Call(ctx, cl, api.None{})
	if err == nil && v.Code != nil && !v.Code.Confirmed {
		return "the owner of the cluster was replaced just after you entered the code. Automatic backups stop until you run " + command
	}
	return ""
}

// OfferToConfirmOwner leads from a new owner to the recovery code, if that has yet to confirm it: a person is asked, and a script gets a note.
func OfferToConfirmOwner(ctx context.Context, a *base.App) error {
	const later = `Automatic backups wait until you enter the recovery code with "keyferry backup code --again".`
	awaitOwner(ctx, a.Client())
	v, err := api.GetBackupStatus.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return fmt.Errorf("the certificates are installed, but the state of the recovery code is not known: %w", err)
	}
	if v.Code == nil || v.Code.Confirmed {
		return nil
	}

	if !a.IsWatched() {
		a.Note(later)
		return nil
	}
	if now, _ := a.Offer("Automatic backups wait until the recovery code confirms the new owner. Enter it now?"); !now {
		a.Note(later)
		return nil
	}
	if err := enterCode(ctx, a); err != nil {
		return fmt.Errorf("the owner was replaced, but \"keyferry backup code --again\" has failed: %w", err)
	}
	return nil
}
