// Package libraries finds the PKCS#11 libraries that root has installed on a node, which users can register as modules.
package libraries

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// A Library is a PKCS#11 library that root has installed or listed. Loading it runs code, so a browser can only choose one by its ID.
type Library struct {
	ID      string    `json:"id"` // its name in the configuration, or its path
	Path    string    `json:"path"`
	Problem string    `json:"problem,omitempty"` // why it cannot be used
	Asks    []Setting `json:"settings,omitempty"`

	Env      map[string]string `json:"-"`
	InitArgs string            `json:"-"`
	file     func(values map[string]string) (env, text string)
}

// A Setting is a value that users must supply for a library.
type Setting struct {
	Name     string `json:"name"`
	Label    string `json:"label"`
	Optional bool   `json:"optional,omitempty"`
	Secret   bool   `json:"secret,omitempty"`

	form *regexp.Regexp
	web  bool // it is an address
	env  bool // it goes into the environment
}

// A Listed is a library in the node's configuration.
type Listed struct {
	Name     string
	Path     string
	Env      map[string]string
	InitArgs string
	Ask      []string // environment variables that users enter in the console
}

func (l Listed) library() Library {
	lib := Library{ID: l.Name, Path: l.Path, Env: l.Env, InitArgs: l.InitArgs}
	for _, name := range l.Ask {
		lib.Asks = append(lib.Asks, Setting{Name: name, Label: name, Secret: true, env: true})
	}
	return lib
}

// knownLibraries are libraries that need more than their path, by a part of the file's name.
var knownLibraries = map[string]Library{
	"libcknfast": {Env: map[string]string{"CKNFAST_LOADSHARING": "1"}}, // or softcards are not shown
	"yubihsm_pkcs11": {
		Asks: []Setting{{Name: "url", Label: "URL of the yubihsm-connector", web: true}},
		file: func(v map[string]string) (string, string) {
			return "YUBIHSM_PKCS11_CONF", "connector = " + v["url"] + "\n"
		}},
	"nethsm_pkcs11": {
		Asks: []Setting{{Name: "url", Label: "URL of the NetHSM, with /api/v1", web: true}, {Name: "user", Label: "Name of the operator"},
			{Name: "fingerprint", Label: "SHA-256 fingerprint of its certificate", Optional: true, form: regexp.MustCompile(`^([0-9A-Fa-f]{2}:?){32}$`)}},
		file: netHSM},
}

// netHSM writes a configuration in JSON, which is YAML, too. The operator's password is the code of the token.
func netHSM(v map[string]string) (env, text string) {
	instance := map[string]any{"url": v["url"]}
	if v["fingerprint"] != "" {
		instance["sha256_fingerprints"] = []string{v["fingerprint"]}
	}
	slot := map[string]any{"label": "NetHSM", "operator": map[string]any{"username": v["user"]}, "instances": []any{instance}, "timeout_seconds": 10}
	b, _ := json.Marshal(map[string]any{"slots": []any{slot}})
	return "P11NETHSM_CONFIG_FILE", string(b)
}

// maxValue bounds the length of a setting.
const maxValue = 1000

// Check validates the values for a library's settings.
func (l Library) Check(values map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if !slices.ContainsFunc(l.Asks, func(s Setting) bool { return s.Name == name }) {
			return fmt.Errorf("%s has no setting %q", l.ID, name)
		}
	}
	for _, s := range l.Asks {
		if err := s.check(values[s.Name]); err != nil {
			return fmt.Errorf("%s: %w", s.Label, err)
		}
	}
	return nil
}

func (s Setting) check(v string) error {
	switch {
	case v == "" && s.Optional:
		return nil
	case v == "":
		return errors.New("it is missing")
	case len(v) > maxValue:
		return fmt.Errorf("it has more than %d bytes", maxValue)
	case strings.ContainsFunc(v, unicode.IsControl):
		return errors.New("it has characters that cannot be printed, or several lines")
	case s.form != nil && !s.form.MatchString(v):
		return errors.New("it does not have the right form")
	case s.web:
		u, err := url.Parse(v)
		if err != nil || (u.Scheme != "https" && u.Scheme != "http") || u.Host == "" || u.User != nil || strings.ContainsAny(v, " \"'") {
			return errors.New("enter a URL such as https://hsm.example.com")
		}
	}

	return nil
}

// Run converts settings to environment variables, which may be secret, and to files by the variable that names them.
func (l Library) Run(values map[string]string) (secrets map[string]string, files map[string][]byte) {
	secrets = map[string]string{}
	for _, s := range l.Asks {
		if s.env {
			secrets[s.Name] = values[s.Name]
		}
	}
	if l.file != nil {
		name, text := l.file(values)
		files = map[string][]byte{name: []byte(text)}
	}
	return secrets, files
}
