package webconf

import (
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/peer/outbound"
	"github.com/keyferry/keyferry/webconf/paths"
)

const (
	newRecipientPath = paths.Notifications + "/new"
	recipientsPath   = paths.Notifications + "/recipients"
	recipientRoute   = recipientsPath + "/:name"
	recipientGuide   = "notifications#add-a-recipient"
)

func recipientRoutes() []route {
	return []route{
		getRoute(newRecipientPath, cluster.MayManageNodes, newRecipientPage),
		postRoute(newRecipientPath, cluster.MayManageNodes, saveRecipient),
		getRoute(recipientRoute, cluster.MayManageNodes, withObject((*call).recipient, changeRecipientPage)),
		postRoute(recipientRoute, cluster.MayManageNodes, saveRecipient),
		getRoute(recipientRoute+"/remove", cluster.MayManageNodes, withObject((*call).recipient, removeRecipientPage)),
		postRoute(recipientRoute+"/remove", cluster.MayManageNodes, removeRecipient),
	}
}

var recipientKinds = []kindChoice{
	{"mail", "Mail", "To one or more addresses, through your mail server."},
	{"slack", "Slack", "To a channel, with the URL of an incoming webhook."},
	{"teams", "Teams", "To a channel, with the URL of a workflow."},
	{"alertmanager", "Alertmanager", "As alerts, which it routes to your pager."},
	{"json", "Your own program", "As JSON, to a URL."},
}

func newRecipientPage(c *call) error {
	kind := c.QueryParam("kind")
	if !isKind(recipientKinds, kind) {
		p := kindsPage(c, "Add a recipient", paths.Notifications, newRecipientPath, recipientKinds)
		p.Guide = recipientGuide
		return c.show(p)
	}
	return showRecipientForm(c, recipientForm(cluster.Recipient{Kind: kind, Severity: "warn", Approvals: true}))
}

func (c *call) recipient() (cluster.Recipient, error) {
	r, exists := c.m.State().Recipients[c.Param("name")]
	if !exists {
		return r, notAdded("recipient", c.Param("name"))
	}
	return r, nil
}

func recipientForm(r cluster.Recipient) *form {
	f := newForm("recipient", map[string]string{"kind": r.Kind, "version": versionText(r.Saved.Version), "to": strings.Join(r.To.Items(), ", "),
		"from": r.From, "smtp": r.Address, "user": r.User, "tls": r.TLS, "issuers": r.Issuers, "severity": r.Severity})
	for name, ticked := range map[string]bool{"approvals": r.Approvals, "key_labels": r.KeyLabels} {
		if ticked {
			f.Values.Set(name, "yes")
		}
	}
	return f
}

func changeRecipientPage(c *call, r cluster.Recipient) error {
	return showRecipientForm(c, recipientForm(r))
}

func showRecipientForm(c *call, f *form) error {
	d := outboundDialog(c, f, "recipient", recipientsPath, newRecipientPath)
	d.Nav, d.Guide = paths.Notifications, recipientGuide
	if stored := c.m.Outbound.StoredSecrets(c.m.State().Recipients[c.Param("name")]); len(stored) > 0 {
		d.Text = append(d.Text, "Stored secrets: "+strings.Join(stored, ", ")+".")
	}
	d.Fields = append(d.Fields, recipientInputs(f.Value("kind"), c.Param("name") != "")...)
	d.Fields = append(d.Fields,
		input{Name: "severity", Label: "What to send", Type: "select", Choices: []choice{{Value: "bad", Words: "Problems"},
			{Value: "warn", Words: "Problems and warnings"}, {Value: "info", Words: "Problems, warnings and notices"}}},
		input{Name: "approvals", Label: "Also send requests that wait for approval", Type: "checkbox"},
		input{Name: "key_labels", Label: "Messages may contain the labels of keys", Type: "checkbox"})
	return c.show(d.page(f))
}

// recipientInputs returns the fields that depend on the kind.
func recipientInputs(kind string, changes bool) []input {
	optional := func(in input) input {
		in.Optional = true
		return in
	}
	address := secretInput("url", "URL", changes)
	user, password := input{Name: "user", Label: "User", Optional: true}, optional(secretInput("password", "Password", changes))
	plain := input{Name: "tls", Label: "Encryption", Type: "select",
		Choices: []choice{{Words: "Required"}, {Value: "none", Words: "Allow an http URL, without a login"}}}
	switch kind {
	case "mail":
		return []input{{Name: "to", Label: "To", Hint: "Mail addresses, separated by commas."}, {Name: "from", Label: "From"},
			{Name: "smtp", Label: "Mail server", Hint: "Such as mail.example.com:587."},
			{Name: "tls", Label: "Encryption", Type: "select", Choices: []choice{{Words: "Automatic: TLS on port 465, otherwise STARTTLS"},
				{Value: "starttls", Words: "STARTTLS"}, {Value: "implicit", Words: "TLS"}, {Value: "none", Words: "None"}}},
			user, password, issuersInput}
	case "alertmanager":
		return []input{address, plain, user, password, optional(secretInput("bearer_secret", "Bearer secret", changes)), issuersInput}
	case "json":
		return []input{address, plain, user, password, optional(secretInput("bearer_secret", "Bearer secret", changes)),
			optional(secretInput("signing_secret", "Signing secret", changes)), issuersInput}
	}
	return []input{address, issuersInput}
}

func saveRecipient(c *call) error {
	f := c.readForm("recipient", "url", "password", "bearer_secret", "signing_secret")
	name, version, err := outboundTarget(c, f)
	if err != nil {
		return err
	}
	approvals := f.text("approvals") != ""
	_, err = c.m.Outbound.SetRecipient(c.Request().Context(), c.actor, name, outbound.RecipientSettings{Kind: f.text("kind"), To: f.Values["to"],
		From: f.text("from"), SMTP: f.text("smtp"), URL: f.secret("url"), BearerSecret: f.secret("bearer_secret"), SigningSecret: f.secret("signing_secret"),
		User: f.text("user"), Password: f.secret("password"), TLS: f.text("tls"), Issuers: f.text("issuers"), Severity: f.text("severity"),
		Approvals: &approvals, KeyLabels: f.text("key_labels") != "", Version: version, KeepSecrets: true})
	if current, exists := c.m.State().Recipients[name]; exists && f.outdated(err) {
		f.Values = recipientForm(current).Values
		return showRecipientForm(c, f)
	} else if err != nil {
		return c.again(f, cluster.FieldOf(err), err, showRecipientForm)
	}
	return c.done(paths.Notifications, "The recipient "+name+" is saved. Send a test to see that it works.")
}

func removeRecipientDialog(name string) dialog {
	return dialog{Title: "Remove " + name, Nav: paths.Notifications, Guide: recipientGuide,
		Text:   []string{"It gets no more messages, also not about the end of problems that it was told of."},
		Action: recipientsPath + "/" + name + "/remove", Button: "Remove recipient", Danger: true}
}

func removeRecipientPage(c *call, r cluster.Recipient) error {
	return c.show(removeRecipientDialog(r.Name).page(newForm("remove", nil)))
}

func removeRecipient(c *call) error {
	r, err := c.recipient()
	if err == nil {
		err = c.m.Outbound.RemoveRecipient(c.Request().Context(), c.actor, r.Name)
	}
	if err != nil {
		return err
	}
	return c.done(paths.Notifications, "The recipient "+r.Name+" is removed.")
}
