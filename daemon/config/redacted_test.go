package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	toml "github.com/pelletier/go-toml/v2"
)

func TestRedacted(t *testing.T) {
	c, err := readSections(t, `env = {PIN = "s3cret"}
init_args = "password=s3cret"
[[library]]
name = "cloud"
path = "/opt/cloud.so"
env = {KEY = "/s3cret"}
init_args = "https://s3cret.example.com"
[[webhook]]
name = "deployer"
url = "https://deploy.example.com?key=s3cret"
[[notify]]
name = "chat"
url = "https://hooks.example.com/s3cret"
approvals = false
[[notify]]
name = "mail"
to = ["s3cret@example.com"]
from = "s3cret@example.com"
smtp = "mail.example.com:587"
user = "s3cret"
password_file = "/etc/keyferry/mail-password"
`)
	if err != nil {
		t.Fatal(err)
	}

	c.Backups = []Backup{{Name: "nas", SFTP: "sftp://s3cret@nas.example.com/keyferry", KeyFile: "s3cret"}}
	b, err := toml.Marshal(c.Redacted())
	if err != nil || strings.Contains(string(b), "s3cret") {
		t.Errorf("%v\n%s", err, b)
	}

	for _, want := range []string{"PIN = '(hidden)'", "'https://hooks.example.com/(hidden)'", "'sftp://nas.example.com/(hidden)'", "'https://127.0.0.1:8443'",
		"/etc/keyferry/mail-password", "mail.example.com:587", "libsofthsm2.so", "approvals = false"} {
		if !strings.Contains(string(b), want) {
			t.Errorf("%s is missing in\n%s", want, b)
		}
	}

	if c.Modules[0].Env["PIN"] != "s3cret" || c.Notify[1].To[0] != "s3cret@example.com" {
		t.Error("the original has changed")
	}
}

// A setting that nobody has listed is hidden, and the lists name only settings that exist.
func TestRedactedByDefault(t *testing.T) {
	type section struct {
		Password string `toml:"password"`
		Key      []byte `toml:"key"`
		Other    any    `toml:"other"`
	}
	got := redacted("new", reflect.ValueOf(section{"s3cret", []byte{7}, "s3cret"})).Interface()
	if !reflect.DeepEqual(got, section{Hidden, []byte{0}, nil}) {
		t.Errorf("%+v", got)
	}

	for _, setting := range slices.Concat(public, paths, servers) {
		in := reflect.TypeFor[File]()
		for name := range strings.SplitSeq(setting, ".") {
			for in.Kind() != reflect.Struct {
				in = in.Elem()
			}
			fields := reflect.VisibleFields(in)
			i := slices.IndexFunc(fields, func(f reflect.StructField) bool { return strings.HasPrefix(f.Tag.Get("toml")+",", name+",") })
			if i < 0 {
				t.Fatalf("there is no setting %s", setting)
			}
			in = fields[i].Type
		}
	}
}
