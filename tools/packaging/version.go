package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var moduleVersion = regexp.MustCompile(`^v(\d+\.\d+\.\d+)(?:-([0-9A-Za-z.-]+))?(\+dirty)?$`)

// debianVersion converts the version of a Go module to one that dpkg sorts in the same order. A pre-release follows a
// tilde: v1.2.1-0.20261226091011-68a46f8b1234 becomes 1.2.1~0.20261226091011.68a46f8b1234.
func debianVersion(version string) (string, error) {
	if version == "devel" {
		return "0~devel", nil // before all others
	}

	m := moduleVersion.FindStringSubmatch(version)
	if m == nil {
		return "", fmt.Errorf("the version must look like v1.2.3 or v1.2.3-rc.1, not %q", version)
	}

	number := m[1]
	pre := m[2]
	dirty := m[3]
	if pre != "" {
		number += "~" + strings.ReplaceAll(pre, "-", ".")
	}
	return number + dirty, nil
}

// maintainerForm is what Debian requires, and RPM accepts.
var maintainerForm = regexp.MustCompile(`^[^<>\pC]*[^<>\pC ] <[^<>@\s]+@[^<>@\s]+>$`)

func checkMaintainer(text string) (string, error) {
	if text = strings.TrimSpace(text); !maintainerForm.MatchString(text) {
		return "", fmt.Errorf(`the packages need a maintainer with an e-mail address, not %q: give MAINTAINER="Name <address>"`, text)
	}
	return text, nil
}

// sourceTime returns SOURCE_DATE_EPOCH, or else the time of the commit.
func sourceTime() (time.Time, error) {
	epoch := os.Getenv("SOURCE_DATE_EPOCH")
	if epoch == "" {
		out, err := exec.Command("git", "--git-dir=.git", "log", "-1", "--no-show-signature", "--format=%ct").Output()
		if err != nil {
			// "git archive" gives the time of the commit to every file.
			info, err := os.Stat("go.mod")
			if err != nil {
				return time.Time{}, err
			}
			return info.ModTime().UTC(), nil
		}
		epoch = strings.TrimSpace(string(out))
	}

	seconds, err := strconv.ParseInt(epoch, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("SOURCE_DATE_EPOCH must be a number of seconds, not %q", epoch)
	}
	return time.Unix(seconds, 0).UTC(), nil
}

// addChangelog names the source. The history is left to git, since a shallow clone must give the same package.
func (r release) addChangelog() error {
	return r.root.writeGzip(r.docs()+"/changelog.gz", fmt.Appendf(nil, `%s (%s) stable; urgency=medium

  * Keyferry %s.
  * %s

 -- %s  %s
`, r.name, r.debian, r.version, r.guide, r.maintainer, r.time.Format(time.RFC1123Z)))
}
