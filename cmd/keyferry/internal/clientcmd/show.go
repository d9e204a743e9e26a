package clientcmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func signingShow(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "show CLIENT",
		Short: "Show a client with its machine or copies, its nodes and its last use",
		Args:  cobra.ExactArgs(1),
		RunE: base.Call(a, api.GetSigningClient, base.FromArgs(signingClientRef), func(c api.GetSigningClientResponse, row func(...any)) {
			row("Client", c.Name)
			showState(c.ClientStatus, row)
			row("Slot", c.Slot)
			row("Keys", words.ClientKeys(c.Client))
			row("Purposes", strings.Join(c.Uses, ","))
			row("Rights", strings.Join(c.Granted(), ","))
			if c.May(model.RightCreate) {
				row("New keys", cmp.Or(c.NewKeys, strictest))
			}

			row("Record", recordWords(c.Client))
			row("Valid until", c.Until.Local().Format(time.DateTime))
			m := c.Machine
			switch {
			case c.OnNodes:
				row("Runs on", cmp.Or(strings.Join(c.ReadyNodes(), ","), "no node"))
				setupRows(c.Client, c.Setup, row)
			case c.Replicas:
				showReplicas(c.ClientStatus, row)
			case c.Enrolled():
				row("Machine", fmt.Sprintf("%s, enrolled from %s on %s", m.Name, m.Address, m.Enrolled.Local().Format(time.DateOnly)))
				row("Certificate until", m.Certificate.Until.Local().Format(time.DateTime))
			}

			if c.Code.Works(time.Now()) {
				row("Enrollment code until", c.Code.Until.Local().Format(time.DateTime))
			}

			for _, n := range c.Nodes {
				row("Node "+n.Node, contactWords(n.Contact))
			}

			for _, w := range c.Warnings {
				row("Warning", w)
			}
			failureRows(c, row)
		}),
	}
}

func showState(c signing.ClientStatus, row func(...any)) {
	if c.State == signing.ClientClosed && c.InDoubt() {
		row("State", "closed, "+signing.WhyClosed(c.Client))
	} else {
		row("State", cmp.Or(clientNote(c), strings.ReplaceAll(string(c.State), "-", " ")))
	}

	when := c.Switched.Time.Local().Format(time.DateTime)
	switch {
	case c.Switched.Time.IsZero():
	case c.Switched.By == "":
		row("Closed", when+", at the end of its period")
	case c.Closed:
		row("Closed", when+" by "+c.Switched.By)
	default:
		row("Opened", when+" by "+c.Switched.By)
	}
	if c.Switched.Reason != "" {
		row("Reason", c.Switched.Reason)
	}
}

func showReplicas(c signing.ClientStatus, row func(...any)) {
	m := c.Machine
	if !c.Enrolled() {
		row("Credential", "for replicas; not created yet")
		return
	}

	row("Credential", "for replicas, until "+m.Certificate.Until.Local().Format(time.DateTime))
	if time.Now().Before(m.Previous.Until) {
		row("Previous credential", "until "+m.Previous.Until.Local().Format(time.DateTime)+", or the next replacement")
	}
	if c.CredentialAdvice != "" {
		row("Warning", c.CredentialAdvice)
	}

	row("Copies in contact", len(c.Copies))
	for _, k := range c.Copies {
		row("Copy "+k.Name, fmt.Sprintf("from %s, %s credential, last contact %s", k.Address, m.Which(k.Certificate), base.Ago(k.Seen)))
	}
}
