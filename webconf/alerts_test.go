package webconf

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/members/webcert"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/status/metrics"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

const (
	alertRules = "../docs/prometheus-alerts.yaml"
	aDay       = 24 * time.Hour
)

// An alertCase is a cluster with one fault, and all the alerts that it causes. Each alert is its name and the labels that tell
// it from others.
type alertCase struct {
	name   string
	change func(*situation.Situation)
	alerts []string
}

func changeBackups(v *situation.Situation, node string, change func(*model.BackupRun)) {
	for name, runs := range v.State.Backup.Runs {
		if node == "" || name == node {
			change(&runs[0])
		}
	}
}

// withCA puts a CA certificate into the first slot. If it is due, the node has a task for it.
func withCA(left time.Duration, due bool) func(*situation.Situation) {
	return func(v *situation.Situation) {
		ends := v.Now.Add(left)
		v.CAs = []issuing.CA{{Slot: "Slot01", Ends: v.Now.AddDate(20, 0, 0)}}
		if left > 0 {
			v.CAs = append(v.CAs, issuing.CA{Slot: "Slot01", Ends: ends})
		}
		if due {
			v.Tasks = []issuing.Task{{Slot: "Slot01", Label: "root", Ends: ends}}
		}
	}
}

func withConsole(life, left time.Duration) func(*situation.Situation) {
	return func(v *situation.Situation) {
		v.Console = webcert.Status{
			File:        "/console.pem",
			Host:        "node1.example",
			Certificate: &webcert.Certificate{Names: []string{"node1.example"}, NotBefore: v.Now.Add(left - life), Expires: v.Now.Add(left)},
		}
	}
}

