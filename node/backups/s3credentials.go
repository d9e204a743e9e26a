// This file reads the access key of an S3 store from a credentials file in the format of the AWS tools.

package backups

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A profile is one section of a credentials file in the format of the AWS tools.
type profile struct {
	name              string
	id, secret, token string
	indirect          string // a setting that would fetch credentials from elsewhere
}

const defaultProfile = "default"

// readProfile reads the credentials for a store. They come from this file alone, never from the environment, another program or
// a metadata service. Without a name it takes the default profile, or the only one.
func readProfile(file, name string) (profile, error) {
	content, err := secretFile("credentials_file", file)
	if err != nil {
		return profile{}, err
	}
	defer clear(content)

	text, err := files.Text(content)
	if err != nil {
		return profile{}, fmt.Errorf("%s: %w", file, err)
	}
	defer clear(text)

	all := parseProfiles(string(text))
	i := slices.IndexFunc(all, func(p profile) bool { return p.name == cmp.Or(name, defaultProfile) })
	if name == "" && len(all) == 1 {
		i = 0
	}

	const lines = `the lines "aws_access_key_id = …" and "aws_secret_access_key = …"`
	switch {
	case len(all) == 0:
		return profile{}, fmt.Errorf("%s must have %s", file, lines)
	case i < 0:
		var names []string
		for _, p := range all {
			names = append(names, p.name)
		}
		return profile{}, fmt.Errorf("%s has no profile %q: set profile in the [[backup]] section to one of %s",
			file, cmp.Or(name, defaultProfile), acts.Clip(strings.Join(names, ", "), 200))
	}

	p := all[i]
	switch {
	case p.id != "" && p.secret != "":
		return p, nil
	case p.indirect != "":
		return profile{}, fmt.Errorf("the profile %q in %s uses %s, which Keyferry does not follow: give it %s", p.name, file, p.indirect, lines)
	}
	return profile{}, fmt.Errorf("the profile %q in %s must have %s", p.name, file, lines)
}

// parseProfiles returns the profiles that have credential settings. Lines before the first heading belong to the default one.
func parseProfiles(text string) []profile {
	all := []profile{{name: defaultProfile}}
	current := 0
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if heading, ok := strings.CutPrefix(line, "["); ok {
			heading, _, _ = strings.Cut(heading, "]")
			name := settingValue(strings.TrimPrefix(strings.TrimSpace(heading), "profile "))
			if current = slices.IndexFunc(all, func(p profile) bool { return p.name == name }); current < 0 {
				all, current = append(all, profile{name: name}), len(all)
			}
			continue
		}

		key, value, _ := strings.Cut(strings.TrimPrefix(line, "export "), "=")
		switch p, key := &all[current], strings.ToLower(strings.TrimSpace(key)); key {
		case "aws_access_key_id":
			p.id = settingValue(value)
		case "aws_secret_access_key":
			p.secret = settingValue(value)
		case "aws_session_token", "aws_security_token":
			p.token = settingValue(value)
		case "credential_process", "credential_source", "role_arn", "sso_session", "sso_start_url", "web_identity_token_file":
			p.indirect = key
		}
	}

	return slices.DeleteFunc(all, func(p profile) bool { return p == profile{name: p.name} })
}

// settingValue removes spaces, the quotes around a value, and a comment after it.
func settingValue(s string) string {
	s = strings.TrimSpace(s)
	for _, quote := range []string{`"`, `'`} {
		if rest, ok := strings.CutPrefix(s, quote); ok {
			if quoted, _, closed := strings.Cut(rest, quote); closed {
				return quoted
			}
		}
	}
	for _, comment := range []string{" #", " ;", "\t#", "\t;"} {
		s, _, _ = strings.Cut(s, comment)
	}
	return strings.TrimSpace(s)
}
