package world

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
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
	NodeNames = []string{"node1", "node2", "node3"}
	SlotNames = []string{"ca", "web"}
)

const (
	SlotCode    = "tq7-vexil-93-orchard"
	OtherCode   = "mw4-harbor-26-quince"
	Application = "reader" // gets the generated codes, so that the explorer can log in to those tokens
)

// A Program is the build of Keyferry that is explored.
type Program struct {
	path  string
	Clock bool // a copy of it can have a wrong clock
	Jobs  bool // it can renew, reload and protect all nodes with one command

	CompanyLogin bool // it can have an identity provider
}

// LoadProgram checks that the program at path runs.
func LoadProgram(path string) (Program, error) {
	reload, err := exec.Command(path, "help", "reload").Output()
	people, other := exec.Command(path, "help", "people").Output()
	if err := cmp.Or(err, other); err != nil {
		return Program{}, fmt.Errorf("%s does not run: %w", path, err)
	}

	return Program{path: path, Clock: hasClockConstant(path), Jobs: strings.Contains(string(reload), "--node"),
		CompanyLogin: strings.Contains(string(people), "provider")}, nil
}

// beside returns the path of another file of the same build, such as keyferry-client.
func (p Program) beside(name string) string { return filepath.Join(filepath.Dir(p.path), name) }

// Conditions are what a history runs under.
type Conditions struct {
	Program  Program
	Patience time.Duration   // how long a promise must stay false to count as broken
	Known    func(Kind) bool // the faults that need not be reported again; may be nil
	Domain   bool            // see explore.withDomain
	Defaults bool            // see explore.withDefaults
}

// A World is the cluster of one history.
type World struct {
	Conditions
	*Record

	Dir, NAS string // dir has the files of the machines, and nas is the destination of their backups
	host     string // its own loopback address
	port     int    // the last one used
	Members  []*Machine
	Owner    *Machine          // has the owner key
	Snapshot *Snapshot         // the latest one; nil if there is none, or if the record could not follow a return to it
	Codes    []string          // all recovery codes, the newest first
	Spares   map[string]string // all spare codes, by check value
	Cards    []string          // all cards for backups, the newest first

	Spare    *Machine      // has restored the cluster as a trial, and is still running
	Early    *EarlyCopy    // the latest one
	Stranded []StrandedKey // since the last restore
	Forked   bool          // a restore, or a trial of one, has begun another history in the destination
	Restored bool          // the cluster was restored
	Ended    bool          // no step can follow

	Left    map[string]*Machine // by name, the machines that were removed or lost, and can come back
	Emptied map[string]bool     // the slots that have been without tokens
	Closed  map[string]bool     // the slots that have been deactivated on some node, or were on an offline machine
	Turn    *sync.Mutex         // guards the world while a step runs on several nodes

	Reviews    ReviewLog
	WithoutNAS bool // the configuration of the nodes lacks the destination

	TPMs bool       // machines have a TPM from their next start
	tpms []*Process // also those of machines that have left

	Credentials []*Credential     // all that were ever issued
	Lists       map[int][]Grant   // by key number, the list "Who can use" after the last step; set to nil when a step may add to it without approval
	approvers   []string          // the people who have approved a request since lists was read
	Abandoned   []string          // requests that may still wait, but that nobody approves
	Issuers     map[string]string // by fingerprint: the ID of the issuer's certificate that was imported with the key's

	CRLs map[string]*CRLRecord // the revocation lists of each key, by the key's fingerprint

	Expiring    map[string]bool     // for each certificate that the explorer has issued, by SHA-256, whether it expires in two days
	Opened      map[string]Contents // the contents of the backups that were opened, by path
	Stored      map[string]bool     // the names of all files that the destination has had
	NodeLost    bool                // a machine has left, and with it the knowledge of its backups
	policyLasts bool                // a slot that lost all its tokens had a policy; the record has dropped it, but Keyferry may still enforce it
	WentBack    bool                // the cluster has given up a part of its history, or may have
	CameBack    bool                // a machine has joined again with its tokens
	Alarmed     bool                // something has happened that is a security alert

	Drilled, DrillMissed bool // drilled: a drill has run; DrillMissed: the last one did not verify all keys
	Routine              bool // explore.routineChanges has run

	Last       *View      // the cluster when it last settled
	Mark       AuditEntry // the end of the audit log at that time
	Changes    []string   // the acts that have succeeded since then, which the audit log must have
	Named      string     // the texts of the refusals that were overridden with --accept-loss since then; they name what may be lost
	Wiped      Place      // the token whose listed keys a program has wiped since then
	Faulted    bool       // a fault has taken tokens or their contents since then
	Transcript []string   // the commands that a person would type to repeat the history
}

