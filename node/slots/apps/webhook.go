package apps

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/httpclient"
	"github.com/keyferry/keyferry/syncpkg"
)

// SignatureHeader carries a webhook's signature: a detached JWS (RFC 7515, appendix F) by the node's
// identity key over the body, byte by byte.
const SignatureHeader = "Keyferry-Signature"

// A webhookCall is the body of a webhook.
type webhookCall struct {
	Event       string    `json:"event"` // always "application.restart" so far
	ID          string    `json:"id"`    // unique, so that the receiver can ignore duplicates
	Time        time.Time `json:"time"`
	Cluster     string    `json:"cluster"`
	Node        string    `json:"node"`
	Application string    `json:"application"`
	Slots       []string  `json:"slots"`
	Reason      string    `json:"reason"`
}

func (a *Apps) webhook(name string) (WebhookConfig, error) {
	list := a.targets().Webhooks
	i := slices.IndexFunc(list, func(w WebhookConfig) bool { return w.Name == name })
	if i < 0 {
		return WebhookConfig{}, fmt.Errorf("the configuration of node %s has no [[webhook]] %q", a.h.Name(), name)
	}
	return list[i], nil
}

// callWebhook asks another program to restart an application.
func (a *Apps) callWebhook(ctx context.Context, app model.App, reason string) error {
	name := app.Restart.Target
	cfg, err := a.webhook(name)
	if err != nil {
		return err
	}
	client, err := httpclient.Client(cfg.CAFile, identity.Authorities)
	if err != nil {
		return fmt.Errorf("webhook %s: %w", name, err)
	}
	body, err := json.Marshal(webhookCall{Event: "application.restart", ID: model.NewID(), Time: time.Now().UTC().Truncate(time.Second),
		Cluster: a.h.State().Cluster.ID, Node: a.h.Name(), Application: app.Name, Slots: app.Slots, Reason: reason})
	if err != nil {
		return err
	}
	pik, err := a.cfg.Signer()
	if err != nil {
		return fmt.Errorf("webhook %s: it cannot be signed: %w", name, err)
	}
	signature, err := syncpkg.SignWebhook(body, pik)
	if err != nil {
		return fmt.Errorf("webhook %s: %w", name, err)
	}
	if err := httpclient.Post(ctx, client, cfg.URL, http.Header{SignatureHeader: {signature}}, body); err != nil {
		return fmt.Errorf("webhook %s: %w", name, err)
	}
	return nil
}
