// Package metrics serves the state of a node and its cluster to Prometheus.
package metrics

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/members/webcert"
	"github.com/keyferry/keyferry/node/status/readiness"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Handler serves the state of n at the time of each request. The caller must authorize requests.
func Handler(n *node.Node, source *situation.Source, console *webcert.Store, log *slog.Logger) http.Handler {
	return Serve(func(put Sink) {
		MeasureConsole(console.Status(), put)
		measureNode(n, source, put)
	}, log)
}

// No gauge has a label for each key: there may be thousands, and monitoring systems should not learn their names.
var (
	gaugeInfo = gauge("info",
		"Always 1. The labels have the name of the reporting node and its version of Keyferry.", "node", "version")
	gaugeUptime = gauge("uptime_seconds", "How long the daemon has been running.")
	gaugeModule = gauge("module_up",
		"1 if the PKCS#11 module is running on the reporting node.", "module")
	gaugeSealed = gauge("sealed",
		"1 if the reporting node is sealed: its node key is locked, and it does nothing until somebody runs keyferry unseal.")
	gaugeMember = gauge("member",
		"1 if the reporting node is in a cluster. 0 if it has not joined one yet, is sealed, or was removed from its cluster.")
	gaugeProblems = gauge("problems",
		"Number of problems that keyferry status lists. severity=\"bad\" counts urgent ones: "+
			"something fails now, or a key may be lost. severity=\"warn\" counts warnings: something will fail unless you act.", "severity")
	gaugeProblem = gauge("problem",
		"Number of urgent problems and warnings of each kind that keyferry status lists. "+
			"The label node names the node that has the problem, and is empty if the problem is not about one node. "+
			"Left out for kinds without problems.", "kind", "node", "severity")
	gaugeReadiness = gauge("readiness_item",
		"1 for the state that an item of keyferry readiness has, and 0 for the other two. The states are open, accepted and closed. "+
			"Left out for items that do not apply to the cluster.", "item", "state")
	gaugeQuorum = gauge("cluster_quorum",
		"1 if the reporting node reaches a majority of the cluster. "+
			"Without a majority, the cluster's accounts, slots and settings cannot be changed.")
	gaugeLeader = gauge("cluster_leader",
		"1 for the node that is the cluster's leader, and 0 for the others. Without a majority, there is no leader.", "node")
	gaugeOnline = gauge("node_answers",
		"1 if the node in the label answers the reporting node.", "node")
	gaugeSlotOpen    = gauge("slot_open", "1 if the slot is active on the node, so that its keys can be listed, sent and received there.", "slot", "node")
	gaugeDeactivated = gauge("slot_deactivated",
		"1 if the slot is closed on the node on purpose: "+
			"a person has deactivated it, or it stays closed until it has to sign, as on an offline machine or for a root CA.", "slot", "node")
	gaugeOverdue = gauge("overdue_seconds",
		"How long the node has been failing to find out something, or to report it to the other nodes. "+
			"The label \"what\" says what is overdue, such as the list of a slot's keys (keys) or audit entries (audit), and \"name\" "+
			"has the slot, application, client or kind of entries, if any. Left out if nothing is overdue.", "node", "what", "name")
	gaugeUnlisted = gauge("keys_unlisted",
		"Number of keys on the node's token that Keyferry neither shows nor copies, because the slot has more keys than a "+
			"slot may have. Left out if there are none.", "slot", "node")
	gaugeReady = gauge("slot_keys",
		"Number of keys in the slot that are (ready=\"true\") or are not (ready=\"false\") on as many nodes as the slot "+
			"requires, and on as many different tokens, or on all tokens if the slot has fewer. "+
			"Only nodes on which the key has the state present count, and a key that can never leave its only token is never ready. "+
			"A key on too few nodes is not counted if it is being deleted, or a person has accepted that it stays in its HSM.", "slot", "ready")
	gaugeUnusable = gauge("keys_unusable",
		"Number of keys in the slot that no node can use, because each node that has them is offline, or its slot is closed or does not work. "+
			"Accepted keys count. Keys in a slot that is closed on purpose do not.", "slot")
	gaugeStays = gauge("keys_staying",
		"Number of keys in the slot that cannot be copied, such as non-extractable keys, and that some node lacks or only one token has. "+
			"accepted=\"true\" counts those for which a person has accepted that they stay in their HSM.", "slot", "accepted")
	gaugeReadyNodes = gauge("slot_ready_nodes",
		"Number of nodes that must have a key of this slot before keyferry_slot_keys counts the key as ready.", "slot")
	gaugeKeys = gauge("keys",
		"Number of the slot's keys that have this state on the node, such as present or missing. "+
			"Left out for states that no key has.", "slot", "node", "state")
	gaugeAlone = gauge("keys_alone",
		"Number of the slot's keys whose only copy is on the token of the node in the label. "+
			"If several nodes see that token, the key is counted for one of them. "+
			"A key is not counted if it is being deleted, or a person has accepted that it stays in its HSM.", "slot", "node")
	gaugeGap = gauge("gap_age_seconds",
		"The longest time for which a node has lacked a key of the slot, or has had an incomplete copy, by the key's state "+
			"on that node. A missing key is not counted if a person has accepted that it stays in its HSM. "+
			"Left out for states without such a key.", "slot", "state")
	gaugePackages = gauge("packages_underway",
		"Number of the slot's key packages that have not expired, and that a receiving node has yet to import.", "slot")

	gaugeBackup = gauge("backup_age_seconds",
		"Age of the last good backup that the node has stored in the destination that the label target names. "+
			"Left out if the node has no good backup there.", "node", "target")
	gaugeBackedUp = gauge("backup_ok",
		"1 if the node's last attempt to store a backup in the destination (target) succeeded, and the node still finds its "+
			"backups in that destination.", "node", "target")
	gaugeDrill = gauge("backup_drill_age_seconds",
		"Time since a drill (a test of a backup) last passed with the current recovery code and smart cards. "+
			"Left out if no such drill has passed.")
	gaugeRestored = gauge("backup_keys",
		"Number of the slot's keys in each backup state, such as backed-up, outdated or missing. "+
			"Left out for states that no key has.", "slot", "state")
	gaugeComplete = gauge("backup_complete",
		"1 if the backups would restore all keys, slot settings and authentication codes as they are now. "+
			"where=\"anywhere\" considers all backups, and where=\"elsewhere\" only those that are not on the machines of nodes.", "where")

	gaugeInterval = gauge("backup_interval_seconds", "Planned time between two backups of a node.")
	gaugeCodeAge  = gauge("backup_code_age_seconds",
		"Time since the recovery code, or the smart cards that protect the backups, were last set. "+
			"Left out if the cluster has no recovery code.")

	gaugeExpiry = gauge("certificate_expiry_timestamp_seconds",
		"When one of Keyferry's own certificates expires. "+
			"The label kind is owner for the cluster's owner certificate (node is then empty), identity for a node's identity "+
			"certificate, or tls for the reporting node's TLS certificate.", "kind", "node")
	gaugeCAExpiry = gauge("ca_certificate_expiry_timestamp_seconds",
		"The earliest expiry among the slot's CA certificates that are still valid. "+
			"Left out if Keyferry knows no such certificate in the slot.", "slot")
	gaugeRenewals = gauge("slot_certificates",
		"Number of the slot's keys whose certificate is due for renewal (state=\"expiring\"), has expired in the last 30 "+
			"days (\"expired\"), or has an expiry that Keyferry does not know (\"unknown\"). Left out for states that no key has.", "slot", "state")

	gaugeConsoleCertificate = gauge("console_certificate_expiry_timestamp_seconds",
		"When the certificate that you have given WebConf in a file expires. "+
			"0 if the files of that certificate have not been usable since the daemon started. "+
			"Left out if WebConf has no such certificate configured.")

	counterSigned = gauge("signatures_total",
		"Signatures that the reporting node has created for the client since the daemon started.", "client")
	counterRefused = gauge("signing_refused_total",
		"Requests for signatures that the reporting node has refused since the daemon started, by client and error code. "+
			"The label client is empty if the caller's credentials belong to no known client. "+
			"Each client has about 20 series, one for each error code, which begin at 0.", "client", "code")
	counterCalls = gauge("module_calls_total",
		"PKCS#11 calls that the reporting node has made to the module since the node started that module. "+
			"This includes both calls for requests and calls for background work.", "module")
	counters = []*prometheus.Desc{counterSigned, counterRefused, counterCalls}
)

