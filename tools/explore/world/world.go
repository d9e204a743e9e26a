package explore

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// This file has the state of one history: a sequence of steps on a fresh cluster. The world holds the real machines. Its record (see
// record.go) is the explorer's own model of what they should contain.

var (
	nodeNames = []string{"node1", "node2", "node3"}
	slotNames = []string{"ca", "web"}
)

const (
	slotCode    = "code-4711"
	otherCode   = "code-0815"
	application = "reader" // gets the generated codes, so that the explorer can log in to those tokens
)

// A program is the build of Keyferry that is explored. It can be an earlier release, so the flags say which features it has. loadProgram
// infers them from the commands and options that the build knows.
type program struct {
	path     string
	keysHelp string // the output of "keyferry keys --help"
	isolates bool   // it has isolated slots, and policies for one slot
	repairs  bool   // it has remedies for the faults of machines
	domains  bool   // it has key domains

	// carries stands for two features, which are both inferred from the command "slots restore-code". A command names what it would destroy,
	// and needs --accept-loss. And a node that returns to the cluster or to a snapshot keeps, or can restore, the codes that open its
	// tokens.
	carries bool

	spares  bool // its key domains have spare codes
	ensures bool // it has --if-not-exists
	reviews bool // its risky commands have dry runs

	promises bool // its clients get non-extractable keys without a right
	presets  bool // it proposes the settings of a slot
	closes   bool // it closes clients
	merges   bool // it imports several revocation lists at once, and revokes and signs in one action

	givesWay bool // it has "repair --two-clusters"

	records bool // its clients can have a record of each use
	onNodes bool // they can run on the nodes

	hasSets bool // it has sets of policies

	rollsOver    bool // it has "keys certify --like", and the other ways to bring an existing CA
	placeholders bool // it has "keys certify --placeholder"

	guides    bool // it has "keyferry cluster restore"
	rehearses bool // that can be a rehearsal
	clock     bool // a copy of it can have a wrong clock
}

func loadProgram(path string) (program, error) {
	help, err := exec.Command(path, "keys", "--help").Output()
	slots, other := exec.Command(path, "slots", "--help").Output()
	policies, third := exec.Command(path, "policies", "--help").Output()
	if err := errors.Join(err, other, third); err != nil {
		return program{}, fmt.Errorf("%s does not run: %w", path, err)
	}

	clients, _ := exec.Command(path, "clients", "create", "--help").Output() // the first releases lack the command
	knows := func(args ...string) bool { return exec.Command(path, append(args, "--help")...).Run() == nil }
	return program{
		path:      path,
		keysHelp:  string(help),
		isolates:  strings.Contains(string(slots), "\n  isolation "),
		repairs:   knows("repair", "--dry-run"),
		domains:   knows("slots", "create", "--domain"),
		carries:   strings.Contains(string(slots), "\n  restore-code "),
		spares:    knows("domains", "relock", "--spare"),
		ensures:   knows("keys", "create", "--if-not-exists"),
		reviews:   knows("people", "roles", "--dry-run"),
		presets:   knows("slots", "create", "--for=servers"),
		closes:    knows("clients", "create", "--closed"),
		merges:    knows("keys", "crl", "revoke", "--sign"),
		records:   knows("clients", "change", "--record"),
		onNodes:   knows("clients", "create", "--on-nodes"),
		guides:    knows("cluster", "restore", "--stop"),
		rehearses: knows("cluster", "restore", "--rehearsal"),
		hasSets:   strings.Contains(string(policies), " two-person "),
		clock:     hasClockConstant(path),

		placeholders: knows("keys", "certify", "--placeholder"),
		rollsOver:    knows("keys", "certify", "--like=old"),
		givesWay:     knows("repair", "--two-clusters"),
		promises:     knows("clients", "create", "--closed") && !strings.Contains(string(clients), "non-extractable"),
	}, nil
}

// has reports whether "keyferry keys" has a command.
func (p program) has(command string) bool { return strings.Contains(p.keysHelp, "\n  "+command+" ") }

// hasSecrets reports whether people and clients can create AES keys. That came after "keys purpose", with the same release.
func (p program) hasSecrets() bool { return p.has("purpose") }

// beside returns the path of another file of the same build, such as keyferry-client.
func (p program) beside(name string) string { return filepath.Join(filepath.Dir(p.path), name) }

// conditions are what a history runs under.
type conditions struct {
	program  program
	patience time.Duration   // how long a promise must stay false to count as broken
	known    func(kind) bool // the faults that need not be reported again; may be nil
	domain   bool            // see withDomain
}

