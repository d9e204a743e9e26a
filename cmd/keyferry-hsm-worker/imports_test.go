package main

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// allowed are the foreign modules and our own packages in the process that holds codes and keys. An auditor has to read each.
var allowed = []string{
	"github.com/miekg/pkcs11",
	"github.com/fxamacker/cbor/v2", "github.com/x448/float16", // frames on the pipe
	"github.com/ProtonMail/go-crypto", "github.com/cloudflare/circl", // Brainpool curves and ML-DSA
	"github.com/fsnotify/fsnotify", // for the daemon's side of package hsm
	"golang.org/x/crypto", "golang.org/x/sys", "golang.org/x/text",

	"cmd/keyferry-hsm-worker", "hsm", "hsm/internal/poll", "pki/pubkey", "hsm/issuers",
	"hsm/worker", "hsm/worker/keymgmt", "hsm/worker/keyuse", "hsm/worker/p11", "hsm/worker/selftest", "hsm/worker/tokens", "hsm/worker/transfer",
	"internal/files", "internal/proc", "internal/rawsock", "internal/retry", "internal/schsm", "internal/softhsm",
	"internal/ckr", "internal/progress", "internal/tlv",
}

func TestImports(t *testing.T) {
	const format = `{{if .Standard}}std/{{.ImportPath}}{{else if .Module.Main}}{{.ImportPath}}{{else}}{{.Module.Path}}{{end}}`
	out, err := exec.CommandContext(t.Context(), "go", "list", "-buildvcs=false", "-deps", "-f", format).Output()
	if err != nil {
		t.Fatal(err)
	}

	found := slices.Compact(slices.Sorted(strings.FieldsSeq(strings.ReplaceAll(string(out), "github.com/keyferry/keyferry/", ""))))
	for _, name := range found {
		if name == "std/net/http" || name == "std/crypto/tls" || (!strings.HasPrefix(name, "std/") && !slices.Contains(allowed, name)) {
			t.Errorf("the worker contains %s: use that only in the daemon", name)
		}
	}

	for _, name := range allowed {
		if !slices.Contains(found, name) {
			t.Errorf("the worker no longer contains %s: remove it from the list", name)
		}
	}
}
