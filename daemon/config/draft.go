package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/pelletier/go-toml/v2/unstable"
)

// A Draft is a configuration file that is being changed. It edits the text, so comments and layout stay as they are.
type Draft struct {
	File File // the decoded text, without defaults

	path           string
	original, text string
	machine        machine
}

// NewDraft starts editing the file at path, which may be missing or incomplete.
func NewDraft(path string) (*Draft, error) {
	text, err := readText(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	d := &Draft{path: path, original: string(text), text: string(text), machine: thisMachine()}
	d.File, err = decode(path, text)
	return d, err
}

// DataDir returns the configured or default data directory.
func (d *Draft) DataDir() string { return cmp.Or(d.File.DataDir, DefaultDataDir) }

// SetName sets the name of the node.
func (d *Draft) SetName(name string) error {
	if err := model.CheckNodeName(name); err != nil {
		return err
	}
	d.set("", "name", &d.File.Name, name)
	return nil
}

// SetHost sets the host in the addresses for other nodes and for browsers, and keeps their ports.
func (d *Draft) SetHost(host string) error {
	host = strings.TrimSuffix(strings.ToLower(strings.Trim(host, "[]")), ".")
	if !identity.IsHost(host) || net.ParseIP(host).IsUnspecified() {
		return fmt.Errorf("%q is not a DNS name or IP address: give one such as node1.pki.example, without https:// or a port", host)
	}
	_, peerPort := splitAddress(cmp.Or(d.File.Peer.Address, d.File.Peer.Listen))
	_, webPort := splitURL(d.File.WebConf.URL)
	if d.File.WebConf.URL == "" {
		_, webPort = splitAddress(d.File.WebConf.Listen)
	}
	d.set("peer", "address", &d.File.Peer.Address, net.JoinHostPort(host, cmp.Or(peerPort, defaultPeerPort)))
	d.set("webconf", "url", &d.File.WebConf.URL, joinURL(host, webPort))
	return nil
}

// SetPasskeyDomain sets the domain for passkeys.
func (d *Draft) SetPasskeyDomain(domain string) {
	d.set("webconf", "passkey_domain", &d.File.WebConf.PasskeyDomain, strings.ToLower(domain))
}

// SetRefuseForwarded sets whether the node refuses requests through other nodes.
func (d *Draft) SetRefuseForwarded(refuse bool) {
	if d.File.WebConf.RefuseForwarded != refuse {
		d.File.WebConf.RefuseForwarded = refuse
		d.write("webconf", "refuse_forwarded", strconv.FormatBool(refuse))
	}
}

// Allow adds an address to allowed_addresses. It comes first, so that the rest of the list keeps its lines and comments.
func (d *Draft) Allow(address string) {
	const key = "allowed_addresses"
	if slices.Contains(d.File.Allowed, address) {
		return
	}

	entries := d.entries()
	if i := slices.IndexFunc(entries, func(e entry) bool { return e.key == key }); i >= 0 && len(d.File.Allowed) > 0 {
		first := entries[i].value + len("[")
		d.splice(first, first, quote(address)+", ")
	} else {
		d.write("", key, "["+quote(address)+"]")
	}
	d.File.Allowed = slices.Insert(d.File.Allowed, 0, address)
}

// AddModule appends a module.
func (d *Draft) AddModule(m Module) {
	section := fmt.Sprintf("[[module]]\nname = %s\npath = %s\n", quote(m.Name), quote(m.Path))
	if m.InitArgs != "" {
		section += "init_args = " + quote(m.InitArgs) + "\n"
	}
	if m.CallBudget != 0 {
		section += fmt.Sprintf("call_budget = %d\n", m.CallBudget)
	}

	var env []string
	for _, name := range slices.Sorted(maps.Keys(m.Env)) {
		env = append(env, name+" = "+quote(m.Env[name]))
	}

	if env == nil {
		m.Env = nil
	} else {
		section += "env = { " + strings.Join(env, ", ") + " }\n"
	}
	d.appendSection(section)
	d.File.Modules = append(d.File.Modules, m)
}

// RemoveModules turns the modules into comments, so that their settings are not lost.
func (d *Draft) RemoveModules() {
	for _, e := range slices.Backward(d.entries()) {
		if e.key == "module" || strings.HasPrefix(e.key, "module.") || e.key == "admin_module" {
			d.splice(e.start, e.end, "#"+strings.ReplaceAll(d.text[e.start:e.end], "\n", "\n#"))
		}
	}
	d.File.Modules = nil
	d.File.AdminModule = ""
}

// Finish adds the defaults that come from the host name to the text, and returns the configuration as the daemon will read it.
func (d *Draft) Finish() (File, error) {
	c, err := d.verify()
	if err != nil {
		return c, err
	}
	if err := c.complete(d.machine); err != nil {
		return c, fmt.Errorf("configuration %s: %w", d.path, err)
	}
	d.set("", "name", &d.File.Name, c.Name)
	d.set("peer", "address", &d.File.Peer.Address, c.Peer.Address)
	d.set("webconf", "url", &d.File.WebConf.URL, c.WebConf.URL)
	_, err = d.verify()
	return c, err
}

// verify decodes the text, and checks that the edits changed the intended settings and nothing else.
func (d *Draft) verify() (File, error) {
	c, err := decode(d.path, []byte(d.text))
	if err != nil || !reflect.DeepEqual(c, d.File) {
		return c, fmt.Errorf("%s cannot be changed automatically, perhaps because it has sections in braces: "+
			"write them as [peer], [webconf] and [[module]], or edit the file yourself", d.path)
	}
	return c, nil
}

// Changed reports whether the text differs from the file.
func (d *Draft) Changed() bool { return d.text != d.original }

// Text returns the new content of the file.
func (d *Draft) Text() []byte { return []byte(d.text) }

// set gives a key a value, in the text and in field.
func (d *Draft) set(table, key string, field *string, value string) {
	if *field == value {
		return
	}

	*field = value
	d.write(table, key, quote(value))
}

// write gives a key a value in TOML. A new key goes below its commented example, if there is one.
func (d *Draft) write(table, key, value string) {
	line := key + " = " + value
	full := strings.TrimPrefix(table+"."+key, ".")
	entries := d.entries()
	if i := slices.IndexFunc(entries, func(e entry) bool { return e.key == full && !e.header }); i >= 0 {
		d.splice(entries[i].value, entries[i].end, value)
		return
	}
	if table == "" {
		d.insert(0, key, line)
		return
	}

	switch i := slices.IndexFunc(entries, func(e entry) bool { return e.key == table || strings.HasPrefix(e.key, table+".") }); {
	case i >= 0 && entries[i].header:
		d.insert(d.lineEnd(entries[i].end), key, line)
	case i >= 0: // the table is written with dotted keys
		d.splice(entries[i].start, entries[i].start, table+"."+line+"\n")
	default:
		d.insert(d.openTable(table, entries), key, line)
	}
}

// openTable adds the header of a table, and returns where its keys begin. It uses a commented header unless that would take keys
// from the table before it.
func (d *Draft) openTable(table string, entries []entry) int {
	header := "[" + table + "]\n"
	if at := strings.Index("\n"+d.text, "\n#"+header); at >= 0 {
		if next := slices.IndexFunc(entries, func(e entry) bool { return e.end > at }); next < 0 || entries[next].header {
			d.splice(at, at+1, "")
			return at + len(header)
		}
	}
	d.appendSection(header)
	return len(d.text)
}

// insert adds a line to the table whose keys begin at start: below the commented example of its key, or else first.
func (d *Draft) insert(start int, key, line string) {
	at := start
	next := start
	for l := range strings.Lines(d.text[start:]) {
		next += len(l)
		if strings.HasPrefix(strings.TrimLeft(l, "# \t"), "[") {
			break
		}
		if strings.HasPrefix(l, "#"+key+" = ") {
			at = next
			break
		}
	}

	if at > 0 && d.text[at-1] != '\n' {
		line = "\n" + line
	}
	d.splice(at, at, line+"\n")
}

func (d *Draft) appendSection(section string) {
	if d.text = strings.TrimRight(d.text, "\n"); d.text != "" {
		d.text += "\n\n"
	}
	d.text += section
}

func (d *Draft) splice(from, to int, text string) { d.text = d.text[:from] + text + d.text[to:] }

// lineEnd returns the start of the line after offset.
func (d *Draft) lineEnd(offset int) int {
	if i := strings.IndexByte(d.text[offset:], '\n'); i >= 0 {
		return offset + i + 1
	}
	return len(d.text)
}

// An entry is a table's header, or a key with its value. Its numbers are offsets in the text.
type entry struct {
	key               string // with its table: peer.address
	header            bool
	start, value, end int
}

// entries lists the text's entries up to the first syntax error, which verify reports.
func (d *Draft) entries() (list []entry) {
	var p unstable.Parser
	p.Reset([]byte(d.text))
	for table := ""; p.NextExpression(); {
		n := p.Expression()
		var parts []string
		var last unstable.Range
		for keys := n.Key(); keys.Next(); {
			parts = append(parts, string(keys.Node().Data))
			last = keys.Node().Raw
		}

		e := entry{key: strings.Join(parts, "."), header: n.Kind != unstable.KeyValue}
		e.start = strings.LastIndexByte(d.text[:last.Offset], '\n') + 1
		if e.header {
			table = e.key + "."
			e.end = int(last.Offset + last.Length)
		} else {
			e.key = table + e.key
			e.value = len(d.text) - len(strings.TrimLeft(d.text[last.Offset+last.Length:], " \t=")) // the parser locates no array
			e.end = int(n.Raw.Offset + n.Raw.Length)
		}

		list = append(list, e)
	}

	return list
}

// quote writes a TOML string. Go's escapes differ only for control characters and invalid UTF-8, which verify then refuses.
func quote(s string) string { return strconv.Quote(s) }
