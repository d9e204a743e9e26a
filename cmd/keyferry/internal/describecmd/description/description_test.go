package description

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/keyferry/keyferry/node/members/settings"
)

const example = `# Zürich
[settings]
session_idle = 20
offline = false

[slots.payments]
for = "servers"
keys."release 2.4" = { type = "ec-p256" }

[people]

[destinations.s3]
address = "https://s3.example.com/bucket"
issuers = """
first
second
"""

[policies."key.destroy"]
needs = 2

[end] # of the file
`

func mustParse(t *testing.T, file string) Description {
	t.Helper()
	d, err := Parse([]byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestFilesOfOtherSystems(t *testing.T) {
	want := mustParse(t, example)
	if *want.Settings.SessionIdle != "20" || *want.Settings.Offline != "false" || want.People == nil || want.Clients != nil || want.End == nil {
		t.Fatalf("%+v", want)
	}

	windows := strings.ReplaceAll(example, "\n", "\r\n")
	powerShell := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(windows)) {
		powerShell = append(powerShell, byte(unit), byte(unit>>8))
	}

	written, err := want.Marshal()
	if err != nil {
		t.Fatal(err)
	}

	for name, file := range map[string]string{
		"Windows": windows, "Notepad": "\ufeff" + windows, "PowerShell": string(powerShell), "no last line end": strings.TrimSpace(example),
		"written again": string(written),
	} {
		if got := mustParse(t, file); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v\n%s", name, got, file)
		}
	}
}

func TestNoPartOfAFileHasAnEnd(t *testing.T) {
	for size := range strings.Index(example, "[end]") + len("[end") {
		if d, err := Parse([]byte(example[:size+1])); err == nil && d.End != nil {
			t.Errorf("the first %d bytes count as whole", size+1)
		}
	}
}

func TestTablesAfterTheEnd(t *testing.T) {
	if d := mustParse(t, "[end]\n[people.anna]\n"); d.End != nil || len(d.People) != 1 {
		t.Errorf("%+v", d)
	}
}

func TestWrongFiles(t *testing.T) {
	for file, want := range map[string]string{
		"":                   "describes nothing",
		"# nothing\n[end]\n": "describes nothing",
		"[people.anna]\n\npassword = 'hunter2'\n":                 "line 3: there is no setting people.anna.password",
		"[settings]\ncolour = 'red'\n":                            "line 2: there is no setting settings.colour",
		"[slots.a]\nkeys.b = { size = 2048 }\n":                   "line 2: there is no setting",
		"[slot.a]\n":                                              "line 1: there is no setting slot.a",
		"[people.anna]\nroles = 'hunter2'\n":                      "line 2: people.anna.roles must be a list of texts",
		"[slots.a]\nrotate_days = '90'\n":                         "line 2: slots.a.rotate_days must be a whole number",
		"[slots.a]\nkeys.b = { decrypt = 'yes' }\n":               "decrypt is true or false",
		"[slots.a]\nkeys.release-2.4 = {}\n":                      `if "release-2.4" is one name, it needs these quotes`,
		"[slots.a]\nfor = “servers”\n":                            "need straight quotes",
		"[[people]]\nname = 'anna'\n":                             "line 1: people must be a table for each name, such as [people.NAME]",
		"[settings]\nsession_idle = '20 minutes'\n":               "line 2: settings.session_idle: ",
		"[settings]\nsession_idle = 'an hour'\n":                  "such as 20 or 20m",
		"[slots]\n\n'a.b' = { mode = 'manaul' }\n":                `line 3: slots."a.b".mode: `,
		"[people.anna]\nfull_name = hunter2\n":                    "line 2, column 13: ",
		"[people.anna]\n[people.bert]\n[people.anna]\n":           "line 3: ",
		"[people.anna]\n<<<<<<< HEAD\n":                           "line 2, column 1: ",
		"[people.anna]\nfull_name = 'M\xfcller'\n":                "line 2: ",
		"[slots.a]\nmode = 'sometimes'\n":                         "line 2: slots.a.mode: it must be one of",
		"[policies.two-person]\nneeds = 2\n":                      "a set has only",
		"[policies.'key.eat']\nneeds = 2\n":                       `line 1: policies."key.eat": no policy can be about`,
		"[policies.key.destroy]\nneeds = 2\n":                     `line 1: there is no setting policies.key.destroy (if "key.destroy" is one name`,
		"[destinations.a]\naddress = 'sftp://me:hunter2@host/'\n": "must not contain a password",
	} {
		_, err := Parse([]byte(file))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v, want %q", file, err, want)
		}
	}
}

func TestEachSettingOfTheClusterIsDescribed(t *testing.T) {
	got := slices.Sorted(maps.Keys(new(Settings).ByKey()))
	if want := slices.Sorted(slices.Values(settings.Keys())); !slices.Equal(got, want) {
		t.Errorf("the file has %q, and the node %q", got, want)
	}
}

func TestCompare(t *testing.T) {
	have := Client{Slot: new("a"), Rights: &[]string{"sign", "decrypt"}, PerMinute: new(600), Record: new(true)}
	want := Client{Rights: &[]string{"decrypt", "sign", "sign"}, AllKeys: new(false), Record: new(false), Closed: new(true)}
	if got := Compare(have, want); !slices.Equal(got, []Difference{{Setting: "record", From: "true", To: "false"}}) {
		t.Errorf("%+v", got)
	}
}
