package support

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/daemon/config"
)

const hidden = config.Hidden

// A Filter removes secrets from text. The daemon logs none itself, but an error can quote the configuration file, and modules can
// print anything.
type Filter struct {
	ModuleOutput bool // keep what modules have printed

	secrets []string // the longest first, since one can contain another
}

var (
	quoted     = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"`)
	value      = regexp.MustCompile(quoted.String() + `|'[^'\n]*'|=[ \t]*[^\s"'{\[,}\]]+|["'].*`) // the last is a string that is not closed
	comment    = regexp.MustCompile(`(?m)^[ \t]*#.*`)
	excerpt    = regexp.MustCompile(`((?:^|\s|\\n)\d+\|).*`) // a numbered line of the configuration file, as older versions log it
	address    = regexp.MustCompile(`(?i)\b([a-z][a-z0-9+]*://)(?:[^\s"/]*@)?((?:\[[0-9a-f:.]+\]|[\w.-]*)(?::\d+)?)([^\s"]*)`)
	moduleLine = regexp.MustCompile(`(HSM module says\b).*`)
)

// minSecret is the length of the shortest PIN. Replacing shorter values would destroy the text.
const minSecret = 4

// HideValues makes f remove the values in settings, the text of a configuration file, which need not be well-formed. Paths are exempt,
// and so are values that occur in the text public.
func (f *Filter) HideValues(settings, public string) {
	for _, v := range value.FindAllString(comment.ReplaceAllString(settings, ""), -1) {
		if s, err := strconv.Unquote(v); err == nil && v[0] == '"' {
			v = s
		} else {
			v = strings.Trim(strings.TrimSpace(strings.TrimPrefix(v, "=")), `"'`)
		}
		f.hide(v, public)
	}
}

// hide makes f remove a secret, both as it is and as a log would escape it. It ignores a value that is very short, is a path, or occurs
// in the text public.
func (f *Filter) hide(secret, public string) {
	if len(secret) < minSecret || strings.Contains(public, secret) || isPath(secret) {
		return
	}
	logged := strconv.Quote(secret)
	f.secrets = append(f.secrets, secret, logged[1:len(logged)-1])
	slices.SortFunc(f.secrets, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	f.secrets = slices.Compact(f.secrets)
}

// isPath reports whether s names something in an existing directory. A secret in base64 can begin with a slash, too.
func isPath(s string) bool {
	dir := filepath.Dir(s)
	_, err := os.Stat(dir)
	return filepath.IsAbs(s) && dir != "/" && err == nil
}

// Text filters logs and messages.
func (f *Filter) Text(s string) string {
	for _, secret := range f.secrets {
		s = strings.ReplaceAll(s, secret, hidden)
	}

	if !f.ModuleOutput {
		s = moduleLine.ReplaceAllString(s, `$1" `+hidden)
	}

	s = excerpt.ReplaceAllString(s, "$1 "+hidden)
	// Of a URL, only the scheme (m[1]) and the host (m[2]) stay. Its user and password are dropped, and the rest (m[3]) is hidden,
	// unless it is only punctuation or is hidden already.
	return address.ReplaceAllStringFunc(s, func(url string) string {
		m := address.FindStringSubmatch(url)
		path := strings.TrimRight(m[3], `/.,:;)'\`)
		if path == "" || (strings.HasPrefix(m[3], "/"+hidden) && strings.TrimRight(m[3][1+len(hidden):], `.,:;)'\`) == "") {
			return m[1] + m[2] + m[3]
		}
		return m[1] + m[2] + "/" + hidden + m[3][len(path):]
	})
}

// JSON filters each string of a JSON text, which stays valid.
func (f *Filter) JSON(s string) string {
	return quoted.ReplaceAllStringFunc(s, func(literal string) string {
		var text string
		if json.Unmarshal([]byte(literal), &text) != nil {
			text = hidden
		}
		b, _ := json.Marshal(f.Text(text)) // a string always encodes
		return string(b)
	})
}