// declared holds the result of each call of gauge.
var declared []*prometheus.Desc

func gauge(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc("keyferry_"+name, help, labels, nil)
	declared = append(declared, d)
	return d
}

// A collector derives all values from the state for each request.
type collector struct {
	measure func(Sink)
	log     *slog.Logger
}

// Serve returns a handler that calls measure for each request.
func Serve(measure func(Sink), log *slog.Logger) http.Handler {
	r := prometheus.NewRegistry()
	r.MustRegister(collector{measure, log}, collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return promhttp.HandlerFor(r, promhttp.HandlerOpts{MaxRequestsInFlight: 3, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelWarn)})
}

// A Sink receives the value of one series.
type Sink func(d *prometheus.Desc, value float64, labels ...string)

func (g collector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range declared {
		to <- d
	}
}

func (g collector) Collect(to chan<- prometheus.Metric) {
	defer func() { // the library calls this on a goroutine of its own, where a panic would end the daemon
		if v := recover(); v != nil {
			g.log.Error("internal error", "path", "/metrics", "error", fmt.Errorf("panic: %v\n%s", v, debug.Stack()))
			to <- prometheus.NewInvalidMetric(gaugeInfo, errors.New("an internal error; the node's log has it"))
		}
	}()

	g.measure(func(d *prometheus.Desc, value float64, labels ...string) {
		kind := prometheus.GaugeValue
		if slices.Contains(counters, d) {
			kind = prometheus.CounterValue
		}
		m, err := prometheus.NewConstMetric(d, kind, value, labels...)
		if err != nil {
			m = prometheus.NewInvalidMetric(d, err)
		}
		to <- m
	})
}