// A world is the cluster of one history.
type world struct {
	conditions
	*record

	dir, nas string // dir has the files of the machines, and nas is the destination of their backups
	host     string // its own loopback address
	port     int    // the last one used
	members  []*machine
	owner    *machine          // has the owner key
	snapshot *snapshot         // the latest one; nil if there is none, or if the record could not follow a return to it
	codes    []string          // all recovery codes, the newest first
	spares   map[string]string // all spare codes, by check value
	cards    []string          // all cards for backups, the newest first

	spare    *machine      // has restored the cluster as a trial, and is still running
	early    *earlyCopy    // the latest one
	stranded []strandedKey // since the last restore
	forked   bool          // a restore, or a trial of one, has begun another history in the destination
	restored bool          // the cluster was restored
	ended    bool          // no step can follow

	left    map[string]*machine // by name, the machines that were removed or lost, and can come back
	emptied map[string]bool     // the slots that have been without tokens
	closed  map[string]bool     // the slots that have been deactivated on some node, or were on an offline machine
	turn    *sync.Mutex         // guards the world while a step runs on several nodes

	reviews    reviewLog
	withoutNAS bool // the configuration of the nodes lacks the destination

	credentials []*credential     // all that were ever issued
	lists       map[int][]grant   // by key number, the list "Who can use" after the last step; set to nil when a step may add to it without approval
	approvers   []string          // the people who have approved a request since lists was read
	abandoned   []string          // requests that may still wait, but that nobody approves
	issuers     map[string]string // by fingerprint: the ID of the issuer's certificate that was imported with the key's

	crls map[string]*crlRecord // the revocation lists of each key, by the key's fingerprint

	expiring    map[string]bool     // for each certificate that the explorer has issued, by SHA-256, whether it expires in two days
	opened      map[string]contents // the contents of the backups that were opened, by path
	stored      map[string]bool     // the names of all files that the destination has had
	nodeLost    bool                // a machine has left, and with it the knowledge of its backups
	policyLasts bool                // a slot that lost all its tokens had a policy; the record has dropped it, but Keyferry may still enforce it
	wentBack    bool                // the cluster has given up a part of its history, or may have
	cameBack    bool                // a machine has joined again with its tokens
	alarmed     bool                // something has happened that is a security alert

	drilled, drillMissed bool // drilled: a drill has run; drillMissed: the last one did not verify all keys
	routine              bool // routineChanges has run

	last       *view      // the cluster when it last settled
	mark       auditEntry // the end of the audit log at that time
	changes    []string   // the acts that have succeeded since then, which the audit log must have
	named      string     // the texts of the refusals that were overridden with --accept-loss since then; they name what may be lost
	wiped      place      // the token whose listed keys a program has wiped since then
	faulted    bool       // a fault has taken tokens or their contents since then
	transcript []string   // the commands that a person would type to repeat the history
}

// newWorld prepares directories. Codes for applications need a file system in memory, and backups count only on another one.
func newWorld(c conditions) (*world, error) {
	w := &world{conditions: c, host: fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(250), rand.IntN(250), 1+rand.IntN(250)), port: 10000 + rand.IntN(9000),
		crls: map[string]*crlRecord{}, issuers: map[string]string{}, expiring: map[string]bool{}, opened: map[string]contents{}, stored: map[string]bool{},
		left: map[string]*machine{}, emptied: map[string]bool{}, closed: map[string]bool{}, reviews: newReviewLog(),
		record: &record{slots: map[string]slotSettings{}, people: map[string]person{}, policies: map[policy]bool{}, clients: map[string]client{}}}
	var err, other error
	w.dir, err = os.MkdirTemp("/dev/shm", "explore")
	w.nas, other = os.MkdirTemp("/var/tmp", "explore")
	return w, errors.Join(err, other)
}

