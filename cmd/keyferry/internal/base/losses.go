package base

import "github.com/keyferry/keyferry/cluster/model"

// IsReviewed reports whether the next call shows its consequences to a person, or is a dry run.
func (a *App) IsReviewed() bool { return a.Review.Ask || a.Review.DryRun }

// ConfirmByReview lets the review confirm a removal that a script confirms with a flag. The call then has the ID of the loss in the review,
// or says that there was none, so the node refuses any loss that the person has not seen.
func (a *App) ConfirmByReview() {
	if a.IsReviewed() && a.Loss == "" {
		a.Loss = model.NoLoss
	}
}

// ConfirmLoss asks whether to go on after a text that describes a loss, unless --accept-loss has its ID. Later calls accept that loss. Without
// an ID, only --yes can replace the answer.
func (a *App) ConfirmLoss(text, id string) error {
	if id == "" {
		return a.Agree(text, "--yes")
	}
	if model.AcceptsLoss(a.Loss, id) {
		return nil
	}

	if err := a.Agree(text, "--accept-loss "+id); err != nil {
		return err
	}
	a.Loss = id
	return nil
}
