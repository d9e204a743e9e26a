// This file prepares the restore of a lost cluster on a node that belongs to none. It holds the uploaded backup and its recovery
// code, and previews what they restore.

package restore

import (
	"context"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/rehearse"
	"github.com/keyferry/keyferry/node/base/acts"
)

// An Upload holds a backup that was uploaded to a node without a cluster, and the recovery code that opens it.
type Upload struct {
	deps UploadDeps

	mu   sync.Mutex // one step at a time
	file *os.File   // unlinked
	from *backup.File
	own  string // see UseOwn

	code *backup.Code // kept between two pages of a browser
	view ClusterView
	end  *time.Timer

	rehearsal atomic.Bool // see ChooseRehearsal
}

// UploadDeps holds the dependencies of an Upload on the node.
type UploadDeps struct {
	Dir         string       // the node's data directory
	PeerAddress string       // of the node
	MayEnter    func() error // fails if the node belongs to a cluster

	PasskeyDomain string // of the node

	// HasHSM reports whether this machine has the admin token of the node that created a backup.
	HasHSM func(context.Context, backups.Secrets) (bool, error)

	// CheckSpare refuses a rehearsal on a machine that has an HSM of the real cluster.
	CheckSpare func(context.Context, *rehearse.Real) error
}

// NewUpload returns an Upload that has no backup yet.
func NewUpload(deps UploadDeps) *Upload { return &Upload{deps: deps} }

// ClusterView describes the cluster that a backup would restore.
type ClusterView struct {
	Cluster  string    `json:"cluster"`
	Node     string    `json:"node"` // the node that created the backup
	Created  time.Time `json:"created"`
	Program  string    `json:"program"`
	Owner    string    `json:"owner"` // SHA-256 of the owner certificate
	Nodes    []string  `json:"nodes,omitempty"`
	Slots    []string  `json:"slots,omitempty"`
	People   []Account `json:"people,omitempty"`
	Keys     int       `json:"keys"`               // the number of keys that the cluster had; they are restored separately
	SameHSM  bool      `json:"same_hsm"`           // this machine has the HSM of the node that created it
	Obstacle string    `json:"obstacle,omitempty"` // why it cannot be restored here
	Approval *Approval `json:"approval,omitempty"` // the approval that the policy on accounts requires

	Restorers model.Restorers `json:"restorers,omitzero"`        // who has to take part, under all policies
	Clients   []string        `json:"signing_clients,omitempty"` // they come back suspended

	Rehearsal bool `json:"rehearsal,omitempty"` // the view is for a rehearsal, which has other obstacles
}

// Account is a person in a backup.
type Account struct {
	Name     string   `json:"name"`
	FullName string   `json:"full_name,omitempty"`
	Roles    []string `json:"roles"`
	Disabled bool     `json:"disabled,omitempty"`
	Company  bool     `json:"company,omitempty"` // it uses the company login, and so cannot take part in a restore
}

// CompanyAccounts returns the company accounts that the restore disables.
func (v ClusterView) CompanyAccounts() (names []string) {
	for _, a := range v.People {
		if a.Company && !a.Disabled {
			names = append(names, a.Name)
		}
	}
	return names
}

// Approval is the requirement of the policy on accounts, besides a security officer.
type Approval struct {
	Needs int    `json:"needs"`
	Role  string `json:"role"`
}

// Take stores an uploaded backup and checks it as far as possible without the recovery code.
func (u *Upload) Take(r io.Reader) (ClusterView, error) {
	if err := u.deps.MayEnter(); err != nil {
		return ClusterView{}, err
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	u.forget()
	f, size, err := backups.Hold(u.deps.Dir, r)
	if err != nil {
		return ClusterView{}, err
	}

	if u.from, err = backup.Read(f, size); err != nil {
		f.Close()
		u.from = nil
		return ClusterView{}, acts.Refusing(err)
	}
	u.file = f
	return u.publicView(), nil
}

// Forget discards the backup and its recovery code.
func (u *Upload) Forget() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.forget()
}

func (u *Upload) forget() {
	if u.file != nil {
		u.file.Close()
	}
	u.file = nil
	u.from = nil
	u.own = ""
	u.view = ClusterView{}
	u.forgetCode()
}

func (u *Upload) forgetCode() {
	if u.code != nil {
		u.end.Stop()
		u.code.Clear()
	}
	u.code = nil
}

// ChooseRehearsal says whether Unlock previews a rehearsal. The choice outlasts uploads and codes.
func (u *Upload) ChooseRehearsal(rehearsal bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.rehearsal.Swap(rehearsal) != rehearsal {
		u.view = ClusterView{}
		u.forgetCode()
	}
}

// RehearsalChosen returns the last choice.
func (u *Upload) RehearsalChosen() bool { return u.rehearsal.Load() }

// unlockTimeout bounds how long Unlock keeps the recovery code.
const unlockTimeout = 2 * time.Hour