func alertCases() []alertCase {
	type s = *situation.Situation
	drilled := func(v s, ago time.Duration) {
		v.State.Backup.Code.Set = v.Now.Add(-400 * aDay)
		v.State.Backup.Drills = []model.Drill{{Time: v.Now.Add(-ago), Proved: 1}}
	}

	return []alertCase{
		{"well", func(s) {}, nil},
		{"offline", func(v s) { pagetest.ChangeHealth(v, "node2", func(n *acts.Seen) { n.Answers = false }) }, []string{`NodeUnreachable node="node2"`}},
		{"minority", func(v s) { v.Status.Quorum = false }, []string{`NoMajority instance="a"`, `NoMajority instance="b"`}},
		{"module", func(v s) { v.Modules["luna"] = modules.Health{Err: errors.New("it ended")} },
			[]string{`ModuleDown instance="a",module="luna"`, `ModuleDown instance="b",module="luna"`}},
		{"closed", func(v s) {
			v.Slots[0].Mode = model.Manual
			v.Slots[0].State = model.Down
		}, []string{`SlotClosed node="node1",slot="Slot01"`}},
		{"deactivated", func(v s) {
			pagetest.CloseSeat(v, "Slot01", "node1", model.Manual, "account/anna")
			pagetest.CloseSeat(v, "Slot01", "node2", model.Manual, "account/anna")
			pagetest.CloseSeat(v, "Slot01", "node3", model.Manual, "")
			pagetest.BackUp(v.State)
		}, []string{`SlotClosed node="node3",slot="Slot01"`, `KeysUnusable slot="Slot01"`}},
		{"missing", func(v s) {
			v.Coverage[0].Nodes["node2"], v.Coverage[0].Holders = coverage.Missing, []string{"node1", "node3"}
			v.Summary = coverage.Summarize(v.Coverage)
		}, []string{`KeysNotOnEnoughNodes slot="Slot01"`, `StatusProblem kind="keys_missing"`}},
		{"unusable", func(v s) {
			pagetest.ChangeHealth(v, "node2", func(n *acts.Seen) { n.Answers = false })
			v.Coverage[0].Holders = []string{"node2"}
		}, []string{`KeysUnusable slot="Slot01"`, `NodeUnreachable node="node2"`}},
		{"hanging", func(v s) {
			pagetest.ChangeHealth(v, "node2", func(n *acts.Seen) {
				n.Health.Overdue = []acts.Overdue{{What: acts.DueKeys, Name: "Slot01", Since: v.Now.Add(-time.Hour), Cause: acts.CauseHSM}}
			})
		}, []string{`KeysNotListed name="Slot01",node="node2"`, `StatusProblem kind="report_overdue",node="node2"`}},
		{"disk", func(v s) { pagetest.ChangeHealth(v, "node3", func(n *acts.Seen) { n.Health.DiskFull = true }) },
			[]string{`StatusProblem kind="disk_full",node="node3"`}},
		{"undelivered", func(v s) { v.Failing = []model.NoticeRecipient{{Name: "chat", Failures: 5}} },
			[]string{`StatusProblem kind="` + notify.KindRecipient + `"`}},
		{"swap", func(v s) { v.Swappable = "it is on" }, []string{`StatusWarning kind="swap",node="node1"`}},

		{"never-backed-up", func(v s) { v.State.Backup = model.Backup{} }, []string{"BackupMissing", "BackupIncomplete"}},
		{"backup-failed", func(v s) { changeBackups(v, "node2", func(r *model.BackupRun) { r.Error = "no space" }) },
			[]string{`BackupOld node="node2",target="nas"`, `StatusWarning kind="backup_fails",node="node2"`}},
		{"backup-old", func(v s) { changeBackups(v, "node2", func(r *model.BackupRun) { r.Good = v.Now.Add(-3 * aDay) }) },
			[]string{`BackupOld node="node2"`, `StatusWarning kind="backup_fails",node="node2"`}},
		{"backup-weekly", func(v s) {
			v.State.Backup.Plan.Every = 7 * 24
			pagetest.BackUp(v.State)
			changeBackups(v, "", func(r *model.BackupRun) { r.Good = v.Now.Add(-6 * aDay) })
		}, nil},
		{"backup-local", func(v s) { changeBackups(v, "", func(r *model.BackupRun) { r.Local = true }) }, []string{"BackupOnNodesOnly"}},
		{"never-drilled", func(v s) { v.State.Backup.Code.Set = v.Now.Add(-181 * aDay) }, []string{"BackupDrillDue"}},
		{"drill-old", func(v s) { drilled(v, 181*aDay) }, []string{"BackupDrillDue"}},
		{"drill-recent", func(v s) { drilled(v, 179*aDay) }, nil},

		{"owner", func(v s) { v.OwnerEnds = v.Now.Add(89 * aDay) }, []string{`ClusterCertificateRenewalDue kind="owner"`}},
		{"identity", func(v s) { v.IdentityEnds["node3"] = v.Now.Add(-time.Hour) },
			[]string{`ClusterCertificateRenewalDue kind="identity",node="node3"`, `ClusterCertificateExpiring kind="identity",node="node3"`}},
		{"tls", func(v s) { v.CertificateEnds = v.Now.Add(9 * aDay) }, []string{`ClusterCertificateRenewalDue kind="tls",node="node1"`}},
		{"console-short-lived", withConsole(aDay, 8*time.Hour), nil},
		{"console-due", withConsole(90*aDay, 10*aDay), []string{`ConsoleCertificateRenewalDue instance="a"`, `ConsoleCertificateRenewalDue instance="b"`}},
		{"console-expired", withConsole(90*aDay, -aDay), []string{`ConsoleCertificateExpired instance="a"`, `ConsoleCertificateExpired instance="b"`}},
		{"ca-short-lived", withCA(20*aDay, false), nil},
		{"ca-due", withCA(170*aDay, true), []string{`SlotCertificateRenewalDue slot="Slot01"`}},
		{"ca-soon", withCA(20*aDay, true), []string{`SlotCertificateRenewalDue slot="Slot01"`, `CACertificateExpiring slot="Slot01"`}},
		{"ca-expired", withCA(-aDay, true), []string{`SlotCertificateExpired slot="Slot01"`}},
	}
}

