package webconf

import (
	"maps"
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/peer/outbound"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/webconf/paths"
)

const (
	testDestinationPath = "/backups/test"
	newDestinationPath  = "/backups/new-destination"
	destinationRoute    = paths.Destinations + "/:name"
	destinationGuide    = "backups#2-add-a-destination-on-another-machine"
)

func destinationRoutes() []route {
	return []route{
		postRoute(testDestinationPath, cluster.MayMakeBackups, testDestination).forwardable(),
		getRoute(paths.Destinations, cluster.MayView, destinationsPage),
		postRoute(destinationRoute+"/test", cluster.MayMakeBackups, checkDestination).selectable("Test destination"),
		getRoute(newDestinationPath, cluster.MayManageBackups, newDestinationPage),
		postRoute(newDestinationPath, cluster.MayManageBackups, saveDestination),
		getRoute(destinationRoute, cluster.MayManageBackups, withObject((*call).destination, changeDestinationPage)),
		postRoute(destinationRoute, cluster.MayManageBackups, saveDestination),
		getRoute(destinationRoute+"/remove", cluster.MayManageBackups, withObject((*call).destination, removeDestinationPage)),
		postRoute(destinationRoute+"/remove", cluster.MayManageBackups, withObject((*call).destination, removeDestination)).
			confirms(lossKinds...),
	}
}

// A destinationView is a destination on all nodes that have it.
type destinationView struct {
	cluster.Destination // of a fixed one only the name, and the address if this node has it
	Added, BuiltIn      bool
	Runs                []situation.BackupRow
	Choice              nodeChoice // of the test
}

// Differs reports whether a node stores its backups at another address than the one shown, as its configuration file can make it do.
func (d destinationView) Differs(r situation.BackupRow) bool {
	return d.Added && r.Address != "" && r.Address != acts.Line(d.Address)
}

func destinationsPage(c *call) error {
	s := c.look()
	list := destinationViews(s.State, c.m.Outbound.Fixed(), situation.NewBackups(s).Rows)
	for i, d := range list {
		list[i].Choice = c.chooseNodes("test-"+d.Name, func(node string) nodeOffer {
			return nodeOffer{Selected: d.Added || slices.ContainsFunc(d.Runs, func(r situation.BackupRow) bool { return r.Node == node })}
		})
	}
	return c.show(page{Name: "destinations", Title: "Destinations", Nav: paths.Destinations, Live: true, Data: list})
}

func destinationViews(s *cluster.State, fixed []outbound.Fixed, rows []situation.BackupRow) (list []destinationView) {
	views := map[string]destinationView{}
	for name, d := range s.Destinations {
		views[name] = destinationView{Destination: d, Added: true}
	}
	for _, f := range fixed {
		if !views[f.Name].Added {
			views[f.Name] = destinationView{Destination: cluster.Destination{Name: f.Name, Address: f.Address}}
		}
	}
	for _, r := range rows {
		if v := views[r.Target]; r.Target != "" {
			v.Name, v.Runs, v.BuiltIn = r.Target, append(v.Runs, r), r.Target == backups.BuiltIn && v.Address == ""
			views[r.Target] = v
		}
	}
	for _, name := range slices.Sorted(maps.Keys(views)) {
		list = append(list, views[name])
	}
	return list
}

// testDestination shows each step of a test on one node.
func testDestination(c *call) error {
	target := c.readForm("test").text("target")
	c.patience(uploadTime)
	trials, err := c.m.Backups.Test(c.Request().Context(), c.actor, target)
	if err != nil {
		return err
	}
	return c.show(trialsPage(trials))
}

func trialsPage(trials []backups.Trial) page {
	return page{Name: "destination", Title: "Test of a destination", Nav: paths.Destinations, Data: trials}
}

// checkDestination answers a test with one sentence, so that the results of all nodes fit on a page.
func checkDestination(c *call) error {
	c.patience(uploadTime)
	trials, err := c.m.Backups.Test(c.Request().Context(), c.actor, c.Param("name"))
	if err != nil {
		return err
	}
	for _, step := range trials[0].Steps {
		if !step.Passed {
			return httperr.New(http.StatusBadGateway, api.Destination, "the step %q failed: %s", step.Name, step.Error)
		}
	}
	return c.done(paths.Destinations, "A test file was written to "+trials[0].Target+" and read back.")
}

var destinationKinds = []kindChoice{
	{outbound.S3, "S3 store", "AWS, MinIO or another compatible store. It needs an access key."},
	{outbound.SFTP, "SFTP server", "Keyferry creates a key, which you authorize on the server."},
	{outbound.Directory, "Directory", "An NFS, SMB or CephFS share that is mounted on each node."},
}

