package backuppages

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/outboundform"
)

const (
	testDestinationPath = "/backups/test"
	NewDestinationPath  = "/backups/new-destination"
	destinationRoute    = paths.Destinations + "/:name"
)

// A destinationView is a destination on all nodes that have it. A destination is either added, and then stored in the cluster for all nodes,
// or fixed, which means set in a node's configuration file.
type destinationView struct {
	model.Destination                 // of a fixed destination only the name, and the address if this node has it
	Added, BuiltIn    bool            // BuiltIn: the node's data directory, which is used if there is no other destination
	Replacement       *outbound.Fixed // what this node uses in place of an added destination
	Runs              []situation.BackupRow
	Choice            base.NodeChoice // the nodes on which to test it
}

// Differs reports whether a node stores its backups at another address than the one shown, as its configuration file can make it do.
func (d destinationView) Differs(r situation.BackupRow) bool {
	return d.Added && r.Address != "" && r.Address != acts.Line(d.Address)
}

func destinationsPage(c *base.Call) error {
	s := c.LoadSituation()
	list := DestinationViews(s.State, c.Member.Outbound.Fixed(), situation.NewBackups(s).Rows)
	for i, d := range list {
		list[i].Choice = c.ChooseNodes("test-"+d.Name, func(node string) base.NodeOffer {
			return base.NodeOffer{Selected: d.Added || slices.ContainsFunc(d.Runs, func(r situation.BackupRow) bool { return r.Node == node })}
		})
	}
	return c.Show(base.Page{Name: "destinations", Title: "Destinations", Nav: paths.Destinations, Live: true, Data: list})
}

// DestinationViews returns the rows of the list of destinations.
func DestinationViews(s *state.State, fixed []outbound.Fixed, rows []situation.BackupRow) (list []destinationView) {
	views := map[string]destinationView{}
	for name, d := range s.Destinations {
		views[name] = destinationView{Destination: d, Added: true, Replacement: outbound.Replacement(fixed, d)}
	}

	for _, f := range fixed {
		if !views[f.Name].Added {
			views[f.Name] = destinationView{Destination: model.Destination{Name: f.Name, Address: f.Address}}
		}
	}

	for _, r := range rows {
		v := views[r.Target]
		if r.Target != "" {
			v.Name = r.Target
			v.Runs = append(v.Runs, r)
			v.BuiltIn = r.Target == backups.BuiltIn && v.Address == ""
			views[r.Target] = v
		}
	}

	for _, name := range slices.Sorted(maps.Keys(views)) {
		list = append(list, views[name])
	}
	return list
}

// testDestination shows each step of a test on one node.
func testDestination(c *base.Call) error {
	target := c.ReadForm("test").Text("target")
	c.ExtendDeadline(base.UploadTime)
	trials, err := c.Member.Backups.Test(c.Request().Context(), c.Caller(), target)
	if err != nil {
		return err
	}
	return c.Show(TrialsPage(trials))
}

// TrialsPage returns the results of a test of the destinations.
func TrialsPage(trials []backups.Trial) base.Page {
	return base.Page{Name: "destination", Title: "Test of a destination", Nav: paths.Destinations, Data: trials}
}

// checkDestination answers a test with one sentence, so that the results of all nodes fit on a page.
func checkDestination(c *base.Call) error {
	c.ExtendDeadline(base.UploadTime)
	trials, err := c.Member.Backups.Test(c.Request().Context(), c.Caller(), c.Param("name"))
	if err != nil {
		return err
	}
	for _, step := range trials[0].Steps {
		if !step.Passed {
			return httperr.New(http.StatusBadGateway, api.Destination, "the step %q failed: %s", step.Name, step.Error)
		}
	}
	return c.Done(paths.Destinations, strings.TrimSpace("A test file was written to "+trials[0].Target+" and read back. "+trials[0].Caveat()))
}

// DestinationKinds are the kinds of destination that can be added.
var DestinationKinds = []outboundform.Kind{
	{Kind: outbound.S3, Title: "S3 store", Text: "AWS, MinIO or another compatible store. It needs an access key."},
	{Kind: outbound.SFTP, Title: "SFTP server", Text: "Keyferry creates a key, which you authorize on the server."},
	{Kind: outbound.Directory, Title: "Directory", Text: "An NFS, SMB or CephFS share that is mounted on each node."},
}

func newDestinationPage(c *base.Call) error {
	kind := c.QueryParam("kind")
	if !outboundform.IsKind(DestinationKinds, kind) {
		return c.Show(outboundform.KindsPage(c, "Add a destination", paths.Destinations, NewDestinationPath, DestinationKinds))
	}
	return showDestinationForm(c, base.NewForm("destination", map[string]string{"kind": kind, "version": "0"}))
}

func findDestination(c *base.Call) (model.Destination, error) {
	d, exists := c.Member.State().Destinations[c.Param("name")]
	if !exists {
		return d, outboundform.NotAdded("destination", c.Param("name"))
	}
	return d, nil
}