// Unlock previews the restore, and keeps the recovery code, so that the next step, Begin, does not need it again.
func (u *Upload) Unlock(ctx context.Context, code []byte) error {
	kept, err := backup.ParseCode(code)
	if err != nil {
		clear(code)
		return acts.Refusing(err)
	}

	v, err := u.preview(ctx, code, u.RehearsalChosen())
	if err != nil {
		kept.Clear()
		return err
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	u.forgetCode()

	u.code = kept
	u.view = v
	u.end = time.AfterFunc(unlockTimeout, func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.forgetCode()
	})
	return nil
}

// Unlocked returns the result of Unlock, and whether the recovery code is still kept.
func (u *Upload) Unlocked() (ClusterView, bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.view, u.code != nil
}

// Begin checks the credentials, and calls begin with the recovery code of the unlocked backup.
func (u *Upload) Begin(ctx context.Context, who []Credentials, begin func(code []byte) error) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.code == nil {
		return acts.Refuse("the recovery code was entered too long ago: enter it again")
	}

	code := u.code.Text()
	c, err := u.unlock(code)
	if c != nil {
		defer c.clear()
	}

	if err == nil {
		_, err = checkRestorers(ctx, c.State, who)
	}
	if err == nil {
		err = begin(code)
	}
	if err != nil {
		clear(code)
	}
	return err
}

// Restore opens the backup, checks the credentials and that the cluster is lost, and calls decide to commit the node to the restore.
// The argument open of decide names the users who can log in afterwards.
func (u *Upload) Restore(ctx context.Context, code []byte, who []Credentials, decide func(c *Contents, open []string) error) error {
	return u.restore(ctx, code, who, false, decide)
}

// Rehearse is Restore beside the real cluster. It checks that this machine has none of its HSMs, and contacts none of its nodes.
func (u *Upload) Rehearse(ctx context.Context, code []byte, who []Credentials, decide func(c *Contents, open []string) error) error {
	return u.restore(ctx, code, who, true, decide)
}

func (u *Upload) restore(ctx context.Context, code []byte, who []Credentials, rehearsal bool, decide func(*Contents, []string) error) error {
	defer clear(code)
	u.mu.Lock()
	defer u.mu.Unlock()

	if err := u.deps.MayEnter(); err != nil {
		return err
	}
	if u.view.Rehearsal && !rehearsal {
		return acts.Refuse("the plan is for a rehearsal: ask for a rehearsal too, or choose a real restore and read its plan")
	}

	c, err := u.unlock(code)
	if c != nil {
		defer c.clear()
	}
	if err != nil {
		return err
	}

	if c.State.IsRehearsal() { // before the passwords, which cannot help
		return errFromRehearsal
	}

	open, err := checkRestorers(ctx, c.State, who)
	if err != nil {
		return err
	}
	if err := u.obstacle(ctx, c.State, rehearsal); err != nil {
		return err
	}
	if err := u.keep(c); err != nil {
		return err
	}
	c.Decided = u.forget
	return decide(c, open)
}

// publicView returns the unencrypted facts of the backup.
func (u *Upload) publicView() ClusterView {
	m := u.from.Manifest
	return ClusterView{Cluster: m.Cluster.Name, Node: m.Node, Created: m.Created, Program: m.Program, Owner: identity.Fingerprint(u.from.Owner)}
}

// Current describes the uploaded backup, if there is one.
func (u *Upload) Current() (ClusterView, bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.from == nil {
		return ClusterView{}, false
	}
	return u.publicView(), true
}

// preview describes what the uploaded backup would restore.
func (u *Upload) preview(ctx context.Context, code []byte, rehearsal bool) (ClusterView, error) {
	defer clear(code)
	if err := u.deps.MayEnter(); err != nil {
		return ClusterView{}, err
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	c, err := u.unlock(code)
	if c != nil {
		defer c.clear()
	}
	if err != nil {
		return ClusterView{}, err
	}

	v := u.publicView()
	v.Nodes = slices.Sorted(maps.Keys(c.State.Nodes))
	v.Slots = slices.Sorted(maps.Keys(c.State.Slots))
	for _, label := range v.Slots {
		known := map[string]bool{}
		for _, held := range c.State.Keys[label] {
			for fp := range held.List().Fingerprints() {
				known[fp] = true
			}
		}
		v.Keys += len(known)
	}

	for _, name := range slices.Sorted(maps.Keys(c.State.Accounts)) {
		a := c.State.Accounts[name]
		who := Account{Name: name, FullName: a.FullName, Disabled: a.Disabled, Company: a.IsCompany(), Roles: []string{}}
		for _, r := range a.Roles {
			who.Roles = append(who.Roles, r.String())
		}
		v.People = append(v.People, who)
	}

	if p, ok := c.State.Policies["account.put"]; ok {
		v.Approval = &Approval{p.Needs, p.Role}
	}

	v.Restorers = fsm.Restorers(c.State, nil)
	v.Clients = slices.Sorted(maps.Keys(c.State.Clients))
	v.Rehearsal = rehearsal
	if !rehearsal && !c.State.IsRehearsal() {
		v.SameHSM, err = u.deps.HasHSM(ctx, c.Secrets)
	}
	if err == nil {
		err = u.obstacle(ctx, c.State, rehearsal)
	}
	if err != nil && !acts.IsRefusal(err) {
		return v, err
	} else if err != nil {
		v.Obstacle = err.Error()
	}
	return v, nil
}