// exported returns the metrics of a member with that fault.
func (c alertCase) exported(t *testing.T) (text []byte, now time.Time) {
	v := pagetest.PlainSituation(3, 2, 4)
	v.OwnerEnds = v.Now.AddDate(10, 0, 0)
	v.IdentityEnds = map[string]time.Time{"node1": v.Now.Add(91 * aDay)}
	c.change(v)
	w := httptest.NewRecorder()
	measure := func(put metrics.Sink) {
		metrics.MeasureConsole(v.Console, put)
		metrics.MeasureSituation(v, put)
	}

	metrics.Serve(measure, slog.New(slog.DiscardHandler)).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if w.Code != http.StatusOK {
		t.Fatalf("%s: %d %s", c.name, w.Code, w.Body)
	}
	return w.Body.Bytes(), v.Now
}

// The input of "promtool test rules", which reads JSON as YAML.
type (
	ruleTests struct {
		Files    []string   `json:"rule_files"`
		Interval string     `json:"evaluation_interval"`
		Tests    []ruleTest `json:"tests"`
	}
	ruleTest struct {
		Interval string      `json:"interval"`
		Series   []series    `json:"input_series"`
		Queries  []ruleQuery `json:"promql_expr_test"`
	}
	series struct {
		Name   string `json:"series"`
		Values string `json:"values"`
	}
	ruleQuery struct {
		Expr    string   `json:"expr"`
		At      string   `json:"eval_time"`
		Samples []sample `json:"exp_samples"`
	}
	sample struct {
		Labels string  `json:"labels"`
		Value  float64 `json:"value"`
	}
)

// newRuleTest expects exactly the alerts that fire adds, after longer than any rule waits.
func newRuleTest() ruleTest {
	return ruleTest{
		Interval: "15m",
		Queries:  []ruleQuery{{Expr: `count without (alertstate, severity) (ALERTS{alertstate="firing", severity=~"critical|warning"})`, At: "75m"}},
	}
}

func (r *ruleTest) add(metric, labels string, value float64) {
	r.Series = append(r.Series, series{metric + "{" + labels + "}", fmt.Sprintf("%f+0x6", value)})
}

var sampleLine = regexp.MustCompile(`(?m)^(keyferry_\w+)(?:\{(.*)\})? (\S+)$`)

// scrape adds the answer of one node. The clock of promtool starts at zero.
func (r *ruleTest) scrape(t *testing.T, job, instance string, text []byte, now time.Time) {
	target := fmt.Sprintf("job=%q,instance=%q", job, instance)
	r.add("up", target, 1)
	for _, m := range sampleLine.FindAllStringSubmatch(string(text), -1) {
		var value float64
		if _, err := fmt.Sscan(m[3], &value); err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(m[1], "_timestamp_seconds") {
			value -= float64(now.Unix())
		}
		r.add(m[1], target+","+strings.Replace(m[2], `node="",`, "", 1), value)
	}
}

func (r *ruleTest) fire(job string, alerts ...string) {
	for _, alert := range alerts {
		name, labels, _ := strings.Cut(alert, " ")
		r.Queries[0].Samples = append(r.Queries[0].Samples, sample{fmt.Sprintf("{alertname=%q,job=%q,%s}", name, job, labels), 1})
	}
}

func promtool(t *testing.T, in []byte, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), hsmtest.Tool(t, "promtool"), args...)
	cmd.Stdin = bytes.NewReader(in)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %v: %v\n%s", args, err, bytes.ReplaceAll(out, []byte(", {"), []byte("\n{")))
	}
}