func measureNode(n *node.Node, source *situation.Source, put Sink) {
	put(gaugeInfo, 1, n.Name(), n.Version())
	put(gaugeUptime, n.Uptime().Seconds())
	for module, calls := range n.ModuleCalls() {
		put(counterCalls, float64(calls), module)
	}
	m, err := n.Member()
	put(gaugeSealed, boolValue(errors.Is(err, nodekey.ErrSealed)))
	if err != nil || m.StillMember() != nil {
		put(gaugeMember, 0)
		return
	}
	v := source.Current(m)
	MeasureSituation(v, put)
	signed, refused := m.Signing.Counts()
	measureClients(v.State.Clients, signed, refused, put)
}

// MeasureSituation reports the series of a member.
func MeasureSituation(v *situation.Situation, put Sink) {
	put(gaugeMember, 1)
	measureProblems(v.Problems(), put)
	measureReadiness(readiness.ReportOf(v), put)
	put(gaugeQuorum, boolValue(v.Status.Quorum))
	for name := range v.State.Nodes {
		put(gaugeLeader, boolValue(v.Status.Leader == name), name)
		put(gaugeOnline, boolValue(v.Seen[name].Answers), name)
		if !v.Seen[name].Answers {
			continue
		}
		for _, o := range v.Seen[name].Health.Overdue {
			put(gaugeOverdue, v.Now.Sub(o.Since).Seconds(), name, o.What, o.Name)
		}
		for slot, n := range v.Seen[name].Health.Unlisted {
			put(gaugeUnlisted, float64(n), slot, name)
		}
	}

	for name, m := range v.Modules {
		put(gaugeModule, boolValue(m.Up), name)
	}

	measureBackups(v, put)
	measureCertificates(v, put)
	for label, slot := range v.State.Slots {
		for name, seat := range slot.Seats {
			if name != v.Node { // its local state is newer
				measureToken(label, name, seat.State, v.MeantClosed(label, seat.Mode, seat.State, seat.CodeFacts), put)
			}
		}
	}

	for _, slot := range v.Slots {
		measureToken(slot.Label, v.Node, slot.State, v.MeantClosed(slot.Label, slot.Mode, slot.State, slot.CodeFacts), put)
	}

	for _, t := range coverage.Tally(v.State, v.Coverage, v.Now) {
		measureKeys(t, put)
	}
	measureOutages(v, put)
}

func measureReadiness(r readiness.Report, put Sink) {
	for _, item := range r.Items {
		for _, state := range []readiness.State{readiness.Open, readiness.Accepted, readiness.Closed} {
			put(gaugeReadiness, boolValue(item.State == state), item.ID, string(state))
		}
	}
}

func measureOutages(v *situation.Situation, put Sink) {
	outages := v.Outages()
	for label := range v.State.Slots {
		n := 0
		if o := outages[label]; !o.Starting {
			n = len(o.Keys)
		}
		put(gaugeUnusable, float64(n), label)
	}
}

func measureToken(slot, node string, state model.SeatState, meantClosed bool, put Sink) {
	put(gaugeSlotOpen, boolValue(state == model.Active), slot, node)
	put(gaugeDeactivated, boolValue(meantClosed), slot, node)
}

