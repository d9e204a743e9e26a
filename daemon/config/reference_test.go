package config

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write docs/settings.md")

// A setting is a key or a section of the file, as the tags of its field describe it.
type setting struct {
	key, kind, usual, text string
	reloads                bool
	inside                 []setting // of a section
}

var (
	defaultClause  = regexp.MustCompile(`(?i)(?:^|[;,.] )default:? (.*)$`)
	requiredClause = regexp.MustCompile(`; (required.*)$`)
)

func settingsOf(t *testing.T, typ reflect.Type, section string, reloads bool) (list []setting) {
	for f := range typ.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("toml"), ",")
		if f.Anonymous && name == "" {
			list = append(list, settingsOf(t, f.Type, section, reloads)...)
			continue
		}
		if !f.IsExported() || name == "-" {
			continue
		}

		s := setting{key: section + name, text: f.Tag.Get("comment"), usual: "required", reloads: reloads || f.Tag.Get("reload") == "true"}
		if options == "omitempty" {
			s.usual = "none"
		}
		if at := defaultClause.FindStringSubmatchIndex(s.text); at != nil {
			s.text, s.usual = s.text[:at[0]], s.text[at[2]:]
		}
		if at := requiredClause.FindStringSubmatchIndex(s.text); at != nil {
			s.text, s.usual = s.text[:at[0]], s.text[at[2]:]
		}
		if name == "" || s.text == "" {
			t.Errorf("%s.%s (%s) needs a toml tag, and a comment tag that describes it", typ.Name(), f.Name, s.key)
		}

		of := f.Type
		if of.Kind() == reflect.Pointer {
			of = of.Elem()
		}

		switch kind := of.Kind(); {
		case kind == reflect.Struct:
			s.inside = settingsOf(t, of, s.key+".", s.reloads)
			s.kind = "[" + s.key + "]"
		case kind == reflect.Slice && of.Elem().Kind() == reflect.Struct:
			s.inside = settingsOf(t, of.Elem(), s.key+".", s.reloads)
			s.kind = "[[" + s.key + "]]"
		case kind == reflect.Slice:
			s.kind = "list of " + of.Elem().Kind().String() + "s"
		case kind == reflect.Map:
			s.kind = "table of " + of.Elem().Kind().String() + "s"
		case kind == reflect.Bool:
			s.kind = "boolean"
			s.usual = strings.Replace(s.usual, "none", "false", 1)
		case kind == reflect.Int:
			s.kind = "integer"
		default:
			s.kind = kind.String()
		}

		list = append(list, s)
	}

	return list
}

const referenceHead = `# Settings and ports

<!-- written by make docs, from the tags in daemon/config -->

The daemon reads ~/etc/keyferry/keyferry.toml~, or the file named with ~--config~. The file is in [TOML](https://toml.io), and an unknown setting is an error. Only a ~[[module]]~ is required; ~keyferry configure~ writes it. After a change, run ~keyferry serve --check~. The column "applied by" says whether [a reload](guides/configure.md#change-the-configuration-of-a-running-node) is enough.

Settings that all nodes share are [in the cluster](guides/configure.md#change-the-settings-of-the-cluster), not in this file.

## Files that settings name
Text can be in UTF-8, or in UTF-16 with a byte order mark, and can have any line ends. In the files that these settings name, spaces and empty lines around a password, passphrase or token are ignored. In a password or passphrase that you type or pipe into a command, [spaces count](reference/command-line.md#give-a-secret). Certificates can be in PEM, DER or PKCS #7, in any order, and keys in PEM or DER, without a passphrase. PEM can be indented or quoted, with other text around it.

## Defaults from the host name
| host name | ~name~ | host in ~peer.address~ and ~webconf.url~ |
|---|---|---|
%s
The domain is taken from the host name, or from its line in ~/etc/hosts~; DNS is not asked. If ~listen~ names one address, that is the host. The URL also follows ~peer.address~.

~keyferry configure~ writes these three values into the file. If they are not there, a member keeps the name and hosts that it had, even if its machine is renamed. The daemon refuses to start a member under another name.
`

