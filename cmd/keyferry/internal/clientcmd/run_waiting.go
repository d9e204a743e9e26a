package clientcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/supervise"
	"github.com/keyferry/keyferry/node/access/approvals"
)

const (
	askEvery = time.Second

	// outlastFor is enough for a node to restart, or for the cluster to elect a leader.
	outlastFor = 2 * time.Minute
)

// awaitPeriod waits until a request for a period is decided, and returns the client that it has opened.
func (j job) awaitPeriod(ctx context.Context, id string, signals <-chan os.Signal) (model.Client, error) {
	ref := api.ApprovalRef{ID: id}
	for {
		request, err := callPatiently(ctx, j.a, api.GetApproval, ref)
		if err != nil {
			return model.Client{}, fmt.Errorf("waiting for the request %s: %w", id, err)
		}
		if request.State != model.ApprovalWaiting {
			return j.periodOf(ctx, request)
		}

		select {
		case <-time.After(askEvery):
		case s := <-signals:
			if status := supervise.Status(s); status != 0 {
				return model.Client{}, base.WithStatus(status, j.giveUp(ctx, ref))
			}
		}
	}
}

// periodOf returns the client that a request has opened, or why the job has no period.
func (j job) periodOf(ctx context.Context, request approvals.View) (model.Client, error) {
	if request.State != model.ApprovalUsed {
		why := cmp.Or(request.Result, "nobody has approved it in time")
		return model.Client{}, fmt.Errorf("the command was not run, because the request %s has ended: %s", request.ID, base.Printable(why))
	}

	c, err := callPatiently(ctx, j.a, api.GetSigningClient, j.client)
	if err != nil {
		return model.Client{}, fmt.Errorf("reading the client after the approval: %w", err)
	}
	if !c.InPeriod() || !c.Switched.Time.Equal(request.Ended) {
		return model.Client{}, errors.New("the command was not run, because its period has ended already")
	}
	return c.Client, nil
}

// giveUp leaves neither a request nor a period behind, and returns the error with which the job ends.
func (j job) giveUp(ctx context.Context, ref api.ApprovalRef) error {
	_, err := api.WithdrawApproval.Call(ctx, j.a.Node, ref)
	if err == nil {
		return fmt.Errorf("the job was stopped, and its request %s is withdrawn", ref.ID)
	}

	request, _ := api.GetApproval.Call(ctx, j.a.Node, ref) // it may have been approved in the last moment
	if opened, ended := j.periodOf(ctx, request); ended == nil {
		return errors.Join(errors.New("the job was stopped before its command ran"), j.endPeriod(ctx, opened))
	}
	return fmt.Errorf("the job was stopped, but its request %s was not withdrawn: %w", ref.ID, err)
}

// passing are the codes of failures that may end soon. The empty one is for a node that does not answer.
var passing = []api.Code{"", api.NoLeader, api.Uncertain, api.Behind, api.Unavailable, api.Sealed}

// callPatiently repeats a call while it fails for a passing reason.
func callPatiently[Q, A any](ctx context.Context, a *base.App, op api.Op[Q, A], q Q) (A, error) {
	end := time.Now().Add(outlastFor)
	for {
		answer, err := op.Call(ctx, a.Node, q)
		if err == nil || !slices.Contains(passing, api.CodeOf(err)) || time.Now().After(end) {
			return answer, err
		}

		a.NoteOnce("Trying again: " + base.Printable(err.Error()) + ".")
		time.Sleep(askEvery)
	}
}
