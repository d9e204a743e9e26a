package main

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// standIn takes the place of the system's programs, so that each state of a machine can be played. It notes its calls.
// TestDpkg, TestReleaseRPM and "make test-install" run the scripts with the real ones.
const standIn = `#!/bin/sh
echo "${0##*/} $*" >>"$ROOT/calls"
case "${0##*/} $*" in
*=MainPID*) if [ -e "$ROOT/restarted" ]; then echo 200; else echo "${PID-100}"; fi ;;
*=LoadState*) echo "${LOAD-loaded}" ;;
*=ActiveState*) echo "${ACTIVE-active}" ;;
*=FragmentPath*) echo "${UNIT-/lib/systemd/system/keyferry.service}" ;;
*=ExecStart*) echo "{ path=/usr/bin/keyferry ; argv[]=/usr/bin/keyferry serve$FLAGS ; ignore_errors=no }" ;;
"runuser -u keyferry -- /usr/bin/keyferry forecast --check") exit "${CHECK-0}" ;;
*" try-restart keyferry.service") [ -n "$POLICY" ] || : >"$ROOT/restarted"; exit "${START-0}" ;;
"systemctl is-enabled "*) echo "${ENABLED-enabled}" ;;
"systemctl --quiet is-active "*) [ "${ACTIVE-active}" = active ] ;;
stat*) echo keyferry ;;
install*) shift 7; mkdir -p "$1" ;;
esac
`

const systemd = "run/systemd/system/unit" // with this file, systemd is running

// An event has the scripts that dpkg and rpm run for it, with their arguments and in their order. A caller may not have the event.
type event struct{ dpkg, rpm string }

var (
	installation = event{"preinst install; postinst configure", "preinst 1; postinst 1"}
	upgrading    = event{
		"prerm upgrade 1.1.0; preinst upgrade 1.0.0; postrm upgrade 1.1.0; postinst configure 1.0.0",
		"preinst 2; postinst 2; prerm 1; postrm 1",
	}
	removal = event{"prerm remove; postrm remove", "prerm 0; postrm 0"}
)

// A decision is what the scripts must do on a machine. They must keep its files.
type decision struct {
	name  string
	event event
	files []string
	env   string // for standIn, one variable a line
	says  string
	does  string // the only calls that may change the state of a unit; INVOKE is deb-systemd-invoke for dpkg, and systemctl for rpm
}

