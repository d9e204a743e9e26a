// Package sheet derives the recovery sheet: what people must know to restore a cluster of which only the backups are left.
package sheet

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// A Sheet is the plan for a restore, for printing. It has no secrets.
type Sheet struct {
	Cluster  string    `json:"cluster"`
	Created  time.Time `json:"created"`
	Edition  string    `json:"edition"` // a printed sheet with another edition is out of date
	Sections []Section `json:"sections"`
}

// A Section is one topic of a recovery sheet.
type Section struct {
	Title string `json:"title"`
	Rows  []Row  `json:"rows"`
}

// A Row is one fact on a recovery sheet.
type Row struct {
	Name   string `json:"name"`
	Text   string `json:"text,omitempty"`   // a change to it makes a new edition
	Detail string `json:"detail,omitempty"` // a change to it does not: it changes often, or not all nodes know it
}

// maxNames limits the lists of files and keys, so that the sheet stays short.
const maxNames = 8

// Of returns the sheet for a state, which may be a view. details are further rows for new machines, from outside the state.
func Of(s *state.State, c backups.Coverage, now time.Time, details ...Row) Sheet {
	sheet := Sheet{Cluster: s.Cluster.Name, Created: now.UTC(), Sections: slices.DeleteFunc([]Section{
		{"If all nodes are lost", steps(c)},
		{"What would not come back", gaps(s, c)},
		{"Where the backups are", slices.Concat(carried(c), destinations(s), files(c))},
		{"Who is needed", slices.Concat(people(s, c), codeHolders(s))},
		{"Check values", checkValues(s)},
		{"What new machines need", slices.Concat(machines(s), details)},
	}, func(s Section) bool { return len(s.Rows) == 0 })}

	var lasting []byte
	for _, section := range sheet.Sections {
		for _, r := range section.Rows {
			if r.Text != "" {
				lasting = fmt.Appendf(lasting, "%q %q\n", r.Name, r.Text)
			}
		}
	}

	sheet.Edition = acts.DigestHex(lasting)[:8]
	return sheet
}

func steps(c backups.Coverage) []Row {
	collect := "Copy all files of the destinations into one directory there."
	switch {
	case c.Carries() && c.Remote:
		collect = "Copy all files of the destinations, and the carried backups below, into one directory there."
	case c.Carries():
		collect = `Fetch the carried backups below, copy them into one directory there, and compare their digests with "sha256sum".`
	}

	return []Row{
		{Name: "1. Prepare", Text: "Install Keyferry and the HSM's module on a new machine, and start the daemon. Do not create a cluster."},
		{Name: "2. Collect", Text: collect + " Get the recovery code and the people."},
		{Name: "3. Run", Text: "keyferry cluster restore DIRECTORY",
			Detail: `Or run "keyferry setup-code", open WebConf, and choose "Restore a cluster".`},
	}
}

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// gaps lists what no backup away from the nodes restores.
func gaps(s *state.State, c backups.Coverage) (rows []Row) {
	switch {
	case s.Backup.Code.Digest() == "":
		return []Row{{Name: "Everything", Text: "The cluster has no recovery code, and so no backups."}}
	case !c.Away() && s.Settings.Offline:
		rows = append(rows, Row{Name: "Everything", Text: "No carried backup counts, so the backups would be lost with this machine."})
	case !c.Away():
		rows = append(rows, Row{Name: "Everything", Text: "No destination is on another machine, so the backups would be lost with the nodes."})
	case !c.Remote && c.NewerState() != "":
		rows = append(rows, Row{Name: "Newer than the carried backup", Detail: "It lacks " + c.NewerState() + "."})
	case c.State.File == "" || c.State.Local:
		rows = append(rows, Row{Name: "Accounts and policies", Detail: "No backup on another machine has them as they are now."})
	}

	if c.Restoring || c.Unproved {
		rows = append(rows, Row{Name: "Unknown", Text: "A restore or recovery is not finished. Keep the earlier sheet."})
	}

	for _, why := range c.Obstacles {
		rows = append(rows, Row{Name: "Obstacle", Text: why})
	}

	for _, l := range c.Incomplete {
		rows = append(rows, Row{Name: "Slot " + l.Slot, Text: l.Gap()})
	}

	return append(rows, keyGaps(s, c)...)
}

