package outboundform

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A Kind is a kind of destination or recipient, which has its own form.
type Kind struct{ Kind, Title, Text string }

// IsKind reports whether kind is one of kinds.
func IsKind(kinds []Kind, kind string) bool {
	return slices.ContainsFunc(kinds, func(k Kind) bool { return k.Kind == kind })
}

// A KindsView is the data of the page on which people choose what kind to add.
type KindsView struct {
	Path    string
	Kinds   []Kind
	Allowed []string
}

// KindsPage returns the page on which people choose what kind to add.
func KindsPage(c *base.Call, title, nav, path string, kinds []Kind) base.Page {
	return base.Page{Name: "outboundkinds", Title: title, Nav: nav, Data: KindsView{path, kinds, c.Member.Outbound.Allowed()}}
}

// Dialog begins the form that changes the object in the path or, if there is none, adds one.
func Dialog(c *base.Call, f *base.Form, noun, collection, newPath string) base.Dialog {
	dropMisplacedSecrets(f)
	d := base.Dialog{Hidden: f.Given("kind", "version")}
	if allowed := c.Member.Outbound.Allowed(); len(allowed) > 0 {
		d.Text = []string{fmt.Sprintf("Allowed addresses on %s: %s.", c.Member.Name(), strings.Join(allowed, ", "))}
	} else {
		d.Warning = "No address is allowed yet. Root must first add it to allowed_addresses on each node, with “keyferry configure --allow ADDRESS”."
	}

	if name := c.Param("name"); name != "" {
		d.Title = "Change " + name
		d.Action = collection + "/" + name
		d.Button = "Save changes"
		return d
	}

	d.Title = "Add a " + noun
	d.Action = newPath
	d.Button = "Add " + noun
	d.Fields = []base.Input{{Name: "name", Label: "Name", Hint: "Lowercase letters, digits and hyphens."}}
	return d
}

// dropMisplacedSecrets keeps a form from showing a secret again that was pasted into a field for something public.
func dropMisplacedSecrets(f *base.Form) {
	f.DropPrivateKey("issuers")
	f.DropPrivateKey("host_key")
	for _, field := range []string{"address", "smtp"} {
		if value := f.Text(field); !strings.HasPrefix(value, "/") && secretInAddress.MatchString(value) {
			f.Values.Del(field)
		}
	}
}

// secretInAddress matches a password before the host, and a query.
var secretInAddress = regexp.MustCompile(`^(\w+://)?[^/@]*:([^/]|/[^/]).*@|\?`)

// Target returns the name of the object that a form of Dialog saves, and the version that it must replace. That is zero for a new object.
func Target(c *base.Call, f *base.Form) (name string, version *uint64, err error) {
	version, err = f.Version("version")
	if c.Param("name") == "" {
		version = new(uint64)
	}
	return cmp.Or(c.Param("name"), f.Text("name")), version, err
}

// SecretInput returns a field whose value no page shows. If stored is set, it may stay empty.
func SecretInput(name, label string, stored bool) base.Input {
	in := base.Input{Name: name, Label: label, Type: "password", Autocomplete: "new-password", Optional: stored}
	if stored {
		in.Hint = "If empty, it stays as it is. Enter it again if you change the address, user or encryption."
	}
	return in
}

// IssuersInput is the field for the CA certificates that a server must have its certificate from.
var IssuersInput = base.Input{Name: "issuers", Label: "CA certificates", Rows: 3, Optional: true,
	Hint: "The issuer of the server's certificate in PEM format, if the nodes do not trust it."}

// NotAdded returns the error for a name that nobody has added to the cluster.
func NotAdded(noun, name string) error {
	return &model.Error{Code: model.NotFound,
		Message: fmt.Sprintf("there is no added %s %q; one in a configuration file can be changed only there", noun, base.Clipped(name, 60))}
}
