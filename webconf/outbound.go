package webconf

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
)

// What the forms for destinations and for recipients share.

// A kindChoice is a kind of destination or recipient, which has its own form.
type kindChoice struct{ Kind, Title, Text string }

func isKind(kinds []kindChoice, kind string) bool {
	return slices.ContainsFunc(kinds, func(k kindChoice) bool { return k.Kind == kind })
}

type kindsView struct {
	Path    string
	Kinds   []kindChoice
	Allowed []string
}

func kindsPage(c *call, title, nav, path string, kinds []kindChoice) page {
	return page{Name: "outboundkinds", Title: title, Nav: nav, Data: kindsView{path, kinds, c.m.Outbound.Allowed()}}
}

// outboundDialog begins the form that changes the object in the path or, if there is none, adds one.
func outboundDialog(c *call, f *form, noun, collection, newPath string) dialog {
	dropMisplacedSecrets(f)
	d := dialog{Hidden: f.Given("kind", "version")}
	if allowed := c.m.Outbound.Allowed(); len(allowed) > 0 {
		d.Text = []string{fmt.Sprintf("Allowed addresses on %s: %s.", c.m.Name(), strings.Join(allowed, ", "))}
	} else {
		d.Warning = "No address is allowed yet. Root must first add it to allowed_addresses in the configuration file of each node."
	}
	if name := c.Param("name"); name != "" {
		d.Title, d.Action, d.Button = "Change "+name, collection+"/"+name, "Save changes"
		return d
	}
	d.Title, d.Action, d.Button = "Add a "+noun, newPath, "Add "+noun
	d.Fields = []input{{Name: "name", Label: "Name", Hint: "Lowercase letters, digits and hyphens."}}
	return d
}

// dropMisplacedSecrets keeps a form from showing a secret again that was pasted into a field for something public.
func dropMisplacedSecrets(f *form) {
	f.dropPrivateKey("issuers")
	f.dropPrivateKey("host_key")
	for _, field := range []string{"address", "smtp"} {
		if value := f.text(field); !strings.HasPrefix(value, "/") && secretInAddress.MatchString(value) {
			f.Values.Del(field)
		}
	}
}

// secretInAddress matches a password before the host, and a query.
var secretInAddress = regexp.MustCompile(`^(\w+://)?[^/@]*:([^/]|/[^/]).*@|\?`)

// outboundTarget returns the name and version that a form of outboundDialog is about.
func outboundTarget(c *call, f *form) (name string, version *uint64, err error) {
	if version, err = f.version("version"); c.Param("name") == "" {
		version = new(uint64)
	}
	return cmp.Or(c.Param("name"), f.text("name")), version, err
}

// secretInput returns a field whose value no page shows. If stored is set, it may stay empty.
func secretInput(name, label string, stored bool) input {
	in := input{Name: name, Label: label, Type: "password", Autocomplete: "new-password", Optional: stored}
	if stored {
		in.Hint = "If empty, it stays as it is, unless you change the server, user or encryption."
	}
	return in
}

var issuersInput = input{Name: "issuers", Label: "CA certificates", Rows: 3, Optional: true,
	Hint: "The issuer of the server's certificate in PEM format, if the nodes do not trust it."}

func notAdded(noun, name string) error {
	return &cluster.Error{Code: cluster.NotFound,
		Message: fmt.Sprintf("there is no added %s %q; one in a configuration file can be changed only there", noun, clipped(name, 60))}
}
