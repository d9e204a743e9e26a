package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

const sharedName = "sign.pki.example"

// monitoringExample returns an example of the guide, with each old text replaced by the new one that follows it.
func monitoringExample(t *testing.T, language string, oldNew ...string) string {
	t.Helper()
	guides := readString(t, "../../docs/guides/notifications.md") + readString(t, "../../docs/guides/signing-requests.md")
	_, text, _ := strings.Cut(guides, "```"+language+"\n")
	text, _, _ = strings.Cut(text, "```")
	for i := 0; i < len(oldNew); i += 2 {
		if !strings.Contains(text, oldNew[i]) {
			t.Fatalf("the guide's example for %s lacks %q", language, oldNew[i])
		}
	}
	return strings.NewReplacer(oldNew...).Replace(text)
}

func readString(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// privateFile writes a file, and returns its path.
func privateFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// sharedCertificate creates a self-signed certificate for sharedName.
func sharedCertificate(t *testing.T, dir string) (certificate, key string) {
	t.Helper()
	certificate = filepath.Join(dir, "sign.crt")
	key = filepath.Join(dir, "sign.key")
	out, err := exec.Command(hsmtest.Tool(t, "openssl"),
		"req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "90", "-subj", "/CN="+sharedName,
		"-addext", "subjectAltName=DNS:"+sharedName, "-addext", "basicConstraints=critical,CA:FALSE", "-out", certificate, "-keyout", key).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return certificate, key
}

// awaitAnswer asks until the status and body contain want. Without an answer, they are "no answer".
func awaitAnswer(t *testing.T, c *tls.Config, url, want string) {
	t.Helper()
	client := &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{TLSClientConfig: c, DisableKeepAlives: true}}
	var got string
	if !await.Within(2*time.Minute, func() bool {
		resp, err := client.Get(url)
		if err != nil {
			got = "no answer: " + err.Error()
		} else {
			body, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			got = fmt.Sprintf("%d %s", resp.StatusCode, body)
		}
		if !strings.Contains(got, want) {
			time.Sleep(200 * time.Millisecond) // each try costs a handshake
		}
		return strings.Contains(got, want)
	}) {
		t.Fatalf("%s: %.2000s, want %q", url, got, want)
	}
}

// TestMonitoringGuide runs Prometheus, HAProxy and nginx with the examples of the guide in front of a daemon. The guide's other two
// nodes are down.
func TestMonitoringGuide(t *testing.T) {
	t.Parallel()
	ports := hsmtest.Ports(t, 5)
	dir := t.TempDir()
	local := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", ports+i) }
	down2 := local(3)
	down3 := local(4)
	certificate, key := sharedCertificate(t, dir)
	token := privateFile(t, dir, "metrics.token", metricsToken+"\n")
	owner := filepath.Join(dir, "data", "owner.pem")

	n := configured(t, dir, "node1", hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(c *config.File, base int) {
		c.Metrics = &config.Metrics{Listen: fmt.Sprintf("localhost:%d", base+2), TokenFile: token} // a name, so by TLS
		c.WebConf.Certificate = certificate
		c.WebConf.Key = key
	})

	console := n.console()
	metrics := fmt.Sprintf("127.0.0.1:%d", n.base+2)
	n.start()
	for _, address := range []string{console, metrics} {
		awaitAnswer(t, &tls.Config{InsecureSkipVerify: true}, "https://"+address+"/health/live", "200 live")
		awaitAnswer(t, &tls.Config{InsecureSkipVerify: true}, "https://"+address+"/health/ready", "503 not ready: new")
	}

	n.must("", "init")
	n.must(caCode+"\n", "slots", "create", "code", "--mode", "manual")
	client := &tls.Config{ServerName: sharedName, RootCAs: x509.NewCertPool()}
	client.RootCAs.AppendCertsFromPEM([]byte(readString(t, certificate)))

	// Prometheus takes seconds to find its targets, so it starts first.
	rules, err := filepath.Abs("../../docs/prometheus-alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	startCommand(t, hsmtest.Tool(t, "prometheus"), "--web.listen-address", local(0), "--storage.tsdb.path", t.TempDir(),
		"--config.file", privateFile(t, dir, "prometheus.yml",
			"global: {scrape_interval: 2s, evaluation_interval: 1s}\n"+
				monitoringExample(t, "yaml", "/etc/prometheus/prometheus-alerts.yaml", rules, "/etc/prometheus/keyferry.token", token,
					"/etc/prometheus/keyferry-owner.pem", owner, "node1.pki.example:9464", metrics, "node2.pki.example:9464", down2, "node3.pki.example:9464", down3)))

	t.Run("nginx", func(t *testing.T) {
		site := monitoringExample(t, "nginx", "node1.pki.example:443", down2, "node2.pki.example:443", down3,
			"node3.pki.example:443", console, "listen 443", "listen "+local(1),
			"/etc/nginx/sign.crt", certificate, "/etc/nginx/sign.key", key, "/etc/nginx/company-root.pem", certificate)
		conf := "daemon off; master_process off; pid nginx.pid; events {}\nhttp { access_log off;\n"
		for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
			conf += kind + "_temp_path temp;\n"
		}
		startCommand(t, hsmtest.Tool(t, "nginx"), "-e", "stderr", "-p", t.TempDir(), "-c", privateFile(t, dir, "nginx.conf", conf+site+"}"))
		awaitAnswer(t, client, "https://"+local(1)+"/health/ready?slot=code", "200 ready")
		awaitAnswer(t, client, "https://"+local(1)+"/api/v1/sign/keys/any", `401 {"error"`)
		awaitAnswer(t, client, "https://"+local(1)+"/login", "404")
	})

	t.Run("HAProxy", func(t *testing.T) {
		startCommand(t, hsmtest.Tool(t, "haproxy"), "-db", "-f",
			privateFile(t, dir, "haproxy.cfg", "global\n    maxconn 20\n"+monitoringExample(t, "haproxy", "bind :443", "bind "+local(2), "inter 2s", "inter 500ms",
				"/etc/haproxy/keyferry-owner.pem", owner, "node1.pki.example:443", console, "node2.pki.example:443", down2, "node3.pki.example:443", down3)))
		n := *n
		n.t = t
		url := "https://" + local(2) + "/health/live"
		awaitAnswer(t, client, url, "200 live")
		n.must("", "slots", "deactivate", "code", "--backup=false")
		awaitAnswer(t, client, url, "no answer")
		n.must(caCode+"\n", "slots", "activate", "code")
		awaitAnswer(t, client, url, "200 live")
	})

	t.Run("Prometheus", func(t *testing.T) {
		query := "http://" + local(0) + "/api/v1/query?query="
		for _, series := range []string{
			`ALERTS{alertname="BackupMissing",job="keyferry",severity="critical"}`, `ALERTS{alertname="NodeAway",instance="` + down2 + `"}`,
			`keyferry_uptime_seconds>0`, `keyferry_module_up{module="softhsm"}==1`, `count(keyferry_certificate_expiry_timestamp_seconds>time())==3`,
		} {
			awaitAnswer(t, nil, query+series, `"result":[{`)
		}
		awaitAnswer(t, nil, query+`ALERTS{instance="`+metrics+`"}`, `"result":[]`)
	})
}
