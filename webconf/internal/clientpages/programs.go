package clientpages

import (
	"cmp"
	"net/url"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

const (
	somePrograms = 10 // rows on the page of a slot or a key
)

// A Program is an application or a client. The two kinds can have the same name.
type Program struct {
	Name, Path string
	Slots      []string
	isClient   bool
	used       time.Time // zero for an application: Keyferry does not see what it does
}

// ProgramsOf returns the programs of a slot by name, or all if slot is empty.
func ProgramsOf(s *state.State, slot string) (list []Program) {
	for name, a := range s.Apps {
		if slot == "" || slices.Contains(a.Slots, slot) {
			list = append(list, Program{Name: name, Path: paths.Application(name), Slots: a.Slots})
		}
	}
	for name, c := range s.Clients {
		if slot == "" || c.Slot == slot {
			list = append(list, Program{name, paths.SigningClient(name), []string{c.Slot}, true, c.Contact().Used})
		}
	}
	slices.SortFunc(list, func(a, b Program) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Path, b.Path)) })
	return list
}

// ProgramsOfKey returns the programs that can use a key, including the clients that are closed on purpose.
func ProgramsOfKey(s *situation.Situation, slot, fingerprint string) []Program {
	clients := signing.ClientsOf(s.State, slot, fingerprint, s.Now)
	return slices.DeleteFunc(ProgramsOf(s.State, slot), func(p Program) bool { return p.isClient && !slices.Contains(clients, p.Name) })
}

// A programRow is a program with its state. It has either App or Client.
type programRow struct {
	Program
	App    *applicationRow
	Client *clientView
}

func newProgramRow(s *situation.Situation, p Program, keys clientKeys) programRow {
	if p.isClient {
		return programRow{Program: p, Client: new(NewClientView(s, s.State.Clients[p.Name], keys))}
	}
	return programRow{Program: p, App: new(NewApplicationRow(s, s.State.Apps[p.Name]))}
}

// A ProgramTable has the first programs of a slot or a key.
type ProgramTable struct {
	Rows []programRow
	More int
	Slot string

	Manages bool // the user may open and close the clients
}

// For returns the table for a user who may, or may not, manage the keys of its slot.
func (t ProgramTable) For(manages bool) ProgramTable {
	t.Manages = manages
	return t
}

// NewProgramTable returns the first of some programs, for the page of a slot or a key.
func NewProgramTable(s *situation.Situation, slot string, all []Program, keys clientKeys) ProgramTable {
	t := ProgramTable{Slot: slot, More: max(0, len(all)-somePrograms)}
	for _, p := range all[:len(all)-t.More] {
		t.Rows = append(t.Rows, newProgramRow(s, p, keys))
	}
	return t
}

var programColumns = []listing.Column[Program]{
	{Title: "Program", Key: "name", Compare: func(a, b Program) int { return listing.CompareNames(a.Name, b.Name) }},
	{Title: "State"},
	{Title: "Slot", Key: "slot", Compare: func(a, b Program) int { return slices.CompareFunc(a.Slots, b.Slots, listing.CompareNames) }},
	{Title: "May"},
	{Title: "Valid until", Class: "extra"},
	{Title: "Last use", Class: "extra", Key: "used", Compare: func(a, b Program) int { return a.used.Compare(b.used) }},
}

type programsView struct {
	List listing.List[programRow]
	Slot string // that the list is limited to; may be empty
}

// ProgramsPageOf returns the list of applications and signing clients.
func ProgramsPageOf(s *situation.Situation, r listing.Request, slot string, keys clientKeys) base.Page {
	list := listing.New(r, ProgramsOf(s.State, slot), base.ObjectRows, programColumns...)
	v := programsView{listing.Map(list, func(p Program) programRow { return newProgramRow(s, p, keys) }), slot}
	return base.Page{Name: "programs", Title: "Programs", Nav: base.ProgramsPath, Live: true, Data: v}
}

func programsPage(c *base.Call) error { return showPrograms(c, nil) }

func showPrograms(c *base.Call, f *base.Form) error {
	r, err := c.Listing(base.ProgramsPath)
	if err != nil {
		return err
	}
	p := ProgramsPageOf(c.Glance(), r, c.QueryParam("slot"), c.Member.Signing)
	p.Form = f
	return c.Show(p)
}

// A place is an answer to the question where a program runs.
type place struct {
	Icon, Title, Text string
	Path              string // of its form
	Needs             string // the permission
}

type connectView struct {
	Slots  []string // in which the user can connect a program on the nodes
	Places []place  // the other ways
}

// ConnectPageOf returns the page that connects a program on the nodes, and leads to the other ways.
func ConnectPageOf(slots []string, f *base.Form) base.Page {
	slot := f.Value("slot")
	form := func(path string, q url.Values) string {
		if slot != "" {
			q.Set("slot", slot)
		}
		return (&url.URL{Path: path, RawQuery: q.Encode()}).String()
	}

	client := func(kind string) string { return form("/new-signing-client", url.Values{"kind": {kind}}) }
	keys := string(model.MayManageKeys)
	return base.Page{Name: "connect", Title: "Connect a program", Nav: base.ProgramsPath, Guide: onNodesGuide, Form: f, Data: connectView{slots, []place{
		{"cluster", "On another machine", "A PKCS#11 client that loads Keyferry’s module there, after the machine has enrolled.", client(ByModule), keys},
		{"coverage", "In Kubernetes or CI", "A PKCS#11 client with any number of replicas, which share one secret.", client(ByReplicas), keys},
		{"sync", "Anywhere, as a script", "An HTTPS client. It sends digests to the API, and needs no module.", client(ByHTTPS), keys},
		{"hsm", "On a node, with the HSM’s own module", "The exception, for a program that needs a function which Keyferry’s module lacks. " +
			"It gets the authentication code, with which it may be able to take keys. Most programs then create keys that cannot be copied or backed up.",
			form("/new-application", url.Values{}), string(model.MayManageApps)},
	}}}
}