// setUp creates three nodes with both slots, an administrator and a recovery code.
func (w *world) setUp() error {
	if err := prepareSoftHSM(w.dir); err != nil { // the reader for cards
		return err
	}

	first, err := w.newMachine(nodeNames[0])
	if err != nil {
		return err
	}

	w.members = []*machine{first}
	w.owner = first
	var begun struct{ Code string }
	if err := w.changeInto(&begun, first, "", "", "init"); err != nil {
		return err
	}

	anna := person{role: "security-officer", password: newPassword(0)}
	form := url.Values{"code": {begun.Code}, "name": {"anna"}, "password": {anna.password}, "again": {anna.password}}
	if _, err := first.browse("anna", "/setup", form); err != nil {
		return err
	}

	w.people["anna"] = anna
	if err := w.createRecoveryCode(first); err != nil {
		return err
	}

	for _, slot := range slotNames {
		w.slots[slot] = slotSettings{sync: "automatic"}
		if err := w.createSlot(first, slot); err != nil {
			return err
		}
	}

	if err := w.deliverCodes(first); err != nil {
		return err
	}

	for _, name := range nodeNames[1:] {
		if err := w.addNode(target{step: step{node: name}}); err != nil {
			return err
		}
	}

	if err := w.settle(); err != nil {
		return err
	}
	return w.checkReviews(target{}) // the first step is compared with this state
}

// deliverCodes registers the explorer as an application, so that Keyferry writes the codes of the slots into files. The explorer needs them
// to read the tokens whose code no single person knows: a generated one, or one that custodians share.
func (w *world) deliverCodes(m *machine) error {
	// A slot without settings in the record and without tokens no longer exists.
	slots := slices.DeleteFunc(slices.Clone(slotNames), func(slot string) bool { return w.slots[slot].sync == "" && len(w.seated(slot)) == 0 })
	args := []string{"apps", "add", application, "--slot", strings.Join(slots, ","), "--codes", "file"}
	// The code of a shared slot is delivered only with this option.
	if hasCustodians(w, target{}) {
		args = append(args, "--manual-codes")
	}
	_, err := w.change(m, "", "", args...)
	return err
}

// close ends all processes, and deletes the files unless they are to be kept.
func (w *world) close(keep bool) {
	w.stopAgents()
	w.discardSpare()
	for _, m := range w.members {
		m.kill()
		m.agent.kill()
	}
	if !keep {
		os.RemoveAll(w.dir)
		os.RemoveAll(w.nas)
	}
}

func (w *world) member(name string) *machine {
	if i := slices.IndexFunc(w.members, func(m *machine) bool { return m.name == name }); i >= 0 {
		return w.members[i]
	}
	return nil
}

func (w *world) running() []*machine {
	return slices.DeleteFunc(slices.Clone(w.members), func(m *machine) bool { return !m.running() })
}

func (w *world) allRunning() bool { return len(w.running()) == len(w.members) }

// first returns a node for commands that can run on any.
func (w *world) first() *machine { return w.running()[0] }

// holders returns the members that had a key when their slot was last open.
func (w *world) holders(k *key) []*machine {
	return slices.DeleteFunc(slices.Clone(w.members), func(m *machine) bool { return !m.holds(k) })
}

// current reports whether a node can work with a key, and has the key's latest label, ID and certificates (its entry). A change of the key
// on that node then does not conflict with an earlier change on another.
func (w *world) current(m *machine, k *key) bool {
	return k.usable() && !k.unsure && m.open(k.slot) && m.holds(k) && m.seats[k.slot].seen[k.fingerprint].entry == k.entry
}

// doubt marks a key as unsure if some holder lacks its latest entry, because the explorer then cannot predict which entry survives. It is
// called before some copies are lost, and after old ones have come back. Different subjects count only after a machine has joined again with
// its tokens. Keyferry then sees them as different from the start, and leaves them to a person.
func (w *world) doubt(keys ...*key) {
	for _, k := range keys {
		subjects := map[string]bool{}
		for _, m := range w.holders(k) {
			h := m.seats[k.slot].seen[k.fingerprint]
			subjects[h.subject] = true
			k.unsure = k.unsure || h.entry != k.entry || (w.cameBack && len(subjects) > 1)
		}
	}
}

// note adds a line to the transcript.
func (w *world) note(format string, args ...any) {
	w.transcript = append(w.transcript, strings.NewReplacer(w.dir+"/", "", w.nas, "nas").Replace(fmt.Sprintf(format, args...)))
}

// eventually repeats check until it succeeds, and returns its last error if it never does. Time alone does not end it, because this
// process may have been held up: it also takes a number of attempts.
func (w *world) eventually(check func() error) error {
	end := time.Now().Add(w.patience)
	pause := 40 * time.Millisecond
	var last error // a violation says more than a failed request
	for attempt := 0; ; attempt++ {
		err := check()
		if err == nil {
			return nil
		}
		if _, broken := errors.AsType[*violation](err); broken {
			last = err
		}
		if attempt >= 20 && time.Now().After(end) {
			return cmp.Or(last, err)
		}
		time.Sleep(pause)
		pause = min(pause*3/2, 500*time.Millisecond)
	}
}