// keyGaps is gaps for keys.
func keyGaps(s *state.State, c backups.Coverage) (rows []Row) {
	outdated := map[string][]string{}
	lasting := map[string][]string{}
	pending := map[string][]string{}
	for _, k := range c.Keys {
		name := cmp.Or(k.Label, acts.Short(k.Fingerprint))
		if _, escrowed := s.Escrow.Keys[k.Fingerprint]; escrowed {
			name += " (in escrow)"
		}
		switch {
		case k.InCarried && k.Status != catalog.Good && k.Cause != catalog.Unproved && k.Cause != catalog.NameTaken:
			outdated[k.Slot] = append(outdated[k.Slot], name)
		case k.Backup.File == "" && k.Cause == catalog.Pending:
			pending[k.Slot] = append(pending[k.Slot], name)
		case k.Backup.File == "" || (k.Backup.Local && c.Away()):
			lasting[k.Slot] = append(lasting[k.Slot], name)
		}
	}

	for _, slot := range sorted(lasting) {
		rows = append(rows, Row{Name: "Slot " + slot, Text: "In no backup on another machine: " + text.Some(lasting[slot], maxNames)})
	}

	if len(lasting) > 0 && len(s.Backup.Earlier) > 0 {
		rows = append(rows, Row{
			Name: "Earlier backups",
			Text: "They may have these keys, and need the recovery code and cards of their time. Keep the earlier sheet.",
		})
	}

	for _, slot := range sorted(outdated) {
		rows = append(rows, Row{Name: "Slot " + slot, Detail: "Carried only with earlier names or certificates: " + text.Some(outdated[slot], maxNames)})
	}

	for _, slot := range sorted(pending) {
		rows = append(rows, Row{Name: "Slot " + slot, Detail: "Waiting for the next backup: " + text.Some(pending[slot], maxNames)})
	}
	return rows
}

// carried lists the backups that people keep. Those that no longer count stay on the sheet, because they may be all that is left.
func carried(c backups.Coverage) (rows []Row) {
	for _, b := range c.Carried {
		row := Row{Name: "Carried backup", Text: fmt.Sprintf("%s, %s. SHA-256 %s", b.File, b.Kept(), b.SHA256),
			Detail: fmt.Sprintf("Created by %s on %s. A drill verified %s in it on %s.", b.Node, b.Created.UTC().Format(time.DateOnly),
				text.Plural(b.Keys, "key"), b.Drilled.UTC().Format(time.DateOnly))}
		if !b.Counts {
			row.Name = "Carried backup that does not count"
			row.Detail = b.Why()
		}
		rows = append(rows, row)
	}
	return rows
}

func destinations(s *state.State) (rows []Row) {
	nodes := map[Row][]string{}
	for _, node := range sorted(s.Backup.Runs) {
		for _, r := range s.Backup.Runs[node] {
			row := Row{Name: r.Target, Text: cmp.Or(r.Address, s.Destinations[r.Target].Address, "address not reported")}
			switch {
			case r.Local:
				row.Detail = "It is lost with its node."
			case path.IsAbs(r.Address):
				row.Detail = "Note which server or disk is mounted there."
			default:
				row.Detail = "You need your own access to this server: that of the nodes is lost with them."
			}
			if nodes[row] = append(nodes[row], node); len(nodes[row]) == 1 {
				rows = append(rows, row)
			}
		}
	}

	for i, row := range rows {
		rows[i].Text += " (" + text.Some(nodes[row], maxNames) + ")"
	}
	return rows
}

func files(c backups.Coverage) (rows []Row) {
	for i, f := range c.Files {
		if i == maxNames {
			return append(rows, Row{Name: "Needed today", Detail: text.Plural(len(c.Files)-i, "older file")})
		}
		what := text.Plural(f.Keys, "key")
		if f.State {
			what = "accounts, policies and " + what
		} else if f.Unchecked {
			what += " (not checked since " + f.Node + " was removed)"
		}

		where := " in " + f.Target
		if f.Carried() {
			where = fmt.Sprintf(" (carried, SHA-256 %.8s…)", f.SHA256)
		}
		rows = append(rows, Row{Name: "Needed today", Detail: f.File.File + where + ", for " + what})
	}
	return rows
}

// named lists accounts with the names of their owners.
func named(s *state.State, accounts []string) string {
	var list []string
	for _, name := range accounts {
		if full := s.Accounts[name].FullName; full != "" {
			name += " (" + full + ")"
		}
		list = append(list, name)
	}
	return text.And(list)
}

func people(s *state.State, c backups.Coverage) (rows []Row) {
	if p := c.People; p != nil && len(p.Needed) > 0 {
		row := Row{Name: "Officers and approvers", Text: "The passwords and second factors of " + named(s, p.Needed) + "."}
		if len(p.Instead) > 0 {
			row.Text += " Others with the same role: " + named(s, p.Instead) + "."
		}
		rows = append(rows, row)
	}

	for _, d := range c.Devices {
		rows = append(rows, Row{Name: "Wrapping key of " + d.Slot, Text: "The recovery code is not enough. The keys need " + d.Needs + ".",
			Detail: "Load it into the new device with the maker's tools first. No backup has it."})
	}

	if cards := s.Backup.Cards; cards.Need > 0 {
		rows = append(rows, Row{Name: "Smart cards", Detail: "A card opens only the backups since it was chosen.",
			Text: fmt.Sprintf("%d of these people, with their PINs and a card reader: %s.", cards.Need, text.And(cardHolders(cards)))})
	}

	return rows
}

