package hsm

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// minimum has the oldest versions with which keys can be copied. They are in Yubico's format, in which 2.72 means 2.7.2.
type minimum struct {
	description      string // of the module that gives versions in this format
	module, firmware string
}

// outdated says why no keys can be copied with a module and the firmware of any of its tokens, or returns "".
func (m minimum) outdated(description, module string, firmware ...string) string {
	if m.description == "" || description != m.description {
		return ""
	}
	var causes []string
	if len(firmware) > 0 && !slices.ContainsFunc(firmware, func(v string) bool { return !olderThan(v, m.firmware) }) {
		causes = append(causes, fmt.Sprintf("the device has firmware %s, and copies and backups need a device with %s or later",
			withPatch(firmware[0]), withPatch(m.firmware)))
	}
	if olderThan(module, m.module) {
		causes = append(causes, fmt.Sprintf("the PKCS#11 module has version %s, and copies, backups and new RSA keys need %s or later: "+
			"install the maker's current module", withPatch(module), withPatch(m.module)))
	}
	return strings.Join(causes, "; ")
}

func withPatch(version string) string {
	var major, rest int
	fmt.Sscanf(version, "%d.%d", &major, &rest)
	return fmt.Sprintf("%d.%d.%d", major, rest/10, rest%10)
}

// outdated says why the token or its module is too old to copy keys, or returns "".
func (t *Token) outdated(ctx context.Context) (string, error) {
	least := t.Profile().least
	if least.description == "" {
		return "", nil
	}
	info, err := t.module.Info(ctx)
	if err != nil {
		return "", err
	}
	token, err := info.Find(t.Serial, t.module.label(t.Serial))
	return least.outdated(info.Description, info.Version, token.Firmware), err
}

// outdated says why the module, or each of its tokens, is too old to copy keys, or returns "".
func (p *Probe) outdated() string {
	var firmware []string
	for _, t := range p.Tokens {
		firmware = append(firmware, t.Firmware)
	}
	return p.profile.least.outdated(p.Description, p.Version, firmware...)
}