func destinationForm(d model.Destination) *base.Form {
	return base.NewForm("destination", map[string]string{"kind": outbound.KindOf(d.Address), "version": base.VersionText(d.Saved.Version),
		"address": d.Address, "region": d.Region, "issuers": d.Issuers, "host_key": d.HostKey})
}

func changeDestinationPage(c *base.Call, d model.Destination) error {
	return showDestinationForm(c, destinationForm(d))
}

func showDestinationForm(c *base.Call, f *base.Form) error {
	d := outboundform.Dialog(c, f, "destination", paths.Destinations, NewDestinationPath)
	d.Nav = paths.Destinations
	d.Guide = base.DestinationGuide
	changes := c.Param("name") != ""
	switch f.Value("kind") {
	case outbound.S3:
		d.Fields = append(d.Fields,
			base.Input{Name: "address", Label: "Address", Hint: "With the bucket, such as https://s3.eu-central-1.amazonaws.com/bucket/keyferry."},
			base.Input{Name: "region", Label: "Region", Hint: "If empty, the region in an address of AWS, or us-east-1.", Optional: true},
			outboundform.SecretInput("access_key_id", "Access key ID", changes), outboundform.SecretInput("secret_access_key", "Secret access key", changes),
			outboundform.IssuersInput)
	case outbound.SFTP:
		d.Fields = append(d.Fields,
			base.Input{Name: "address", Label: "Address",
				Hint: "Such as sftp://backup@nas.example.com/~/keyferry, where ~ is the home directory. The directory must exist."},
			base.Input{Name: "host_key", Label: "Host key of the server", Hint: "The content of /etc/ssh/ssh_host_ed25519_key.pub on the server.", Rows: 3})
		if s := c.Member.State(); outbound.KeyIsExposed(s, s.Destinations[c.Param("name")]) {
			d.Text = append(d.Text, "A removed node may know the SSH key, so saving creates a new one. Backups there fail until you authorize it on the server.")
		} else if changes {
			d.Fields = append(d.Fields, base.Input{Name: "new_key", Label: "Create a new key for the nodes, which you then authorize on the server", Type: "checkbox"})
		}
	default:
		d.Fields = append(d.Fields, base.Input{Name: "address", Label: "Directory",
			Hint: "The same path on each node, such as /mnt/nas/keyferry. Use a folder inside the share, so that a missing mount is an error."})
	}

	return c.Show(d.Page(f))
}

func saveDestination(c *base.Call) error {
	f := c.ReadForm("destination", "access_key_id", "secret_access_key")
	name, version, err := outboundform.Target(c, f)
	if err != nil {
		return err
	}

	q := outbound.DestinationSettings{Address: f.Text("address"), Region: new(f.Text("region")), AccessKeyID: f.Secret("access_key_id"),
		SecretAccessKey: f.Secret("secret_access_key"), Issuers: new(f.Text("issuers")), HostKey: new(f.Text("host_key")), Version: version}
	if f.Text("new_key") != "" {
		q.KeepSecrets = new(false)
	}

	before := c.Member.State().Destinations[name]
	d, err := c.Member.Outbound.SetDestination(c.Request().Context(), c.Caller(), name, q)
	if current, exists := c.Member.State().Destinations[name]; exists && f.Outdated(err) {
		f.Values = destinationForm(current).Values
		return showDestinationForm(c, f)
	} else if err != nil {
		return c.ShowAgain(f, model.FieldOf(err), err, showDestinationForm)
	}

	next := "Test it."
	if d.PublicKey != "" && d.PublicKey != before.PublicKey {
		next = "Authorize its public key on the server, and then test it."
	}
	return c.Done(paths.Destinations, "The destination "+name+" is saved. "+next)
}

func removeDestinationDialog(name string) base.Dialog {
	return base.Dialog{Title: "Remove " + name, Nav: paths.Destinations, Guide: base.DestinationGuide,
		Text:   []string{"No node stores backups there any more. The files stay, and you can still upload one to restore it."},
		Fields: []base.Input{base.ConfirmNameInput(name)}, Action: paths.Destinations + "/" + name + "/remove", Button: "Remove destination", Danger: true}
}

func removeDestinationPage(c *base.Call, d model.Destination) error {
	return c.Show(removeDestinationDialog(d.Name).Page(base.NewForm("remove", nil)))
}

func removeDestination(c *base.Call, d model.Destination) error {
	show := func(c *base.Call, f *base.Form) error { return c.Show(removeDestinationDialog(d.Name).Page(f)) }
	return c.ConfirmByName("remove", d.Name, "To remove the destination, type its name: %s.", show, func(*base.Form) error {
		if err := c.Member.Outbound.RemoveDestination(c.Request().Context(), c.Caller(), d.Name); err != nil {
			return err
		}
		return c.Done(paths.Destinations, "The destination "+d.Name+" is removed. Its files stay.")
	})
}
