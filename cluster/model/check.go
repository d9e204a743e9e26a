package model

import (
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Checks of the shape of a command, made before it is proposed. Apply does not repeat them: a replica
// must not come to another result because its version checks more.

var (
	namePattern     = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)
	accountPattern  = regexp.MustCompile(`^[a-z0-9]([a-z0-9._@-]{0,61}[a-z0-9])?$`)
	tokenPattern    = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9:+/=._-]{0,127}$`)
	apiTokenPattern = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.[a-z0-9]{8}$`)
	HashPattern     = regexp.MustCompile(`^[0-9a-f]{64}$`)
	HexPattern      = regexp.MustCompile(`^([0-9a-f]{2})*$`)
	Argon2Pattern   = regexp.MustCompile(`^\$argon2id\$v=19\$m=[0-9]+,t=[0-9]+,p=[0-9]+\$[A-Za-z0-9+/]+\$[A-Za-z0-9+/]+$`)
)

// Check runs its arguments in order and returns the first error.
func Check(checks ...error) error {
	for _, err := range checks {
		if err != nil {
			return err
		}
	}
	return nil
}

// CheckEach returns the first error for an item.
func CheckEach[T any](items []T, check func(T) error) error {
	for _, item := range items {
		if err := check(item); err != nil {
			return err
		}
	}
	return nil
}

// Optional returns the result of a check, unless the value that it is about is empty.
func Optional(value string, err error) error {
	if value == "" {
		return nil
	}
	return err
}

// CheckMatch wants s to match pattern; rule says in words what that means.
func CheckMatch(what, s string, pattern *regexp.Regexp, rule string) error {
	if !pattern.MatchString(s) {
		return Errorf(Invalid, "%s %q is not valid: %s", what, Clip(s), rule)
	}
	return nil
}

// CheckName wants the name of a node or an application: it is also a DNS label and a path segment.
func CheckName(what, s string) error {
	return CheckMatch(what, s, namePattern, "use 1 to 63 letters a-z, digits and hyphens, with no hyphen at either end")
}

// CheckClusterName tells whether a cluster can have this name, which is for people.
func CheckClusterName(name string) error { return CheckLine("cluster name", name, 64) }

// CheckClusterID tells whether a cluster can have this ID.
func CheckClusterID(id string) error { return CheckName("cluster id", id) }

// CheckNodeName tells whether a node can have this name.
func CheckNodeName(name string) error { return CheckName("node name", name) }

// CheckFactorName tells whether a passkey or a certificate can have this name.
func CheckFactorName(name string) error { return CheckLine("the name", name, MaxFactorName) }

func CheckAccountName(s string) error {
	return CheckMatch("account name", s, accountPattern,
		"use 1 to 63 letters a-z, digits, hyphens, dots, underscores and @, with a letter or digit at either end")
}

// CheckToken wants an identifier that some other part made: a package id, a key fingerprint.
func CheckToken(what, s string) error {
	return CheckMatch(what, s, tokenPattern, "use 1 to 128 letters, digits and :+/=._-, starting with a letter or digit")
}

func CheckFingerprint(s string) error { return CheckToken("key fingerprint", s) }

func CheckHash(what, s string) error {
	return CheckMatch(what, s, HashPattern, "a SHA-256 hash as 64 hexadecimal digits in lower case is needed")
}

// CheckText wants one line of printable text of at most limit bytes. It may be empty.
func CheckText(what, s string, limit int) error {
	if len(s) > limit {
		return Errorf(Invalid, "%s is too long: %d bytes, at most %d are allowed", what, len(s), limit)
	}
	if !utf8.ValidString(s) {
		return Errorf(Invalid, "%s is not valid UTF-8", what)
	}
	if i := strings.IndexFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }); i >= 0 {
		return Errorf(Invalid, "%s contains a character that cannot be printed, at byte %d", what, i)
	}
	return nil
}

// CheckLine wants text that is not empty and has no space at its ends.
func CheckLine(what, s string, limit int) error {
	if s == "" {
		return Errorf(Invalid, "%s is missing", what)
	}
	if strings.TrimSpace(s) != s {
		return Errorf(Invalid, "%s %q begins or ends with a space", what, Clip(s))
	}
	return CheckText(what, s, limit)
}

// CheckLabel wants a slot's label, which is the label of a token in every HSM that has a seat in it.
func CheckLabel(s string) error { return CheckLine("slot label", s, MaxLabel) }

// CheckBlob wants bytes of another party that are carried unread. They may be empty.
func CheckBlob(what, s string, limit int) error {
	if len(s) > limit {
		return Errorf(Invalid, "%s is too long: %d bytes, at most %d are allowed", what, len(s), limit)
	}
	if !utf8.ValidString(s) {
		return Errorf(Invalid, "%s is not valid UTF-8", what)
	}
	return nil
}

func CheckOneOf(what, s string, allowed ...string) error {
	if !slices.Contains(allowed, s) {
		return Errorf(Invalid, "%s %q is not known: it must be one of %s", what, Clip(s), strings.Join(allowed, ", "))
	}
	return nil
}

func CheckRange(what string, n, low, high int) error {
	if n < low || n > high {
		return Errorf(Invalid, "%s is %d; it must be between %d and %d", what, n, low, high)
	}
	return nil
}

// CheckTime wants an instant that JSON can carry and that is not a clock at its zero.
func CheckTime(what string, t time.Time) error {
	if t.Year() < 2000 || t.Year() > 2200 {
		return Errorf(Invalid, "%s is in the year %d: check the clock", what, t.Year())
	}
	return nil
}

// CheckInstant is CheckTime for an instant that may not have been.
func CheckInstant(what string, t time.Time) error {
	if t.IsZero() {
		return nil
	}
	return CheckTime(what, t)
}

// CheckAddress wants "host:port" as other nodes are to dial it.
func CheckAddress(what, s string) error {
	host, port, err := net.SplitHostPort(s)
	n, perr := strconv.Atoi(port)
	if err != nil || perr != nil || host == "" || n < 1 || n > 65535 || len(s) > maxURL {
		return Errorf(Invalid, "%s %q is not of the form host:port", what, Clip(s))
	}
	return CheckText(what, s, maxURL)
}

// checkWebURL wants an https URL, or nothing.
func checkWebURL(s string) error {
	if s == "" {
		return nil
	}
	u, err := url.Parse(s)
	if err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil || len(s) > maxURL {
		return Errorf(Invalid, "the address of WebConf, %q, is not an https URL", Clip(s))
	}
	return CheckText("the address of WebConf", s, maxURL)
}

// CheckNames wants a list of node names without repetition.
func CheckNames(what string, names []string, limit int) error {
	if len(names) > limit {
		return Errorf(Invalid, "%s names %d nodes; at most %d are allowed", what, len(names), limit)
	}
	for i, name := range names {
		if err := CheckName("node name", name); err != nil {
			return err
		}
		if slices.Contains(names[:i], name) {
			return Errorf(Invalid, "%s names node %q twice", what, name)
		}
	}
	return nil
}
