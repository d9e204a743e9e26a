package describecmd

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/plan"
	"github.com/keyferry/keyferry/node/access/review"
)

// errOnlyReviewed stops a call after its dry run.
var errOnlyReviewed = errors.New("only reviewed")

// preview returns the steps of the plan, with the reviews of those that can be made now.
func (r *run) preview(ctx context.Context) Report {
	report := Report{Changes: []Change{}, Notes: r.plan.Notes}
	for _, s := range r.plan.Steps {
		change := r.outcome(s)
		if change.State == statePlanned {
			r.foresee(ctx, s, &change)
		}
		report.Changes = append(report.Changes, change)
	}

	r.app.Result = report
	return report
}

// foresee adds the result of a step's dry run to its change.
func (r *run) foresee(ctx context.Context, s plan.Step, change *Change) {
	_, err := s.Call(ctx, r.app.Node.Reviewing(func(o *api.Operation, dryRun api.DryRun, _ bool) (api.Consent, error) {
		if !o.IsRisky() {
			return api.Consent{}, errOnlyReviewed
		}

		consequences, err := dryRun(nil)
		if err != nil {
			return api.Consent{}, err
		}
		change.Review = &consequences
		r.shown[consequences.Digest+consequences.Loss] = true
		return api.Consent{}, errOnlyReviewed
	}))

	switch {
	case errors.Is(err, errOnlyReviewed):
	case api.CodeOf(err) == api.Denied: // a pipeline may compare with fewer rights than it applies
		change.Reason = "There is no review for this caller: " + err.Error()
	default:
		change.State = stateRefused
		change.Reason = refusalText(s, err)
	}
}

// asks reports whether a person confirms the changes.
func (r *run) asks() bool { return !r.yes && r.app.IsWatched() }

// confirmPlan shows a person the plan, and asks.
func (r *run) confirmPlan(ctx context.Context) error {
	if !r.asks() || !slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.Call != nil }) {
		return nil
	}

	r.print(r.preview(ctx))
	return r.app.Agree("Make these changes?", "--yes")
}

// reviewer returns the api.Reviewer for a change, which it gives its review. A person is asked for each consequence that the plan has not
// shown. A script is held to the same as with other commands: it needs --yes for an explicit review, and the ID of a loss.
func (r *run) reviewer(change *Change) api.Reviewer {
	return func(o *api.Operation, dryRun api.DryRun, _ bool) (api.Consent, error) {
		if !o.IsRisky() {
			return api.Consent{}, nil
		}

		consequences, err := dryRun(nil)
		switch code := api.CodeOf(err); {
		case code == api.Denied: // the call itself follows, so that the audit log has its refusal
			return api.Consent{Digest: noDigest}, nil
		case err != nil:
			return api.Consent{}, err
		}

		change.Review = &consequences
		switch {
		case r.asks():
			return r.consent(*change, consequences)
		case consequences.Explicit && !r.yes:
			return api.Consent{}, &api.Error{Code: api.Refused, Message: consequences.Paragraph() + " To confirm, add --yes"}
		}
		return api.Consent{}, nil
	}
}

// noDigest is the digest of no review.
const noDigest = "none"

// consent asks the person, unless they have seen these consequences.
func (r *run) consent(change Change, consequences review.Review) (api.Consent, error) {
	if consequences.Asks() && !r.shown[consequences.Digest+consequences.Loss] {
		r.printChange(change)
		if r.app.Agree("Make this change?", "--yes") != nil {
			r.declined = errors.New("this change and those after it were not made")
		}
		r.shown[consequences.Digest+consequences.Loss] = true
	}
	return api.Consent{Digest: cmp.Or(consequences.Digest, noDigest), Loss: consequences.Loss}, r.declined
}