func newDestinationPage(c *call) error {
	kind := c.QueryParam("kind")
	if !isKind(destinationKinds, kind) {
		return c.show(kindsPage(c, "Add a destination", paths.Destinations, newDestinationPath, destinationKinds))
	}
	return showDestinationForm(c, newForm("destination", map[string]string{"kind": kind, "version": "0"}))
}

func (c *call) destination() (cluster.Destination, error) {
	d, exists := c.m.State().Destinations[c.Param("name")]
	if !exists {
		return d, notAdded("destination", c.Param("name"))
	}
	return d, nil
}

func destinationForm(d cluster.Destination) *form {
	return newForm("destination", map[string]string{"kind": outbound.KindOf(d.Address), "version": versionText(d.Saved.Version),
		"address": d.Address, "region": d.Region, "issuers": d.Issuers, "host_key": d.HostKey})
}

func changeDestinationPage(c *call, d cluster.Destination) error {
	return showDestinationForm(c, destinationForm(d))
}

func showDestinationForm(c *call, f *form) error {
	d := outboundDialog(c, f, "destination", paths.Destinations, newDestinationPath)
	d.Nav, d.Guide = paths.Destinations, destinationGuide
	changes := c.Param("name") != ""
	switch f.Value("kind") {
	case outbound.S3:
		d.Fields = append(d.Fields,
			input{Name: "address", Label: "Address", Hint: "With the bucket, such as https://s3.eu-central-1.amazonaws.com/bucket/keyferry."},
			input{Name: "region", Label: "Region", Hint: "If empty, the region in an address of AWS, or us-east-1.", Optional: true},
			secretInput("access_key_id", "Access key ID", changes), secretInput("secret_access_key", "Secret access key", changes), issuersInput)
	case outbound.SFTP:
		d.Fields = append(d.Fields,
			input{Name: "address", Label: "Address", Hint: "Such as sftp://backup@nas.example.com/~/keyferry, where ~ is the home directory. The directory must exist."},
			input{Name: "host_key", Label: "Host key of the server", Hint: "The content of /etc/ssh/ssh_host_ed25519_key.pub on the server.", Rows: 3})
		if changes {
			d.Fields = append(d.Fields, input{Name: "new_key", Label: "Create a new key for the nodes, which you then authorize on the server", Type: "checkbox"})
		}
	default:
		d.Fields = append(d.Fields, input{Name: "address", Label: "Directory",
			Hint: "The same path on each node, such as /mnt/nas/keyferry. Use a folder inside the share, so that a missing mount is an error."})
	}
	return c.show(d.page(f))
}

func saveDestination(c *call) error {
	f := c.readForm("destination", "access_key_id", "secret_access_key")
	name, version, err := outboundTarget(c, f)
	if err != nil {
		return err
	}
	d, err := c.m.Outbound.SetDestination(c.Request().Context(), c.actor, name, outbound.DestinationSettings{Address: f.text("address"),
		Region: f.text("region"), AccessKeyID: f.secret("access_key_id"), SecretAccessKey: f.secret("secret_access_key"), Issuers: f.text("issuers"),
		HostKey: f.text("host_key"), Version: version, KeepSecrets: f.text("new_key") == ""})
	if current, exists := c.m.State().Destinations[name]; exists && f.outdated(err) {
		f.Values = destinationForm(current).Values
		return showDestinationForm(c, f)
	} else if err != nil {
		return c.again(f, cluster.FieldOf(err), err, showDestinationForm)
	}
	next := "Test it."
	if d.PublicKey != "" {
		next = "Authorize its public key on the server, and then test it."
	}
	return c.done(paths.Destinations, "The destination "+name+" is saved. "+next)
}

func removeDestinationDialog(name string) dialog {
	return dialog{Title: "Remove " + name, Nav: paths.Destinations, Guide: destinationGuide,
		Text:    []string{"No node stores backups there any more. The files stay, and you can still upload one to restore it."},
		Warning: "The backups in " + name + " no longer count. A key that is in no other backup is then reported as not backed up.",
		Fields:  []input{confirmNameInput(name)}, Action: paths.Destinations + "/" + name + "/remove", Button: "Remove destination", Danger: true}
}

func removeDestinationPage(c *call, d cluster.Destination) error {
	return c.show(removeDestinationDialog(d.Name).page(newForm("remove", nil)))
}

func removeDestination(c *call, d cluster.Destination) error {
	show := func(c *call, f *form) error { return c.show(removeDestinationDialog(d.Name).page(f)) }
	return c.typed("remove", d.Name, "To remove the destination, type its name: %s.", show, func(*form) error {
		if err := c.m.Outbound.RemoveDestination(c.Request().Context(), c.actor, d.Name); err != nil {
			return err
		}
		return c.done(paths.Destinations, "The destination "+d.Name+" is removed. Its files stay.")
	})
}
