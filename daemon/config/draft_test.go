package config

import (
	"strings"
	"testing"
)

// drafted changes a text on the machine "old", and returns the result or the error.
func drafted(t *testing.T, text string, change func(*Draft) error) string {
	t.Helper()
	d, err := NewDraft(fileWith(t, text))
	if err != nil {
		t.Fatal(err)
	}
	d.machine = machine{hostname: "old"}
	if err := change(d); err != nil {
		return err.Error()
	}
	if _, err := d.Finish(); err != nil {
		return err.Error()
	}
	return string(d.Text())
}

func TestDraft(t *testing.T) {
	const (
		module = "[[module]]\nname = \"new\"\npath = \"/opt/a \\\"b\\\"/ü.so\"\nenv = { A = \"1\", B = \"2\" }\n"
		tables = "[peer]\naddress = \"n.example:7443\"\n\n[webconf]\nurl = \"https://n.example\"\n"
	)

	for name, c := range map[string]struct{ text, want string }{
		"empty":      {"", "name = \"n\"\n" + tables + "\n" + module},
		"no newline": {"#name = \"x\"", "#name = \"x\"\nname = \"n\"\n\n" + tables + "\n" + module},
		"Windows":    {"\ufeff# Schlüssel\r\n", "name = \"n\"\n# Schlüssel\n\n" + tables + "\n" + module},
		"values keep their comments and ports": {
			"\"name\"  = 'a' # ours\n[ peer ] # nodes\n  address = \"\"\"a:1\"\"\" # one\n[webconf] # people\nlisten = \":2\"",
			"\"name\"  = \"n\" # ours\n[ peer ] # nodes\n  address = \"n.example:1\" # one\n[webconf] # people\nurl = \"https://n.example:2\"\nlisten = \":2\"\n\n" +
				module},
		"dotted keys": {
			"name = \"n\"\npeer.listen = \":1\"\nwebconf.url = \"https://a\"\n",
			"name = \"n\"\npeer.address = \"n.example:1\"\npeer.listen = \":1\"\nwebconf.url = \"https://n.example\"\n\n" + module},
		"a commented header before other keys": {
			"name = \"n\"\n#[peer]\nlog_level = \"warn\"\n",
			"name = \"n\"\n#[peer]\nlog_level = \"warn\"\n\n" + tables + "\n" + module},
		"the old module becomes a comment": {
			"name = \"n\"\nadmin_module = \"a\"\n[[module]]\nname = \"a\"\npath = \"/a\"\ninit_args = '''\n[x]\n'''\n[module.env]\nA = \"1\"\n" + tables,
			"name = \"n\"\n#admin_module = \"a\"\n#[[module]]\n#name = \"a\"\n#path = \"/a\"\n#init_args = '''\n#[x]\n#'''\n#[module.env]\n#A = \"1\"\n" +
				tables + "\n" + module},
		"braces":       {"peer = { listen = \":1\" }\n", "cannot be changed automatically"},
		"another flaw": {"clock_limit = \"1h\"\n", "clock_limit must be"},
	} {
		got := drafted(t, c.text, func(d *Draft) error {
			if err := d.SetHost("N.Example."); err != nil {
				return err
			}
			d.RemoveModules()
			d.AddModule(Module{Name: "new", Path: `/opt/a "b"/ü.so`, Env: map[string]string{"B": "2", "A": "1"}})
			return d.SetName("n")
		})
		if isFile := strings.Contains(c.want, "\n"); (isFile && got != c.want) || !strings.Contains(got, c.want) {
			t.Errorf("%s:\n%s\nwant:\n%s", name, got, c.want)
		}
	}
}

func TestDraftRefusesHosts(t *testing.T) {
	for _, host := range []string{"https://a.example", "a.example:443", "0.0.0.0", "a b", "a\"\nb"} {
		if got := drafted(t, restOfConfig, func(d *Draft) error { return d.SetHost(host) }); !strings.Contains(got, "is not a DNS name or IP address") {
			t.Errorf("%q: %s", host, got)
		}
	}
}

// TestDraftOfThePackagedFile: the defaults are written below their examples, and all comments stay.
func TestDraftOfThePackagedFile(t *testing.T) {
	text := strings.Replace(packagedText(t), `#data_dir = "/var/lib/keyferry"`, `data_dir = "`+t.TempDir()+`"`, 1)
	got := drafted(t, text, func(d *Draft) error { d.AddModule(Module{Name: "hsm", Path: "/usr/lib/hsm.so"}); return nil })
	want := strings.NewReplacer("#[peer]", "[peer]", "#[webconf]", "[webconf]",
		"#name = \"node1\"\n", "#name = \"node1\"\nname = \"old\"\n",
		"#address = \"node1.pki.example:7443\"\n", "#address = \"node1.pki.example:7443\"\naddress = \"old:7443\"\n",
		"#url = \"https://node1.pki.example\"\n", "#url = \"https://node1.pki.example\"\nurl = \"https://old\"\n").Replace(text) + "\n" + onlyModule
	if got != want {
		t.Errorf("got:\n%s", got)
	}
}

func TestDraftOfConsents(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"", `allowed_addresses = ["/a", "b:1"]` + "\n"},
		{"allowed_addresses = [ ]\n", `allowed_addresses = ["/a", "b:1"]` + "\n"},
		{"'allowed_addresses'\t=[\n  'b:1', # mail\n]\n", "=[\"/a\", \n  'b:1', # mail\n]\n"},
		{"[webconf]\nrefuse_forwarded = false # ours\n", "refuse_forwarded = true # ours\n"},
		{"", "refuse_forwarded = true\n"},
	} {
		got := drafted(t, c.text, func(d *Draft) error {
			d.Allow("b:1")
			d.Allow("/a")
			d.SetRefuseForwarded(true)
			d.AddModule(Module{Name: "m", Path: "/m.so"})
			return nil
		})
		if !strings.Contains(got, c.want) {
			t.Errorf("%q became:\n%s\nwithout %q", c.text, got, c.want)
		}
	}
}