func TestScriptsDecide(t *testing.T) {
	t.Parallel()
	const (
		nodeKey = "var/lib/keyferry/node.key"
		member  = "var/lib/keyferry/member.json"
		agent   = "INVOKE try-restart keyferry-agent.service"
		restart = agent + "; INVOKE try-restart keyferry.service"
		stop    = "INVOKE stop keyferry.service keyferry-agent.service"
		disable = "systemctl disable keyferry.service"
	)
	running := []string{systemd, nodeKey}
	decide(t, "packaging/debian", []decision{
		{"first installation", installation, []string{systemd}, "", "systemctl enable --now keyferry", ""},
		{"first installation in a chroot", installation, nil, "", "keyferry configure", ""},
		{"over data", installation, running, "", "guides/install.md", ""},
		{"over a unit", installation, []string{systemd, "etc/systemd/system/keyferry.service"}, "", "guides/install.md", ""},
		{"over a node", installation, []string{systemd, member}, "", "if its configuration was deleted", ""},
		{"over a saved configuration", event{rpm: installation.rpm}, []string{member, "etc/keyferry/keyferry.toml.rpmsave"}, "", "1. mv ", ""},
		{"behind another program", installation, []string{"usr/local/bin/keyferry"}, "", "hides the program", ""},
		{"harmless", upgrading, running, "", "Keyferry was restarted", restart},
		{"objections", upgrading, running, "CHECK=3", "NOT restarted", agent},
		{"no answer", upgrading, running, "CHECK=1", "NOT restarted", agent},
		{"stopped", upgrading, running, "PID=0", "is not running", agent},
		{"masked", upgrading, running, "LOAD=masked", "NOT restarted", agent},
		{"another unit", upgrading, running, "UNIT=/etc/systemd/system/keyferry.service", "NOT restarted", agent},
		{"another configuration", upgrading, running, "FLAGS= --config /srv/k.toml", "NOT restarted", agent},
		{"policy-rc.d", event{dpkg: upgrading.dpkg}, running, "POLICY=101", "policy-rc.d does not allow", restart},
		{"the restart fails", upgrading, running, "START=1", "FAILED", restart},
		{"it ends after the restart", upgrading, running, "ACTIVE=activating", "FAILED", restart},
		{"upgrade in a chroot", upgrading, []string{nodeKey}, "", "restart it yourself", ""},
		{"aborted upgrade", event{dpkg: "postinst abort-upgrade 1.1.0"}, running, "", "", ""},
		{"the old version in an upgrade", event{"prerm upgrade 1.1.0; postrm upgrade 1.1.0", "prerm 1; postrm 1"}, running, "", "", ""},
		{"removal", event{dpkg: removal.dpkg}, running, "", "", stop},
		{"removal", event{rpm: removal.rpm}, running, "", "node key", disable + "; " + stop},
		{"removal in a chroot", event{dpkg: removal.dpkg}, []string{nodeKey}, "", "", ""},
		{"removal in a chroot", event{rpm: removal.rpm}, []string{nodeKey}, "", "node key", disable},
		{"purge", event{dpkg: "postrm purge"}, running, "", "node key", ""},
	})
}

func TestClientScriptsDecide(t *testing.T) {
	t.Parallel()
	const (
		enrollment = "var/lib/keyferry-client/enrollment.json"
		saved      = "etc/default/keyferry-client.rpmsave"
		units      = "keyferry-client.socket keyferry-client.service"
		enable     = "systemctl enable " + units
		start      = "INVOKE start keyferry-client.socket; INVOKE restart keyferry-client.service"
		further    = "; INVOKE restart keyferry-client@12.service"
		stop       = "INVOKE stop " + units + " keyferry-client@*.socket keyferry-client@*.service"
		off        = "ENABLED=disabled\nACTIVE=inactive"
	)
	enrolled := []string{systemd, enrollment, "var/lib/keyferry-client.12/enrollment.json"}

	// With dpkg, Debian's helpers know which units are enabled. TestClientDpkg has the real ones.
	decide(t, "packaging/client/debian", []decision{
		{"first installation", event{dpkg: installation.dpkg}, []string{systemd}, "", "keyferry-client enroll", start},
		{"first installation", event{rpm: installation.rpm}, []string{systemd}, "", "keyferry-client enroll", enable + "; " + start},
		{"first installation in a chroot", event{rpm: installation.rpm}, nil, "", "keyferry-client enroll", enable},
		{"over saved options", event{rpm: installation.rpm}, []string{saved}, "", "keyferry-client enroll", enable},
		{"over saved options and an enrollment", event{rpm: installation.rpm}, []string{systemd, saved, enrollment}, off, "NOT enabled", ""},
		{"upgrade", upgrading, enrolled, "", "", start + further},
		{"upgrade in a chroot", upgrading, []string{enrollment}, "", "", ""},
		{"enabled and stopped", event{rpm: upgrading.rpm}, enrolled, "ACTIVE=inactive", "", start + further},
		{"disabled and running", event{rpm: upgrading.rpm}, enrolled, "ENABLED=disabled", "", start + further},
		{"disabled and stopped", event{rpm: upgrading.rpm}, enrolled, off, "", ""},
		{"aborted upgrade", event{dpkg: "postinst abort-upgrade 1.1.0"}, enrolled, "", "", ""},
		{"removal", event{dpkg: removal.dpkg}, enrolled, "", "", stop},
		{"removal", event{rpm: removal.rpm}, enrolled, "", "client.12. If it is no longer needed", "systemctl disable " + units + "; " + stop},
	})
}

