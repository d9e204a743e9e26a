package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/onnodes"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/members/peers"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/recovery"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/syncpkg"
	"golang.org/x/sys/unix"
)

// Peers is who of the other nodes answers, and what they say of themselves.
type Peers struct {
	m        *Member
	instance string // tells this process from others with the same identity
	book     *peers.AddressBook
	locating sync.Mutex // guards the stored addresses of located nodes

	mu        sync.Mutex
	seen      map[string]acts.Seen
	diagnosed map[string]time.Time // when the obstacle of a node was last confirmed
	asked     map[string]time.Time // when the check began whose answer is in seen
	twins     []peers.Twin         // replaced, never changed
}

const (
	healthPath   = "/node/v1/health"
	pollInterval = 2 * time.Second
	// silence is how long a node may be quiet before its state counts as unknown: three polls.
	silence       = 3 * pollInterval
	maxAnswer     = 1 << 20  // what came of shares for each of 1,000 slots
	maxPeerAnswer = 64 << 20 // a receipt of 5,000 proofs
)

func newPeers(m *Member) *Peers {
	p := &Peers{m: m, instance: model.NewID(), book: peers.NewAddressBook(silence), seen: map[string]acts.Seen{}, diagnosed: map[string]time.Time{},
		asked: map[string]time.Time{}}
	if err := m.node.store.EachAddress(p.book.Found); err != nil {
		m.log.Warn("the addresses of located nodes cannot be read", "error", err)
	}
	return p
}

// handler serves other nodes.
func (p *Peers) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+healthPath, func(w http.ResponseWriter, r *http.Request) {
		p.called(r)
		h := p.own()
		if find := p.m.node.findings.Load(); find != nil {
			h.Findings = (*find)(p.m)
		}
		acts.Respond(w, http.StatusOK, h)
	})
	mux.HandleFunc("POST "+announcePath, p.serveAnnounce)
	mux.HandleFunc("POST "+certifyPath, serveCertify(func(r *http.Request, q certifyRequest) ([]byte, error) {
		return p.m.renewal.certifyHere(link.PeerOf(r), q)
	}))
	mux.HandleFunc("POST "+renewPath, serveCertify(func(r *http.Request, q certifyRequest) ([]byte, error) {
		return p.m.renewal.recertify(r.Context(), link.PeerOf(r), q.Request)
	}))
	mux.HandleFunc("GET "+requestPath, func(w http.ResponseWriter, r *http.Request) { p.m.renewal.serveRequest(w, r) })
	mux.HandleFunc("POST "+installPath, func(w http.ResponseWriter, r *http.Request) { p.m.renewal.serveInstall(w, r) })
	mux.HandleFunc("POST "+people.SessionsPath, func(w http.ResponseWriter, r *http.Request) { p.m.Accounts.ServeSessions(w, r) })
	mux.HandleFunc("GET "+keysync.ReceiptPath+"{id}", func(w http.ResponseWriter, r *http.Request) { p.m.Sync.ServeReceipt(w, r) })
	mux.HandleFunc("GET "+audit.ArchivePath+"{name}", func(w http.ResponseWriter, r *http.Request) { p.m.Archive.Serve(w, r) })
	mux.HandleFunc("GET "+hsms.Path, func(w http.ResponseWriter, r *http.Request) { p.m.HSMs.Serve(w, r) })
	mux.HandleFunc("GET "+restore.DrillPath+"{id}", func(w http.ResponseWriter, r *http.Request) { p.m.Restores.ServeDrill(w, r) })
	mux.HandleFunc("POST "+problemsPath, p.serveProblems)
	mux.HandleFunc("POST "+notifyPath, p.serveNotify)
	mux.HandleFunc("GET "+outbound.Path+"{id}", func(w http.ResponseWriter, r *http.Request) { p.m.Outbound.Serve(w, r) })
	mux.HandleFunc("GET "+onnodes.Path+"{hash}", func(w http.ResponseWriter, r *http.Request) { p.m.OnNodes.Serve(w, r) })
	mux.HandleFunc("GET "+statePath, p.serveState)
	mux.HandleFunc("GET "+recovery.KeysPath, func(w http.ResponseWriter, r *http.Request) { p.m.Divergence.ServeKeys(w, r) })
	mux.HandleFunc("GET "+keysync.PackagePath+"{digest}", func(w http.ResponseWriter, r *http.Request) { p.m.Sync.ServePackage(w, r) })
	mux.HandleFunc("GET "+keysync.DataPath+"{slot}", func(w http.ResponseWriter, r *http.Request) { p.m.Sync.ServeData(w, r) })
	mux.HandleFunc("GET "+keysync.CertificatesPath+"{slot}", func(w http.ResponseWriter, r *http.Request) { p.m.Sync.ServeCertificates(w, r) })
	mux.HandleFunc("POST "+signing.Path, func(w http.ResponseWriter, r *http.Request) { p.m.Signing.Serve(w, r) })
	mux.HandleFunc("POST "+signing.UsagePath, func(w http.ResponseWriter, r *http.Request) { p.m.Signing.ServeUsage(w, r) })
	mux.HandleFunc("POST "+custody.ActivatePath, func(w http.ResponseWriter, r *http.Request) { p.m.Custody.ServeActivate(w, r) })
	mux.HandleFunc("POST "+custody.ComparePath, func(w http.ResponseWriter, r *http.Request) { p.m.Custody.ServeCompare(w, r) })
	mux.HandleFunc("POST "+domains.Path, p.serveDomain)
	mux.HandleFunc("POST "+escrow.Path, func(w http.ResponseWriter, r *http.Request) { p.m.Escrow.Serve(w, r) })
	mux.HandleFunc("GET "+custody.SharesPath, func(w http.ResponseWriter, r *http.Request) { p.m.Custody.ServeNeeds(w, r) })
	mux.HandleFunc("POST "+custody.SharesPath, func(w http.ResponseWriter, r *http.Request) { p.m.Custody.ServeShares(w, r) })
	mux.HandleFunc("GET "+forward.Path, func(w http.ResponseWriter, r *http.Request) { p.m.Forward.ServeKey(w, r) })
	mux.HandleFunc("POST "+forward.Path, func(w http.ResponseWriter, r *http.Request) { p.m.Forward.Serve(w, r) })
	return p.onceReady(p.withCatchUp(mux))
}

