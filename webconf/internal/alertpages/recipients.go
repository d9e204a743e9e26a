package alertpages

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/outboundform"
)

const (
	NewRecipientPath = paths.Notifications + "/new"
	RecipientsPath   = paths.Notifications + "/recipients"
	recipientRoute   = RecipientsPath + "/:name"
	recipientGuide   = "notifications#add-a-recipient"
)

var recipientKinds = []outboundform.Kind{
	{Kind: "mail", Title: "Mail", Text: "To one or more addresses, through your mail server."},
	{Kind: "slack", Title: "Slack", Text: "To a channel, with the URL of an incoming webhook."},
	{Kind: "teams", Title: "Teams", Text: "To a channel, with the URL of a workflow."},
	{Kind: "alertmanager", Title: "Alertmanager", Text: "As alerts, which it routes to your pager."},
	{Kind: "json", Title: "Your own program", Text: "As JSON, to a URL."},
}

func newRecipientPage(c *base.Call) error {
	kind := c.QueryParam("kind")
	if !outboundform.IsKind(recipientKinds, kind) {
		p := outboundform.KindsPage(c, "Add a recipient", paths.Notifications, NewRecipientPath, recipientKinds)
		p.Guide = recipientGuide
		return c.Show(p)
	}
	return showRecipientForm(c, recipientForm(model.Recipient{Kind: kind, Severity: "warn", Approvals: true}))
}

func findRecipient(c *base.Call) (model.Recipient, error) {
	r, exists := c.Member.State().Recipients[c.Param("name")]
	if !exists {
		return r, outboundform.NotAdded("recipient", c.Param("name"))
	}
	return r, nil
}

func recipientForm(r model.Recipient) *base.Form {
	f := base.NewForm("recipient", map[string]string{"kind": r.Kind, "version": base.VersionText(r.Saved.Version), "to": strings.Join(r.To.Items(), ", "),
		"from": r.From, "smtp": r.Address, "user": r.User, "tls": r.TLS, "issuers": r.Issuers, "severity": r.Severity})
	for name, ticked := range map[string]bool{"approvals": r.Approvals, "key_labels": r.KeyLabels} {
		if ticked {
			f.Values.Set(name, "yes")
		}
	}
	return f
}

func changeRecipientPage(c *base.Call, r model.Recipient) error {
	return showRecipientForm(c, recipientForm(r))
}

func showRecipientForm(c *base.Call, f *base.Form) error {
	d := outboundform.Dialog(c, f, "recipient", RecipientsPath, NewRecipientPath)
	d.Nav = paths.Notifications
	d.Guide = recipientGuide
	stored := c.Member.Outbound.StoredSecrets(c.Member.State().Recipients[c.Param("name")])
	if len(stored) > 0 {
		d.Text = append(d.Text, "Stored secrets: "+strings.Join(stored, ", ")+".")
	}

	d.Fields = append(d.Fields, recipientInputs(f.Value("kind"), c.Param("name") != "")...)
	if slices.Contains(stored, "bearer secret") {
		d.Fields = append(d.Fields, base.Input{Name: "remove_bearer_secret", Label: "Remove the stored bearer secret", Type: "checkbox"})
	}
	if slices.Contains(stored, "signing secret") {
		d.Fields = append(d.Fields, base.Input{Name: "remove_signing_secret", Label: "Remove the stored signing secret", Type: "checkbox"})
	}

	d.Fields = append(d.Fields,
		base.Input{Name: "severity", Label: "What to send", Type: "select", Choices: []base.Choice{{Value: "bad", Words: "Urgent problems"},
			{Value: "warn", Words: "Urgent problems and warnings"}, {Value: "info", Words: "Urgent problems, warnings and notes"}}},
		base.Input{Name: "approvals", Label: "Also send requests that wait for approval", Type: "checkbox"},
		base.Input{Name: "key_labels", Label: "Messages may contain the labels of keys", Type: "checkbox"})
	return c.Show(d.Page(f))
}