// standIns returns a directory in which standIn has the names of the system's programs.
func standIns(t *testing.T) string {
	bin := t.TempDir()
	// A shell writes it, so that our own forks cause no ETXTBSY.
	run(t, bin, "sh", "-c", `printf %s "$0" >systemctl; chmod +x systemctl; for name; do ln -s systemctl "$name"; done`,
		standIn, "deb-systemd-invoke", "deb-systemd-helper", "runuser", "install", "getent", "stat", "usermod")
	return bin
}

func decide(t *testing.T, dir string, decisions []decision) {
	bin := standIns(t)
	for _, d := range decisions {
		for _, c := range []struct{ caller, scripts, invoke string }{{"dpkg", d.event.dpkg, "deb-systemd-invoke"}, {"rpm", d.event.rpm, "systemctl"}} {
			if c.scripts == "" {
				continue
			}
			t.Run(d.name+"/"+c.caller, func(t *testing.T) {
				said, calls := d.play(t, dir, bin, c.scripts)
				contains(t, said, d.says)
				if c.caller == "rpm" && strings.Contains(calls, "deb-") {
					t.Errorf("it needs Debian:\n%s", calls)
				}
				if got, want := d.changes(t, calls), strings.ReplaceAll(d.does, "INVOKE", c.invoke); got != want {
					t.Errorf("it ran %q, want %q", got, want)
				}
			})
		}
	}
}

// play runs scripts of dir with the stand-ins in bin, and returns their output and their calls.
func (d decision) play(t *testing.T, dir, bin, scripts string) (said, calls string) {
	root := tree(t.TempDir())
	for _, name := range append(slices.Clone(d.files), "calls") {
		must(t, root.write(name, nil))
	}

	for line := range strings.SplitSeq(scripts, "; ") {
		args := strings.Fields(line)
		if dir == "packaging/client/debian" && args[0] == "preinst" { // it has none
			continue
		}

		script := read(t, dir+"/"+args[0])
		var moves []string
		for _, path := range []string{"/run/", "/var/", "/etc/", "/usr/local/"} {
			moves = append(moves, path, string(root)+path)
		}

		cmd := exec.Command("sh", append([]string{"-c", strings.NewReplacer(moves...).Replace(script)}, args...)...)
		cmd.Env = strings.FieldsFunc("PATH="+bin+":/usr/bin:/bin\nROOT="+string(root)+"\n"+d.env, func(r rune) bool { return r == '\n' })
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		said += string(out)
	}

	for _, name := range d.files {
		if _, err := os.Stat(root.path(name)); err != nil {
			t.Error(err)
		}
	}
	return said, read(t, root.path("calls"))
}

// changes returns the calls that change the state of a unit, without their flags.
func (d decision) changes(t *testing.T, calls string) string {
	var did []string
	for call := range strings.Lines(calls) {
		f := slices.DeleteFunc(strings.Fields(call), func(word string) bool { return strings.HasPrefix(word, "--") })
		if f[0] == "systemctl" && f[1] != "enable" && f[1] != "disable" && !slices.Contains(d.files, systemd) {
			t.Errorf("without systemd: %s", call)
		}
		harmless := []string{"show", "is-enabled", "is-active", "daemon-reload", "update-state", "purge"}
		if f[0] == "deb-systemd-helper" && strings.HasPrefix(f[2], "keyferry-client.") {
			harmless = append(harmless, "was-enabled", "enable")
		}
		if (f[0] == "systemctl" || strings.HasPrefix(f[0], "deb-systemd-")) && !slices.Contains(harmless, f[1]) {
			did = append(did, strings.Join(f, " "))
		}
	}

	return strings.Join(did, "; ")
}