// cardHolders returns one entry for each share of the backup key. The cards of a share count as one person, whoever has them.
func cardHolders(cards model.BackupCards) (list []string) {
	var shares []int
	byShare := map[int][]model.BackupCard{}
	for _, k := range cards.Known {
		if k.Share == 0 || k.Lost {
			continue
		}
		if len(byShare[k.Share]) == 0 {
			shares = append(shares, k.Share)
		}
		byShare[k.Share] = append(byShare[k.Share], k)
	}

	for _, share := range shares {
		first := byShare[share][0]
		var checks []string
		for _, k := range byShare[share] {
			check := k.Check()
			if k.Holder != first.Holder { // since a hand-over
				check += " of " + k.Holder
			}
			checks = append(checks, check)
		}
		list = append(list, fmt.Sprintf("%s (card %s)", first.Holder, strings.Join(checks, " or ")))
	}
	return list
}

// codeHolders lists who opens the slots that nodes do not open automatically.
func codeHolders(s *state.State) (rows []Row) {
	var manual []string
	for _, label := range sorted(s.Slots) {
		slot := s.Slots[label]
		if split, shared := slot.Newest(); shared {
			var custodians []string
			for _, share := range split.Shares {
				custodians = append(custodians, share.Account)
			}
			rows = append(rows, Row{Name: "Custodians of " + label,
				Text: fmt.Sprintf("%d of %s, with their passphrases or cards.", split.Threshold, named(s, custodians))})
		}
		if slices.ContainsFunc(sorted(slot.Seats), func(node string) bool { return slot.Seats[node].Mode == model.Manual }) {
			manual = append(manual, label)
		}
	}

	if len(manual) > 0 {
		rows = append(rows, Row{Name: "Manual codes", Text: "The people who have the authentication codes of " + text.And(manual) + ".",
			Detail: "They choose the codes of new tokens. Keyferry does not know who they are, so note their names."})
	}
	return rows
}

func checkValues(s *state.State) (rows []Row) {
	if c := s.Backup.Code; c.Digest() != "" {
		rows = append(rows, Row{Name: "Recovery code", Text: model.CheckValue(c.Digest()) + ", created on " + c.Set.UTC().Format(time.DateOnly),
			Detail: "Never write the code itself on this sheet."})
	}

	owner := identity.Fingerprint(&x509.Certificate{Raw: s.Cluster.Owner})
	rows = append(rows, Row{Name: "Owner certificate", Text: "SHA-256 " + owner[:len(owner)/2+1] + " " + owner[len(owner)/2+1:]}) // too long for one line
	for _, label := range sorted(s.Slots) {
		d := s.Slots[label].Domain
		if d.ID == "" {
			continue
		}
		row := Row{Name: "Key domain of " + label, Text: d.Check()}
		if !d.Opens(s.Backup) {
			row.Text += "; it is not relocked, and needs the recovery code " + model.CheckValue(d.Sealed.Code) + " with any cards of that time"
		}
		rows = append(rows, row)
		if d.HasSpare() {
			rows = append(rows, Row{Name: "Spare code of " + label, Text: model.CheckValue(d.Sealed.Spare.Code)})
		}
	}

	return rows
}

func machines(s *state.State) (rows []Row) {
	for _, name := range sorted(s.Nodes) {
		n := s.Nodes[name]
		facts := []string{"peer address " + n.PeerAddress}
		for _, f := range [][2]string{{"WebConf ", n.WebURL}, {"client address ", n.ClientAddress}, {"protection of stored codes: ", n.Protector}} {
			if f[1] != "" {
				facts = append(facts, f[0]+f[1])
			}
		}
		rows = append(rows, Row{Name: "Node " + name, Text: strings.Join(facts, ", ")})
	}

	slots := map[string][]string{}
	for _, label := range sorted(s.Slots) {
		for _, seat := range s.Slots[label].Seats {
			module := "Module " + seat.Module
			if seat.Level > model.LevelSoftware {
				module += fmt.Sprintf(", level %d", seat.Level)
			}
			slots[module] = slices.Compact(append(slots[module], label))
		}
	}

	for _, module := range sorted(slots) {
		rows = append(rows, Row{Name: module, Text: "Keep this name. It has the tokens of " + text.And(slots[module]) + "."})
	}
	return rows
}