// onceReady lets other nodes ask only once all parts of this one are there.
func (p *Peers) onceReady(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !p.m.ready.Load() {
			http.Error(w, "this node is starting", http.StatusServiceUnavailable)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// SetPeerProblems gives the node what it tells other nodes of its problems. find must not block: a late answer counts as none.
func (n *Node) SetPeerProblems(find func(*Member) *acts.PeerProblems) { n.findings.Store(&find) }

// own is this node's health.
func (p *Peers) own() acts.Health {
	h := acts.Health{Node: p.m.Name(), Version: p.m.node.cfg.Version, Time: p.m.node.cfg.Now().UTC(), HoldsOwner: p.m.Identity.HoldsOwner(),
		Admin: p.m.Identity.Open(), Index: p.m.State().Index, Needs: p.m.Custody.Needs(),
		Overdue: p.m.Overdue(), Unlisted: p.m.Keys.Unlisted(), Undelivered: p.m.Signing.Undelivered(), Unfinished: p.m.Jobs.Unfinished()}
	h.DiskFull, h.Uptime = full(p.m.node.cfg.Dir), p.m.node.Uptime()
	h.LeaderKey = p.m.State().Nodes[p.m.Cluster.Status().Leader].Key
	h.RefusesForwarded = p.m.node.currentConfig().RefuseForwarded
	p.mu.Lock()
	for name, s := range p.seen {
		if answering(s) {
			h.Sees = append(h.Sees, name)
		}
		if address := p.book.Clone(name, time.Now()); address != "" {
			h.Clones = append(h.Clones, acts.Clone{Node: name, Address: address})
		}
	}
	p.mu.Unlock()
	if r := p.m.node.Reporter(); r != nil {
		h.Notifies = len(r.NodeRecipients()) > 0
	}
	h.Reach, _ = p.m.Cluster.Reach() // zero: not known
	h.Instance, h.Position, h.Rejoins = p.instance, p.m.replica.Position(), p.m.rejoins()
	if err := p.m.replica.DiskError(); err != nil {
		h.DiskError = acts.Line(err.Error())
	}
	if err := p.m.replica.SnapshotError(); err != nil {
		h.SnapshotError = acts.Line(err.Error())
	}
	for name, mod := range p.m.node.ModuleHealth() {
		if !mod.Up {
			h.Modules = append(h.Modules, name)
		}
	}
	return h
}

// roomNeeded is about what a package of 5,000 keys takes, there and back.
const roomNeeded = 32 << 20

// full tells whether the disk of a directory has no room left that is worth speaking of.
func full(dir string) bool {
	var s unix.Statfs_t
	return unix.Statfs(dir, &s) == nil && s.Bavail*uint64(s.Bsize) < roomNeeded
}

// watch asks every other node how it is: at each pollInterval, and when a node has joined, which would count as offline until then.
func (p *Peers) watch(ctx context.Context) {
	p.m.tasks.Go(func() { p.watchTwins(ctx) })
	for ctx.Err() == nil {
		began, nodes := time.Now(), p.m.State().Nodes
		var asked sync.WaitGroup
		for name := range nodes {
			if name != p.m.Name() {
				asked.Go(func() { p.poll(ctx, name) })
			}
		}
		asked.Wait()
		p.m.noteOwnerHolder()
		p.dropLocated()
		p.handOver()
		acts.AwaitState(ctx, p.m.Cluster, pollInterval-time.Since(began), func(s *state.State) bool {
			for name, n := range s.Nodes {
				if n.Status == model.Connected && nodes[name].Status != model.Connected {
					return true
				}
			}
			return false
		})
	}
}

func (p *Peers) poll(ctx context.Context, name string) {
	began, start := p.m.node.cfg.Now(), time.Now()
	h, took, err := p.check(ctx, name)
	var d diagnosis
	if err != nil {
		d = p.diagnose(ctx, name, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.seen[name]
	if err == nil && time.Since(s.Last) >= silence {
		defer p.m.Sync.AnswersAgain()
	}
	s.Apart = errors.Is(err, link.ErrApart)
	if d.cause != "" {
		p.diagnosed[name] = time.Now()
	}
	if err == nil || d.cause != "" || time.Since(p.diagnosed[name]) >= silence { // one slow answer does not end an obstacle
		s.Obstacle, s.Error = d.cause, d.text
	}
	if s.Answers = err == nil; s.Answers || d.cause == acts.Diverged {
		p.book.Answered(name, h.Instance, start)
		if h.Instance == "" || slices.Contains(h.Sees, p.m.Name()) || h.Instance != s.Health.Instance || !answering(s) {
			s.Reached = start
		}
		if !start.Before(p.asked[name]) { // a later check may have overtaken this one
			s.Health = h
			p.asked[name] = start
		}
	}
	if s.Answers {
		s.Last = time.Now()
		was := s.Clock.Past(syncpkg.MaxSkew)
		if s.Clock = compareClocks(began, h.Time, took); was && !s.Clock.Past(syncpkg.MaxSkew) {
			p.m.Sync.Nudge()
		}
	} else if d.clock.Known {
		s.Clock = d.clock
	}
	p.seen[name] = s
}

// check asks a node how it is, and compares its history with that of this node.
func (p *Peers) check(ctx context.Context, name string) (h acts.Health, took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, pollInterval)
	defer cancel()
	start := time.Now()
	h, err = p.health(ctx, name)
	if took = time.Since(start); err == nil {
		err = p.m.replica.CompareAt(ctx, name, h.Position)
	}
	return h, took, err
}

// health asks a node how it is.
func (p *Peers) health(ctx context.Context, name string) (h acts.Health, err error) {
	q := url.Values{instanceParameter: {p.instance}, addressParameter: {p.m.node.cfg.PeerAddress}}
	err = p.Get(ctx, name, healthPath+"?"+q.Encode(), func(r io.Reader) error { return json.NewDecoder(io.LimitReader(r, maxAnswer)).Decode(&h) })
	return h, err
}

// Seen tells what is known of a node. This node itself always answers.
func (p *Peers) Seen(name string) acts.Seen {
	if name == p.m.Name() {
		return acts.Seen{Answers: true, Last: time.Now(), Health: p.own(), Clock: acts.Clock{Known: true}}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.seen[name]
	if s.Answers = answering(s); !s.Answers {
		return s
	}
	s.Obstacle = "" // one failed check proves nothing
	if s.Last.Sub(s.Reached) > 2*silence {
		s.Obstacle = acts.OneWay
	}
	return s
}

// answering reports whether a node has answered lately. What one with another history says is not true here.
func answering(s acts.Seen) bool {
	return !s.Last.IsZero() && time.Since(s.Last) < silence && s.Obstacle != acts.Diverged
}

// Answers reports whether another node answers.
func (p *Peers) Answers(node string) bool { return p.Seen(node).Answers }

// HoldsOwner reports whether a node had the owner key when it last answered, and whether it has answered at all.
func (p *Peers) HoldsOwner(node string) (holds, known bool) {
	seen := p.Seen(node)
	return seen.Health.HoldsOwner, !seen.Last.IsZero()
}

// AnswersNow asks a node that has not answered lately once more. After a power cut somebody may enter a code before the nodes
// have found each other again.
func (p *Peers) AnswersNow(ctx context.Context, node string) bool {
	if !p.Answers(node) {
		p.poll(ctx, node)
	}
	return p.Answers(node)
}

// Recheck asks the nodes again that are online and whose last answer is selected by doubtful. That answer can be a pollInterval old.
func (p *Peers) Recheck(ctx context.Context, doubtful func(acts.Health) bool) {
	var asked sync.WaitGroup
	for name := range p.m.State().Nodes {
		if name == p.m.Name() {
			continue
		}
		if seen := p.Seen(name); seen.Answers && doubtful(seen.Health) {
			asked.Go(func() { p.poll(ctx, name) })
		}
	}
	asked.Wait()
}

// probeTimeout is longer than a poll may take, so that a busy node does not count as offline.
const probeTimeout = 5 * time.Second

// probe reports whether a node answers at this moment. Answers stays true for some seconds after a node has stopped.
func (p *Peers) probe(ctx context.Context, node string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, err := p.health(ctx, node)
	return err == nil && p.AnswersNow(ctx, node)
}

// ownerHolder is a node that answers and has the owner key; "" when there is none.
func (p *Peers) ownerHolder() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, s := range p.seen {
		if s.Health.HoldsOwner && answering(s) {
			return name
		}
	}
	return ""
}

// Get asks another node, and reads its answer.
func (p *Peers) Get(ctx context.Context, node, path string, read func(io.Reader) error) error {
	return askPeer(ctx, p.Client(), node, path, read)
}

// Post sends a question and reads the answer, whatever its status.
func (p *Peers) Post(ctx context.Context, node, path string, question, answer any) error {
	return p.post(ctx, p.m.link.Client(), node, path, question, answer)
}

func (p *Peers) post(ctx context.Context, client *http.Client, node, path string, question, answer any) error {
	b, err := json.Marshal(question)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+node+path, bytes.NewReader(b))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set(indexHeader, strconv.FormatUint(p.m.State().Index, 10))
	resp, err := client.Do(req)
	if err != nil {
		return unanswered(node, err)
	}
	defer resp.Body.Close()
	return readAnswer(resp, node, maxAnswer, answer)
}

// unanswered returns why a request to a node failed, without the method and URL that net/http adds.
func unanswered(node string, err error) error {
	if dial, ok := errors.AsType[*link.DialError](err); ok {
		return dial
	}
	if u, ok := errors.AsType[*url.Error](err); ok {
		if err = u.Err; u.Timeout() {
			return errs.Explain(errors.Join(errs.ErrNoAnswer, err), "node %s does not answer in time", node)
		}
	}
	return errs.Mark(errs.ErrNoAnswer, "the connection to node %s failed: %w", node, err)
}

// readAnswer reads what a node answers to a question. One that is just starting, or does not admit this node, says so in
// its status.
func readAnswer(resp *http.Response, node string, most int64, answer any) error {
	if err := json.NewDecoder(io.LimitReader(resp.Body, most)).Decode(answer); err != nil {
		return errs.Mark(errs.ErrNoAnswer, "node %s answers %s; try again in a moment", node, resp.Status)
	}
	return nil
}

// Client asks other nodes.
func (p *Peers) Client() *http.Client { return p.m.link.Client() }

func askPeer(ctx context.Context, client *http.Client, node, path string, read func(io.Reader) error) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+node+path, nil)
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return unanswered(node, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errs.Mark(errs.ErrNoAnswer, "node %s answers %s", node, resp.Status)
	}
	err = read(io.LimitReader(resp.Body, maxPeerAnswer))
	if _, broken := errors.AsType[*net.OpError](err); broken || errors.Is(err, io.ErrUnexpectedEOF) {
		return unanswered(node, err)
	}
	return err
}

// ModuleHealth tells which modules run.
func (n *Node) ModuleHealth() map[string]modules.Health {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := make(map[string]modules.Health, len(n.healths))
	for name, h := range n.healths {
		all[name] = h
	}
	return all
}
