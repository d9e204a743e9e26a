// Package checklist derives from the replicated state what is left to do after the cluster has lost a part of its history.
package checklist

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// State is the progress of an item.
type State string

// The states of an item.
const (
	Open      State = "open"
	Done      State = "done"
	Dismissed State = "dismissed"
)

// A List is the checklist of the last restore, forced recovery, rollback or rejoin. The fields on the restore are empty if there was none.
type List struct {
	Restored time.Time `json:"restored"`
	By       string    `json:"by"`
	Backup   string    `json:"backup"` // the ID of the backup that was restored
	From     string    `json:"from"`   // node that created it
	Made     time.Time `json:"made"`
	Finished time.Time `json:"finished,omitzero"`
	Uploaded bool      `json:"uploaded"` // the node that answers has kept the file
	Open     int       `json:"open"`     // number of open items
	Items    []Item    `json:"items"`

	Recovered time.Time   `json:"recovered,omitzero"` // when a recovery was forced, a rollback was found or a node rejoined
	Cause     model.Cause `json:"cause,omitempty"`    // which of these it was: "recovery", "rollback" or "rejoin"

	Gaps []string `json:"gaps,omitempty"` // which records the cluster may lack since the events of this checklist

	Held []string `json:"held,omitempty"` // what nodes do not do automatically until the restore is finished

	Rehearsal bool `json:"rehearsal,omitempty"` // the cluster is a rehearsal, whose checklist is shorter and never finishes
}

// An Item is one step of the checklist.
type Item struct {
	// Name is "protection", "modules", "slots", "keys", "crls", "accounts", "clients", "nodes", "owner", "destinations", "recipients",
	// "provider", "access", "backup", "closed", "changes", "code", "cards" or "people".
	Name       string            `json:"name"`
	Title      string            `json:"title"`
	State      State             `json:"state"`
	Summary    string            `json:"summary"`
	Left       []Task            `json:"left"` // what remains to be done, while it is open
	Dismissals []model.Dismissal `json:"dismissals,omitempty"`
}

// A Task is one remaining action of an item.
type Task struct {
	Name        string `json:"name"` // the name of the module, slot, key, account, client, node, destination or recipient
	Slot        string `json:"slot,omitempty"`
	Node        string `json:"node,omitempty"`        // the node on which to do it; any if empty
	Fingerprint string `json:"fingerprint,omitempty"` // the fingerprint, if it is about a key
	Need        Need   `json:"need"`
	Text        string `json:"text"`
	Command     string `json:"command,omitempty"` // a command line for it
}

// Need is the kind of action that a task takes.
type Need string

// The kinds of actions.
const (
	AddModule    Need = "add-module"
	CreateSlot   Need = "create-slot"
	OpenSlot     Need = "open-slot"
	AdmitToken   Need = "admit-token"
	ShareCode    Need = "share-code"
	RestoreKey   Need = "restore-key"   // from the uploaded file
	OtherBackup  Need = "other-backup"  // the uploaded file does not have the key
	VendorBackup Need = "vendor-backup" // Keyferry could not copy the key from its HSM
	Decide       Need = "decide"        // whether to restore a key of another history
	Destroy      Need = "destroy-key"   // or keep it, although a later backup has given it up
	CopyKeys     Need = "copy-keys"     // from the nodes that have them
	Enable       Need = "enable-account"
	Resume       Need = "resume-client"
	Join         Need = "join"
	Distribute   Need = "distribute-owner"
	BackUp       Need = "back-up"
	EnterCode    Need = "enter-code"
	Check        Need = "check" // a person checks it, and dismisses the item
	Wait         Need = "wait"  // for other items

	JoinDomain        Need = "join-domain"
	Protect           Need = "protect-node"
	ConfirmCRL        Need = "confirm-crl"
	AddDestination    Need = "add-destination"
	ChangeDestination Need = "change-destination" // to give it new secrets
	TestDestination   Need = "test-destination"
	AddRecipient      Need = "add-recipient"
	ChangeRecipient   Need = "change-recipient" // to give it new secrets
	ChangeProvider    Need = "change-provider"  // to give it the client secret
	Deactivate        Need = "deactivate-slot"
)

// A rule derives one item.
type rule struct {
	name, title string
	done        string                                      // the summary when nothing is left
	left        func(inputs) (tasks []Task, summary string) // returns the remaining tasks, and the summary while there are any
}