// New prepares directories. Codes for applications need a file system in memory, and backups count only on another one.
func New(c Conditions) (*World, error) {
	w := &World{Conditions: c, host: fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(250), rand.IntN(250), 1+rand.IntN(250)), port: 10000 + rand.IntN(9000),
		CRLs: map[string]*CRLRecord{}, Issuers: map[string]string{}, Expiring: map[string]bool{}, Opened: map[string]Contents{}, Stored: map[string]bool{},
		Left: map[string]*Machine{}, Emptied: map[string]bool{}, Closed: map[string]bool{}, Reviews: newReviewLog(),
		Record: &Record{Slots: map[string]SlotSettings{}, People: map[string]Person{}, Policies: map[Policy]bool{}, Clients: map[string]Client{}}}
	var err, other error
	w.Dir, err = os.MkdirTemp("/dev/shm", "explore")
	w.NAS, other = os.MkdirTemp("/var/tmp", "explore")
	return w, errors.Join(err, other)
}

// Close ends all processes, and deletes the files unless they are to be kept.
func (w *World) Close(keep bool) {
	w.StopAgents()
	w.DiscardSpare()
	for _, m := range w.Members {
		m.Kill()
		m.Agent.Kill()
	}
	for _, tpm := range w.tpms {
		tpm.Kill()
	}

	if !keep {
		os.RemoveAll(w.Dir)
		os.RemoveAll(w.NAS)
	}
}

func (w *World) Member(name string) *Machine {
	if i := slices.IndexFunc(w.Members, func(m *Machine) bool { return m.Name == name }); i >= 0 {
		return w.Members[i]
	}
	return nil
}

func (w *World) Running() []*Machine {
	return slices.DeleteFunc(slices.Clone(w.Members), func(m *Machine) bool { return !m.Running() })
}

func (w *World) AllRunning() bool { return len(w.Running()) == len(w.Members) }

// First returns a node for commands that can run on any.
func (w *World) First() *Machine { return w.Running()[0] }

// Holders returns the members that had a key when their slot was last open.
func (w *World) Holders(k *Key) []*Machine {
	return slices.DeleteFunc(slices.Clone(w.Members), func(m *Machine) bool { return !m.Holds(k) })
}

// Current reports whether a node can work with a key, and has the key's latest label, ID and certificates (its entry). A change of the key
// on that node then does not conflict with an earlier change on another.
func (w *World) Current(m *Machine, k *Key) bool {
	return k.Usable() && !k.Unsure && m.Open(k.Slot) && m.Holds(k) && m.Seats[k.Slot].Seen[k.Fingerprint].Entry == k.Entry
}

// Doubt marks a key as unsure if some holder lacks its latest entry, because the explorer then cannot predict which entry survives. It is
// called before some copies are lost, and after old ones have come back. Different subjects count only after a machine has joined again with
// its tokens. Keyferry then sees them as different from the start, and leaves them to a person.
func (w *World) Doubt(keys ...*Key) {
	for _, k := range keys {
		subjects := map[string]bool{}
		for _, m := range w.Holders(k) {
			h := m.Seats[k.Slot].Seen[k.Fingerprint]
			subjects[h.subject] = true
			k.Unsure = k.Unsure || h.Entry != k.Entry || (w.CameBack && len(subjects) > 1)
		}
	}
}

// Note adds a line to the transcript.
func (w *World) Note(format string, args ...any) {
	w.Transcript = append(w.Transcript, strings.NewReplacer(w.Dir+"/", "", w.NAS, "nas").Replace(fmt.Sprintf(format, args...)))
}

// Eventually repeats check until it succeeds, and returns its last error if it never does. Time alone does not end it, because this
// process may have been held up: it also takes a number of attempts.
func (w *World) Eventually(check func() error) error {
	end := time.Now().Add(w.Patience)
	pause := 40 * time.Millisecond
	var last error // a violation says more than a failed request
	for attempt := 0; ; attempt++ {
		err := check()
		if err == nil {
			return nil
		}
		if _, broken := errors.AsType[*Violation](err); broken {
			last = err
		}
		if attempt >= 20 && time.Now().After(end) {
			return cmp.Or(last, err)
		}
		time.Sleep(pause)
		pause = min(pause*3/2, 500*time.Millisecond)
	}
}

// RecordDrilled records the result of a key in a drill. An "unknown" key has proved itself too: the backup was created before its
// node had listed it.
func (w *World) RecordDrilled(fingerprint, result string, inSlot bool) {
	w.Note("    %.16s: %s", fingerprint, result)
	verified := result == "proved" || result == "unknown"
	w.DrillMissed = w.DrillMissed || !verified
	if k := w.Find(func(k *Key) bool { return k.Fingerprint == fingerprint }); k != nil {
		k.Tested = k.Tested || (verified && inSlot)
		k.Opened = k.Opened || verified
		k.Missed = k.Missed || (result == "missing" && !k.Stays() && k.Expected()) // a destroyed key needs no backup
	}
}

func (w *World) Others(m *Machine) []*Machine {
	return slices.DeleteFunc(slices.Clone(w.Members), func(o *Machine) bool { return o == m })
}

// Other returns a member that is not m.
func (w *World) Other(m *Machine) *Machine { return w.Others(m)[0] }

// Share is the directory that the nodes allow for added destinations.
func (w *World) Share() string { return filepath.Join(w.Dir, "share") }

// outOfTurn lets the other runs of a step continue during a command.
func (w *World) outOfTurn(command func() error) error {
	if turn := w.Turn; turn != nil {
		turn.Unlock()
		defer turn.Lock()
	}
	return command()
}
