package clientcmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/supervise"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func signingRun(a *base.App) *cobra.Command {
	var q api.OpenSigningClientRequest
	c := &cobra.Command{
		Use:   "run CLIENT --for TIME --reason TEXT -- COMMAND...",
		Short: "Request a period for a closed client, run a job in it, and close the client",
		Long: `Request a period for a closed client, wait for the approval, run the command, and close the client.
An API token for this one client is enough: see "keyferry api-tokens create --client". The reason
is shown to the approvers, and is in each record of a use during the period. It gets a random tag,
which tells jobs apart. Jobs of one client take turns.

If the job is stopped while it waits, its request is withdrawn. Later signals are passed on to the
command. The exit status is that of the command, or 1 if the client was not opened or not closed.`,
		Args: cobra.MinimumNArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			length, err := periodFlag(c, "for")
			if err != nil {
				return err
			}

			command := exec.Command(args[1], args[2:]...)
			if _, err := exec.LookPath(args[1]); err != nil { // before anybody is asked to approve
				return base.UsageError("the command cannot be started: %w", err)
			}
			command.Stdin = a.In
			command.Stdout = a.Stdout
			command.Stderr = a.Err

			q.Name = args[0]
			q.Seconds = int(length / time.Second)
			q.Reason += " (job " + strings.ToLower(rand.Text()[:tagLength]) + ")" // or two jobs with one reason would share an approval
			j := &job{a: a, client: api.SigningClientRef{Name: q.Name}}
			return j.run(c.Context(), q, command)
		},
	}

	c.Flags().String("for", "", "how much `time` the command has, such as 30m or 2h")
	c.Flags().StringVar(&q.Reason, "reason", "", "`text` that says what is signed, such as a commit and a file name")
	c.MarkFlagRequired("for")
	c.MarkFlagRequired("reason")
	return base.Plain(c)
}

// tagLength is the length of the random tag of a job, whose characters have five bits each.
const tagLength = 6

// A job is a command that runs within a period of a client.
type job struct {
	a       *base.App
	client  api.SigningClientRef
	nodes   []*api.Client  // the first is the one in use
	signals chan os.Signal // nil until the job has something to clean up
}

func (j *job) run(ctx context.Context, q api.OpenSigningClientRequest, command *exec.Cmd) error {
	if err := j.awaitTurn(ctx); err != nil {
		return err
	}

	opened, err := api.OpenSigningClient.Call(ctx, j.a.Client(), q)
	j.signals = supervise.Signals() // only now, so that Ctrl-C ends the question of a review
	defer signal.Stop(j.signals)

	if request, refused := errors.AsType[*api.Error](err); refused && request.Approval != "" {
		j.a.Note("Waiting, because " + request.Message + ".")
		opened, err = j.awaitPeriod(ctx, request.Approval)
	}
	if err != nil {
		return err
	}

	j.a.Note("The client " + opened.Name + " is open until " + opened.OpenUntil.Local().Format(time.DateTime) + ", for " + q.Reason + ".")
	return j.runInPeriod(ctx, opened, command)
}

// awaitTurn waits while another job has the client. It refuses a client for which an approval would be in vain.
func (j *job) awaitTurn(ctx context.Context) error {
	for {
		c, err := api.GetSigningClient.Call(ctx, j.a.Node, j.client)
		switch {
		case err != nil:
			return err
		case c.InPeriod():
			j.a.NoteOnce("Waiting, because the client " + c.Name + " is open for another job, at most until " + c.OpenUntil.Local().Format(time.DateTime) + ".")
		case !c.Closed:
			return fmt.Errorf(`the client %s is open without an end. If only jobs use it, close it first with "keyferry clients close %[1]s"`, c.Name)
		case c.State != signing.ClientClosed:
			return fmt.Errorf("the client %s cannot be used: %s", c.Name, clientNote(c.ClientStatus))
		default:
			j.useNodes(c.OtherNodes)
			return nil
		}

		time.Sleep(askEvery)
	}
}

func (j *job) runInPeriod(ctx context.Context, opened model.Client, command *exec.Cmd) error {
	status, failure := supervise.Run(command, j.signals)
	if status != 0 && failure == nil {
		failure = fmt.Errorf("the command has ended with the status %d", status)
	}

	err := j.endPeriod(ctx, opened)
	if status != 0 {
		return base.WithStatus(status, errors.Join(failure, err))
	}
	return err
}

// endPeriod closes the client, unless the job's period is over. The client may then be open for the next job.
func (j *job) endPeriod(ctx context.Context, opened model.Client) error {
	q := api.CloseSigningClientRequest{SigningClientRef: j.client, Reason: "the job has ended", Period: opened.Switched.Index}
	closed, err := callPatiently(ctx, j, api.CloseSigningClient, q)
	switch {
	case api.CodeOf(err) == api.Expired:
		j.a.Note("The period had ended before the command finished.")
	case err != nil:
		return fmt.Errorf("the client %s may stay open until %s: %w", opened.Name, opened.OpenUntil.Local().Format(time.DateTime), err)
	case len(closed.Unconfirmed) > 0:
		j.a.Note("The client " + opened.Name + " is closed, but " + words.Unconfirmed(closed.Unconfirmed) + ".")
	default:
		j.a.Note("The client " + opened.Name + " is closed on all nodes.")
	}
	return nil
}
