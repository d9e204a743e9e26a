package alertcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/outbound"
)

func findRecipient(ctx context.Context, a *base.App, name string) (r model.Recipient, exists bool, err error) {
	list, err := api.ListRecipients.Call(ctx, a.Client(), api.Page{})
	i := slices.IndexFunc(list, func(r model.Recipient) bool { return r.Name == name })
	if i < 0 {
		return r, false, err
	}
	return list[i], true, nil
}

// existingRecipient compares an existing recipient with the one that a request would create, for --if-not-exists.
func existingRecipient(ctx context.Context, a *base.App, q api.PutRecipientRequest) (*base.Existing, error) {
	has, exists, err := findRecipient(ctx, a, q.Recipient)
	if !exists {
		return nil, err
	}

	wanted, err := outbound.RecipientOf(q.Recipient, q.RecipientSettings)
	if err != nil {
		return nil, err
	}

	e := &base.Existing{What: fmt.Sprintf("the recipient %q", has.Name), Value: has}
	base.Compare(e, "--kind", has.Kind, wanted.Kind)
	base.Compare(e, "its server", has.Address, wanted.Address)
	base.CompareSets(e, "--to", has.To.Items(), wanted.To.Items())
	base.Compare(e, "--from", has.From, wanted.From)
	base.Compare(e, "--user", has.User, wanted.User)
	base.Compare(e, "--tls", has.TLS, wanted.TLS)
	base.Compare(e, "--severity", severityName(has.Severity), severityName(wanted.Severity))
	base.Compare(e, "--no-approvals", !has.Approvals, !wanted.Approvals)
	base.Compare(e, "--key-labels", has.KeyLabels, wanted.KeyLabels)
	if has.Issuers != wanted.Issuers {
		e.Differs("it has other certificates than --issuer-file")
	}
	if has.Secret != "" {
		e.Note = base.SecretsNotCompared
	}
	return e, nil
}