var exampleHosts = []machine{
	{hostname: "node1.pki.example"},
	{hostname: "Node1", hosts: "127.0.1.1 node1.pki.example node1"},
	{hostname: "node1"},
	{hostname: "hsm_01"},
	{hostname: "localhost"},
}

func reference(all []setting) string {
	var b, hosts, ports strings.Builder
	for _, m := range exampleHosts {
		called := "~" + m.hostname + "~"
		if m.hosts != "" {
			called += ", with ~" + m.hosts + "~ in ~/etc/hosts~"
		}
		cell := func(value, flag string) string {
			if value == "" {
				return "none: use ~keyferry configure " + flag + "~"
			}
			return "~" + value + "~"
		}
		fmt.Fprintf(&hosts, "| %s | %s | %s |\n", called, cell(m.nodeName(), "--name"), cell(m.host(), "--host"))
	}

	var section func(title string, list []setting)
	section = func(title string, list []setting) {
		fmt.Fprintf(&b, "\n## %s\n| setting | type | default | applied by | description |\n|---|---|---|---|---|\n", title)
		for _, s := range list {
			if s.inside != nil {
				continue
			}
			by := "restart"
			text := strings.ReplaceAll(s.text, "|", `\|`)
			if s.reloads {
				by = "reload"
			}
			fmt.Fprintf(&b, "| ~%s~ | %s | %s | %s | %s |\n", s.key[strings.LastIndex(s.key, ".")+1:], s.kind, s.usual, by, text)
			if strings.HasSuffix(s.key, "listen") {
				fmt.Fprintf(&ports, "| ~%s~ | %s | %s |\n", s.key, strings.Replace(s.usual, "required", "off", 1), text)
			}
		}

		for _, s := range list {
			if s.inside == nil {
				continue
			}
			about := strings.ToUpper(s.text[:1]) + s.text[1:] + "."
			if strings.HasPrefix(s.kind, "[[") {
				about += " Repeat the section for each one."
			}
			section("~"+s.kind+"~\n"+about+"\n", s.inside)
		}
	}

	section("General\nThese come before the first section.\n", all)
	return strings.ReplaceAll(fmt.Sprintf(referenceHead, &hosts)+`
## Ports
The daemon listens on these TCP ports:

| setting | default | description |
|---|---|---|
`+ports.String()+`
A firewall must allow these connections:

| from | to | default port |
|---|---|---|
| each node | each other node, without a proxy that ends TLS | 7443 |
| each PKCS#11 client | each node, without a proxy that ends TLS | 443 |
| browsers, HTTPS clients and scripts | the nodes that they use | 443 |
| Prometheus | each node | that of ~metrics.listen~ |
| each node | its HSM, backup destinations, recipients of notifications, and other servers that the sections below name | theirs |
`+b.String(), "~", "`")
}

// TestSettingsReference compares docs/settings.md with the code, and writes it if -update is given.
//
//make:docs
func TestSettingsReference(t *testing.T) {
	const path = "../../docs/settings.md"
	all := settingsOf(t, reflect.TypeFor[File](), "", false)
	if t.Failed() {
		return
	}

	want := reference(all)
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	if have, err := os.ReadFile(path); err != nil || string(have) != want {
		t.Errorf("%s is out of date: run make docs (%v)", path, err)
	}
}

const packagedFile = "../../packaging/keyferry.toml"

func packagedText(t *testing.T) string {
	t.Helper()
	b, err := os.ReadFile(packagedFile)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestPackagedFile: the file sets nothing, has an example of each section, and its examples are valid.
func TestPackagedFile(t *testing.T) {
	text := packagedText(t)
	if line := regexp.MustCompile(`(?m)^[^#\n].*`).FindString(text); line != "" {
		t.Errorf("this is not a comment: %s", line)
	}
	text = regexp.MustCompile(`(?m)^#(\S)`).ReplaceAllString(text, "$1")
	if _, err := Read(fileWith(t, text)); err != nil {
		t.Error(err)
	}
	for _, s := range settingsOf(t, reflect.TypeFor[File](), "", false) {
		if s.inside != nil && !strings.Contains(text, "\n"+s.kind+"\n") {
			t.Errorf("%s has no example of %s", packagedFile, s.kind)
		}
	}
}
