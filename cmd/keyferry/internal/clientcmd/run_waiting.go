package clientcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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

// errStopped is the error of a job that a signal has ended.
var errStopped = errors.New("the job was stopped")

// pause waits before the next call. Its error has the exit status for a signal.
func (j *job) pause() error {
	select {
	case <-time.After(askEvery):
	case s := <-j.signals:
		if status := supervise.Status(s); status != 0 {
			return base.WithStatus(status, errStopped)
		}
	}
	return nil
}

// awaitPeriod waits until a request for a period is decided, and returns the client that it has opened.
func (j *job) awaitPeriod(ctx context.Context, id string) (model.Client, error) {
	ref := api.ApprovalRef{ID: id}
	for {
		request, err := callPatiently(ctx, j, api.GetApproval, ref)
		if err == nil && request.State != model.ApprovalWaiting {
			return j.periodOf(ctx, request)
		}
		if err == nil {
			j.a.NoteOnce(request.Stalled)
			err = j.pause()
		}

		switch {
		case errors.Is(err, errStopped):
			return model.Client{}, base.WithStatus(base.ExitStatus(err), j.giveUp(ctx, ref))
		case err != nil:
			return model.Client{}, fmt.Errorf("waiting for the request %s: %w", id, err)
		}
	}
}

// periodOf returns the client that a request has opened, or why the job has no period.
func (j *job) periodOf(ctx context.Context, request approvals.View) (model.Client, error) {
	if request.State != model.ApprovalUsed {
		why := cmp.Or(request.Result, "nobody has approved it in time")
		return model.Client{}, fmt.Errorf("the command was not run, because the request %s has ended: %s", request.ID, base.Printable(why))
	}

	c, err := callPatiently(ctx, j, api.GetSigningClient, j.client)
	if err != nil {
		return model.Client{}, fmt.Errorf("reading the client after the approval: %w", err)
	}
	if !c.InPeriod() || !c.Switched.Time.Equal(request.Ended) {
		return model.Client{}, errors.New("the command was not run, because its period has ended already")
	}
	return c.Client, nil
}

// giveUp leaves neither a request nor a period behind, and returns the error with which the job ends.
func (j *job) giveUp(ctx context.Context, ref api.ApprovalRef) error {
	_, err := callPatiently(ctx, j, api.WithdrawApproval, ref)
	if err == nil {
		return fmt.Errorf("the job was stopped, and its request %s is withdrawn", ref.ID)
	}

	request, _ := api.GetApproval.Call(ctx, j.nodes[0], ref) // it may have been approved in the last moment
	if opened, ended := j.periodOf(ctx, request); ended == nil {
		return errors.Join(errors.New("the job was stopped before its command ran"), j.endPeriod(ctx, opened))
	}
	return fmt.Errorf("the job was stopped, but its request %s was not withdrawn: %w", ref.ID, err)
}

// passing are the codes of failures that may end soon. The empty one is for a node that does not answer.
var passing = []api.Code{"", api.NoLeader, api.Uncertain, api.Behind, api.Unavailable, api.Sealed}

// useNodes lets a job that works over the network continue on other nodes.
func (j *job) useNodes(urls []string) {
	j.nodes = []*api.Client{j.a.Node}
	if !j.a.Node.IsRemote() {
		return
	}

	for _, url := range urls {
		if other, err := j.a.Node.At(url); err == nil {
			j.nodes = append(j.nodes, other)
		}
	}
}

// callPatiently repeats a call, on one node after the other, while it fails for a passing reason.
func callPatiently[Q, A any](ctx context.Context, j *job, op api.Op[Q, A], q Q) (A, error) {
	end := time.Now().Add(outlastFor)
	for {
		answer, err := op.Call(ctx, j.nodes[0], q)
		if err == nil || !slices.Contains(passing, api.CodeOf(err)) || time.Now().After(end) {
			return answer, err
		}

		j.a.NoteOnce("Trying again: " + err.Error() + ".")
		j.nodes = append(j.nodes[1:], j.nodes[0])
		if err := j.pause(); err != nil {
			return answer, err
		}
	}
}
