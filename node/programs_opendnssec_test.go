package node

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"text/template"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestOpenDNSSEC rolls the keys of a zone with OpenDNSSEC on node1. What it purges is deleted on node2, and what it still
// uses stays.
func TestOpenDNSSEC(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	if _, err := os.Stat("/usr/sbin/ods-enforcerd"); err != nil {
		if exec.Command("apt-cache", "show", "opendnssec-enforcer-sqlite3").Run() == nil {
			hsmtest.Missing(t, "OpenDNSSEC (Debian package opendnssec-enforcer-sqlite3)")
		}
		t.Skip("this system has no package of OpenDNSSEC, like Debian 13")
	}

	r := newRetiring(t, 2)
	ods := newEnforcer(t, r.module)
	ods.do("policy", "import")
	ods.do("zone", "add", "--zone", "example.org", "--policy", "test", "--signerconf", filepath.Join(ods.dir, "signconf.xml"))
	for !strings.Contains(ods.keys(), "ZSK      active") || !strings.Contains(ods.keys(), "KSK      active") {
		ods.leap()
	}

	old := ods.ids()
	if len(old) != 2 {
		t.Fatalf("keys of the zone:\n%s", ods.keys())
	}

	prints := r.everywhere(old...)
	ods.do("key", "rollover", "--zone", "example.org")
	for strings.Contains(ods.keys(), old[0]) || strings.Contains(ods.keys(), old[1]) {
		ods.leap()
	}

	for _, fp := range prints {
		if g := r.gone(fp); g.Due.IsZero() || g.Loss {
			t.Errorf("node2 does not follow: %+v", g)
		}
	}

	nodetest.Eventually(t, "node2 has followed", func() bool { return !r.has("node2", prints[0]) && !r.has("node2", prints[1]) })
	used := ods.ids()
	if len(used) != 2 {
		t.Errorf("keys after the rollover:\n%s", ods.keys())
	}
	r.everywhere(used...)
}

// An enforcer is the part of OpenDNSSEC that makes and deletes keys.
type enforcer struct {
	testing.TB
	dir string
}

func newEnforcer(t testing.TB, module ModuleConfig) enforcer {
	t.Helper()
	e := enforcer{t, t.TempDir()}
	for name, text := range map[string]string{"conf.xml": odsConf, "kasp.xml": odsPolicy, "zonelist.xml": `<?xml version="1.0"?><ZoneList/>`} {
		f, err := os.Create(filepath.Join(e.dir, name))
		if err == nil {
			err = template.Must(template.New(name).Parse(text)).Execute(f, map[string]string{"Dir": e.dir, "Module": module.Path, "Code": manualCode})
		}
		if err == nil {
			err = f.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	database := exec.Command(hsmtest.Tool(t, "sqlite3"), filepath.Join(e.dir, "kasp.db"),
		".read /usr/share/opendnssec/schema.sqlite", "INSERT INTO databaseVersion (version) VALUES (1)")
	if out, err := database.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	log, err := os.Create(filepath.Join(e.dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()

	daemon := exec.Command(hsmtest.Tool(t, "ods-enforcerd"), "-d", "-c", filepath.Join(e.dir, "conf.xml"))
	daemon.Stdout = log
	daemon.Stderr = log
	daemon.Env = os.Environ()
	for k, v := range module.Env {
		daemon.Env = append(daemon.Env, k+"="+v)
	}

	if err := daemon.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		daemon.Process.Kill()
		daemon.Wait()
		text, _ := os.ReadFile(log.Name())
		if t.Failed() {
			t.Logf("OpenDNSSEC says:\n%s", text)
		}
	})

	nodetest.Eventually(t, "OpenDNSSEC answers", func() bool { _, err := e.try("running"); return err == nil })
	return e
}

func (e enforcer) try(args ...string) (string, error) {
	out, err := exec.Command(hsmtest.Tool(e, "ods-enforcer"), append([]string{"-s", filepath.Join(e.dir, "socket")}, args...)...).CombinedOutput()
	return string(out), err
}

func (e enforcer) do(args ...string) string {
	e.Helper()
	out, err := e.try(args...)
	if err != nil {
		e.Fatalf("ods-enforcer %v: %v: %s", args, err, out)
	}
	return out
}

func (e enforcer) keys() string { e.Helper(); return e.do("key", "list", "--verbose") }

// ids are those of the zone's keys, which are their labels, too.
func (e enforcer) ids() (ids []string) {
	e.Helper()
	for line := range strings.Lines(e.keys()) {
		if f := strings.Fields(line); len(f) > 3 && f[0] == "example.org" {
			ids = append(ids, f[len(f)-3])
		}
	}
	return ids
}

// leap goes on to when OpenDNSSEC has something to do next. The zone above does at once what is asked of it.
func (e enforcer) leap() {
	e.Helper()
	if e.Context().Err() != nil {
		e.Fatal("the test has ended")
	}
	e.do("time", "leap")
	e.try("key", "ds-seen", "--all") // which fails where there is nothing to see
	e.try("key", "ds-gone", "--all")
}

const odsConf = `<?xml version="1.0"?>
<Configuration>
  <RepositoryList><Repository name="HSM"><Module>{{.Module}}</Module><TokenLabel>zones</TokenLabel><PIN>{{.Code}}</PIN><AllowExtraction/></Repository></RepositoryList>
  <Common><Logging><Verbosity>3</Verbosity></Logging><PolicyFile>{{.Dir}}/kasp.xml</PolicyFile><ZoneListFile>{{.Dir}}/zonelist.xml</ZoneListFile></Common>
  <Enforcer><PidFile>{{.Dir}}/pid</PidFile><SocketFile>{{.Dir}}/socket</SocketFile><Datastore><SQLite>{{.Dir}}/kasp.db</SQLite></Datastore>
    <AutomaticKeyGenerationPeriod>PT1H</AutomaticKeyGenerationPeriod><WorkingDirectory>{{.Dir}}</WorkingDirectory></Enforcer>
</Configuration>
`

const odsPolicy = `<?xml version="1.0"?>
<KASP><Policy name="test"><Description>rolls when it is told to</Description>
  <Signatures><Resign>PT10M</Resign><Refresh>PT30M</Refresh><Validity><Default>PT1H</Default><Denial>PT1H</Denial></Validity>
    <Jitter>PT1M</Jitter><InceptionOffset>PT1M</InceptionOffset><MaxZoneTTL>PT5M</MaxZoneTTL></Signatures>
  <Denial><NSEC/></Denial>
  <Keys><TTL>PT5M</TTL><RetireSafety>PT5M</RetireSafety><PublishSafety>PT5M</PublishSafety><Purge>PT1H</Purge>
    <KSK><Algorithm length="256">13</Algorithm><Lifetime>P1Y</Lifetime><Repository>HSM</Repository><ManualRollover/></KSK>
    <ZSK><Algorithm length="256">13</Algorithm><Lifetime>P1Y</Lifetime><Repository>HSM</Repository><ManualRollover/></ZSK></Keys>
  <Zone><PropagationDelay>PT5M</PropagationDelay><SOA><TTL>PT5M</TTL><Minimum>PT5M</Minimum><Serial>unixtime</Serial></SOA></Zone>
  <Parent><PropagationDelay>PT5M</PropagationDelay><DS><TTL>PT5M</TTL></DS><SOA><TTL>PT5M</TTL><Minimum>PT5M</Minimum></SOA></Parent>
</Policy></KASP>
`