func measureProblems(list []situation.Problem, put Sink) {
	count := map[string]int{situation.Bad: 0, situation.Warn: 0}
	for _, p := range list {
		if _, counted := count[p.Severity]; counted {
			count[p.Severity]++
		}
	}

	for severity, n := range count {
		put(gaugeProblems, float64(n), severity)
	}

	type group struct{ kind, node, severity string }
	groups := map[group]int{}
	for _, p := range situation.Separate(list) {
		if p.Severity != situation.Info {
			groups[group{p.Kind, p.Node, p.Severity}]++
		}
	}

	for g, n := range groups {
		put(gaugeProblem, float64(n), g.kind, g.node, g.severity)
	}
}

func measureKeys(t coverage.SlotTally, put Sink) {
	put(gaugeReady, float64(t.Ready), t.Slot, "true")
	put(gaugeReady, float64(t.Waits), t.Slot, "false")
	put(gaugeStays, float64(t.Stays), t.Slot, "true")
	put(gaugeStays, float64(t.Stuck), t.Slot, "false")
	put(gaugeReadyNodes, float64(t.Wanted), t.Slot)
	put(gaugePackages, float64(t.Underway), t.Slot)

	for name, states := range t.On {
		put(gaugeAlone, float64(t.Alone[name]), t.Slot, name)
		for state, n := range states {
			put(gaugeKeys, float64(n), t.Slot, name, string(state))
		}
	}

	for state, age := range t.Oldest {
		put(gaugeGap, age.Seconds(), t.Slot, string(state))
	}
}

// MeasureConsole reports when the certificate of the console expires.
func MeasureConsole(status webcert.Status, put Sink) {
	if status.Certificate != nil {
		put(gaugeConsoleCertificate, float64(status.Certificate.Expires.Unix()))
	} else if status.File != "" {
		put(gaugeConsoleCertificate, 0)
	}
}

func measureCertificates(v *situation.Situation, put Sink) {
	expiry := func(d *prometheus.Desc, ends time.Time, labels ...string) {
		if !ends.IsZero() {
			put(d, float64(ends.Unix()), labels...)
		}
	}

	expiry(gaugeExpiry, v.OwnerEnds, "owner", "")
	expiry(gaugeExpiry, v.CertificateEnds, "tls", v.Node)
	for name, ends := range v.IdentityEnds {
		expiry(gaugeExpiry, ends, "identity", name)
	}

	first := map[string]time.Time{}
	for _, ca := range v.CAs {
		if ends, ok := first[ca.Slot]; !ca.Revoked && (!ok || ca.Ends.Before(ends)) {
			first[ca.Slot] = ca.Ends
		}
	}

	for slot, ends := range first {
		expiry(gaugeCAExpiry, ends, slot)
	}

	type group struct{ slot, state string }
	counts := map[group]int{}
	for _, t := range v.Tasks {
		switch {
		case t.Ends.IsZero(): // the key has no certificate yet
		case v.Now.After(t.Ends):
			counts[group{t.Slot, "expired"}]++
		default:
			counts[group{t.Slot, "expiring"}]++
		}
	}

	for _, k := range v.UnknownExpiry {
		counts[group{k.Slot, "unknown"}]++
	}

	for g, n := range counts {
		put(gaugeRenewals, float64(n), g.slot, g.state)
	}
}

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func measureBackups(v *situation.Situation, put Sink) {
	b := situation.NewBackups(v)
	for _, r := range b.Rows {
		if r.Target == "" {
			continue
		}
		put(gaugeBackedUp, boolValue(r.Error == "" && r.Unlisted == "" && !r.Good.IsZero()), r.Node, r.Target)
		if !r.Good.IsZero() {
			put(gaugeBackup, v.Now.Sub(r.Good).Seconds(), r.Node, r.Target)
		}
	}

	put(gaugeInterval, (time.Duration(b.Every) * time.Hour).Seconds())
	if b.Code != nil {
		put(gaugeCodeAge, v.Now.Sub(b.Changed()).Seconds())
	}
	if d := b.Drilled(); d != nil {
		put(gaugeDrill, v.Now.Sub(d.Time).Seconds())
	}

	put(gaugeComplete, boolValue(b.Coverage.Complete), "anywhere")
	put(gaugeComplete, boolValue(b.Coverage.Elsewhere), "elsewhere")
	type group struct {
		slot   string
		status catalog.Status
	}
	counts := map[group]int{}
	for _, k := range b.Coverage.Keys {
		counts[group{k.Slot, k.Status}]++
	}

	for g, n := range counts {
		put(gaugeRestored, float64(n), g.slot, string(g.status))
	}
}