// TestAlerts has promtool evaluate the rules on what the exporter says about each fault. All clusters are in one Prometheus and
// have the same names for nodes and slots, so each alert is also shown to be quiet for all the others.
func TestAlerts(t *testing.T) {
	t.Parallel()
	rules, err := filepath.Abs(alertRules)
	if err != nil {
		t.Fatal(err)
	}

	promtool(t, nil, "check", "rules", "--lint-fatal", rules)
	all := newRuleTest()
	shared := newRuleTest()
	unscraped := newRuleTest()

	var exported []byte
	for _, c := range alertCases() {
		text, now := c.exported(t)
		exported = append(exported, text...)
		all.scrape(t, "keyferry-"+c.name, "a", text, now)
		all.scrape(t, "keyferry-"+c.name, "b", text, now)
		all.fire("keyferry-"+c.name, c.alerts...)
		switch c.name {
		case "well", "never-backed-up", "backup-old", "drill-old", "drill-recent": // in one job, a good cluster must not hide a bad one
			shared.scrape(t, "keyferry", c.name, text, now)
			shared.fire("keyferry", c.alerts...)
		case "ca-soon":
			promtool(t, text, "check", "metrics")
		}
	}

	all.add("up", `job="keyferry",instance="down"`, 0)
	all.add("up", `job="keyferry",instance="sealed"`, 1)
	all.add("keyferry_member", `job="keyferry",instance="sealed"`, 0)
	all.add("up", `job="other",instance="down"`, 0)
	all.fire("keyferry", `NodeAway instance="down"`, `NodeAway instance="sealed"`)
	unscraped.add("up", `job="hsm",instance="a"`, 1)
	unscraped.Queries[0].Samples = []sample{{`{alertname="KeyferryNotScraped"}`, 1}}

	tests, err := json.Marshal(ruleTests{[]string{rules}, "15m", []ruleTest{all, shared, unscraped}})
	file := filepath.Join(t.TempDir(), "tests.yaml")
	if err != nil || os.WriteFile(file, tests, 0o600) != nil {
		t.Fatal("cannot write the tests", err)
	}
	promtool(t, nil, "test", "rules", file)
	checkRuleNames(t, exported, slices.Concat(all.Queries[0].Samples, unscraped.Queries[0].Samples))
}

// checkRuleNames finds typing errors in the rules, which Prometheus answers with silence: each metric, label and kind of problem
// exists, and each alert has fired with the labels that its summary uses.
func checkRuleNames(t *testing.T, exported []byte, fired []sample) {
	file, err := os.ReadFile(alertRules)
	if err != nil {
		t.Fatal(err)
	}

	guide, err := os.ReadFile("../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}

	found := func(pattern, text string) (list []string) {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			list = append(list, m[1])
		}
		return list
	}

	labelsOf := map[string]map[string]bool{"up": {"job": true, "instance": true}}
	for _, m := range sampleLine.FindAllStringSubmatch(string(exported), -1) {
		if labelsOf[m[1]] == nil {
			labelsOf[m[1]] = maps.Clone(labelsOf["up"])
		}
		for _, label := range found(`(\w+)="`, m[2]) {
			labelsOf[m[1]][label] = true
		}
	}

	for _, rule := range strings.Split(regexp.MustCompile(`(?m)^\s*#.*$`).ReplaceAllString(string(file), ""), "- alert: ")[1:] {
		name, _, _ := strings.Cut(rule, "\n")
		if !bytes.Contains(guide, []byte("| `"+name+"` | "+found(`severity: (\w+)`, rule)[0]+" |")) {
			t.Errorf("the guide does not list %s with its severity", name)
		}

		expr, _, _ := strings.Cut(rule, "labels:")
		labels := map[string]bool{}
		for _, metric := range found(`\b(up|keyferry_\w+)\b`, expr) {
			if labelsOf[metric] == nil {
				t.Errorf("%s: the metric %s is not exported", name, metric)
			}
			maps.Copy(labels, labelsOf[metric])
		}

		grouping := strings.Join(found(`(?:without|on|ignoring) \((.*?)\)`, expr), ",")
		for _, label := range append(found(`(\w+)[=!]~?=?"`, expr), found(`(\w+)`, grouping)...) {
			if !labels[label] {
				t.Errorf("%s: none of its metrics has the label %s", name, label)
			}
		}

		for _, kind := range found(`(\w+)`, strings.Join(found(`keyferry_problem\{[^}]*kind[=!]~?"(.*?)"`, expr), " ")) {
			if !slices.ContainsFunc(situation.Kinds(), func(k situation.Kind) bool { return k.Code == kind }) {
				t.Errorf("%s: there is no problem of the kind %s", name, kind)
			}
		}

		for _, label := range append(found(`\$labels\.(\w+)`, rule), "alertname") {
			if !slices.ContainsFunc(fired, func(s sample) bool {
				return strings.Contains(s.Labels, `alertname="`+name+`"`) && strings.Contains(s.Labels, label+`="`)
			}) {
				t.Errorf("%s has not fired with the label %s", name, label)
			}
		}
	}
}