// recipientInputs returns the fields that depend on the kind. changes is true for an existing recipient, whose secrets may stay empty.
func recipientInputs(kind string, changes bool) []base.Input {
	optional := func(in base.Input) base.Input {
		in.Optional = true
		return in
	}

	address := outboundform.SecretInput("url", "URL", changes)
	password := optional(outboundform.SecretInput("password", "Password", changes))
	user := base.Input{Name: "user", Label: "User", Optional: true}
	plain := base.Input{Name: "tls", Label: "Encryption", Type: "select",
		Choices: []base.Choice{{Words: "Required"}, {Value: "none", Words: "Allow an http URL, without a login"}}}

	switch kind {
	case "mail":
		return []base.Input{{Name: "to", Label: "To", Hint: "Mail addresses, separated by commas."}, {Name: "from", Label: "From"},
			{Name: "smtp", Label: "Mail server", Hint: "Such as mail.example.com:587."},
			{Name: "tls", Label: "Encryption", Type: "select", Choices: []base.Choice{{Words: "Automatic: TLS on port 465, otherwise STARTTLS"},
				{Value: "starttls", Words: "STARTTLS"}, {Value: "implicit", Words: "TLS"}, {Value: "none", Words: "None"}}},
			user, password, outboundform.IssuersInput}
	case "alertmanager":
		return []base.Input{address, plain, user, password, optional(outboundform.SecretInput("bearer_secret", "Bearer secret", changes)), outboundform.IssuersInput}
	case "json":
		return []base.Input{address, plain, user, password, optional(outboundform.SecretInput("bearer_secret", "Bearer secret", changes)),
			optional(outboundform.SecretInput("signing_secret", "Signing secret", changes)), outboundform.IssuersInput}
	}

	return []base.Input{address, outboundform.IssuersInput}
}

// optionalSecret returns what was entered for a secret that a recipient can do without, or nil if the stored one is to stay.
func optionalSecret(f *base.Form, field string) *string {
	secret := f.Secret(field)
	if secret == "" && f.Text("remove_"+field) == "" {
		return nil
	}
	return &secret
}

func saveRecipient(c *base.Call) error {
	f := c.ReadForm("recipient", "url", "password", "bearer_secret", "signing_secret")
	name, version, err := outboundform.Target(c, f)
	if err != nil {
		return err
	}

	_, err = c.Member.Outbound.SetRecipient(c.Request().Context(), c.Caller(), name, outbound.RecipientSettings{Kind: f.Text("kind"), To: f.Values["to"],
		From: new(f.Text("from")), SMTP: new(f.Text("smtp")), URL: f.Secret("url"), User: new(f.Text("user")), Password: f.Secret("password"),
		BearerSecret: optionalSecret(f, "bearer_secret"), SigningSecret: optionalSecret(f, "signing_secret"),
		TLS: new(f.Text("tls")), Issuers: new(f.Text("issuers")), Severity: f.Text("severity"),
		Approvals: new(f.Text("approvals") != ""), KeyLabels: new(f.Text("key_labels") != ""), Version: version})

	if current, exists := c.Member.State().Recipients[name]; exists && f.Outdated(err) {
		f.Values = recipientForm(current).Values
		return showRecipientForm(c, f)
	} else if err != nil {
		return c.ShowAgain(f, model.FieldOf(err), err, showRecipientForm)
	}
	return c.Done(paths.Notifications, "The recipient "+name+" is saved. Send a test to see that it works.")
}

func removeRecipientDialog(name string) base.Dialog {
	return base.Dialog{Title: "Remove " + name, Nav: paths.Notifications, Guide: recipientGuide,
		Text:   []string{"It gets no more messages, also not about the end of problems that it was told of."},
		Action: RecipientsPath + "/" + name + "/remove", Button: "Remove recipient", Danger: true}
}

func removeRecipientPage(c *base.Call, r model.Recipient) error {
	return c.Show(removeRecipientDialog(r.Name).Page(base.NewForm("remove", nil)))
}

func removeRecipient(c *base.Call) error {
	r, err := findRecipient(c)
	if err == nil {
		err = c.Member.Outbound.RemoveRecipient(c.Request().Context(), c.Caller(), r.Name)
	}
	if err != nil {
		return err
	}
	return c.Done(paths.Notifications, "The recipient "+r.Name+" is removed.")
}