var rules = []rule{
	{model.ItemProtection, "Protection of stored codes", "No node is less protected than before.", inputs.protection},
	{model.ItemModules, "Modules", "No slot waits for a PKCS#11 module.", inputs.modules},
	{model.ItemSlots, "Slots", "Every slot has a token.", inputs.slots},
	{model.ItemKeys, "Keys", "No key of the lost cluster is missing.", inputs.keys},
	{model.ItemCRLs, "CRLs", "No CRL waits for a confirmation.", inputs.crls},
	{model.ItemAccounts, "Accounts", "No account is disabled because of the restore.", inputs.accounts},
	{model.ItemClients, "Clients", "No client waits to be opened.", inputs.clients},
	{model.ItemNodes, "Other nodes", "The cluster has as many nodes as before.", inputs.nodes},
	{model.ItemOwner, "Owner certificate", "The restore did not change the owner certificate.", inputs.owner},
	{model.ItemDestinations, "Destinations", "Each destination has a new backup, or was removed.", inputs.destinations},
	{model.ItemRecipients, "Recipients", "Each recipient is set up again, or was removed.", inputs.recipients},
	{model.ItemProvider, "Company login", "The client secret was entered again.", inputs.provider},
	{model.ItemAccess, "Access", "Nobody has more access to keys than in the lost cluster.", inputs.access},
	{model.ItemBackup, "Fresh backup", "The restored keys and settings are in a stored backup.", inputs.backup},
	{model.ItemClosed, "Closed slots", "No slot that was closed in the lost cluster is active.", inputs.closed},
}

// Exists reports whether a cluster has a checklist, finished or not.
func Exists(s *state.State) bool { return s.Backup.After != nil && len(s.Backup.After.Nodes) > 0 }

// Of returns the checklist of a cluster for which Exists is true. running names the PKCS#11 modules that respond on this node.
func Of(s *state.State, running []string) List {
	f := inputs{s: s, after: s.Backup.After, running: running}
	l := List{Restored: f.after.Time, By: f.after.By, Backup: f.after.Backup, From: f.after.From, Made: f.after.Made, Finished: f.after.Finished}
	l.Rehearsal = s.IsRehearsal()
	for _, r := range rules {
		if !f.applies(r.name) || f.isOnlyForReal(r.name) {
			continue
		}

		item := Item{Name: r.name, Title: r.title, State: Done, Summary: r.done, Left: []Task{}, Dismissals: dismissalsOf(f.after.Dismissed, r.name)}
		var tasks []Task
		var summary string
		if s.Unfinished() {
			tasks, summary = r.left(f)
		}

		switch {
		case len(tasks) > 0 && !f.after.ItemDismissed(r.name):
			item.State = Open
			item.Summary = summary
			item.Left = tasks
			l.Open++
		case len(item.Dismissals) == 0:
		case r.name == model.ItemKeys:
			item.State = Dismissed
			item.Summary = "Each key of the lost cluster is restored or dismissed."
		case r.name == model.ItemAccess:
			item.State = Dismissed
			item.Summary = "A person has accepted the access that is wider than in the lost cluster."
		case len(tasks) > 0 || !s.Unfinished():
			item.State = Dismissed
			item.Summary = cmp.Or(summary, "A person has dismissed it.") // a finished restore has no tasks to summarize
		}

		l.Items = append(l.Items, item)
	}

	if l.Open > 0 {
		l.Held = f.held()
	}
	return l
}

// Item returns the item with a name, or the zero Item.
func (l List) Item(name string) Item {
	if i := slices.IndexFunc(l.Items, func(i Item) bool { return i.Name == name }); i >= 0 {
		return l.Items[i]
	}
	return Item{}
}

// Needs reports whether a task of the item takes an action.
func (i Item) Needs(n Need) bool {
	return slices.ContainsFunc(i.Left, func(t Task) bool { return t.Need == n })
}

// inputs holds the inputs from which the items are derived.
type inputs struct {
	s       *state.State
	after   *model.Restored // what the restore has recorded about the lost cluster
	running []string        // the PKCS#11 modules that respond on this node
}

func dismissalsOf(all []model.Dismissal, item string) []model.Dismissal {
	return slices.DeleteFunc(slices.Clone(all), func(d model.Dismissal) bool { return d.Item != item })
}
