package main

import (
	"bytes"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func TestGuesses(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"cert list": "certificates list", "cert show": "certificates list", "cert show www": "certificates show", "csr create web tls": "keys request",
		"crl list": "keys crl list", "logs": "audit list", "health": "status", "config show": "cluster settings", "sync status": "keys list",
		"sync status ca.keyferry": "sync show", "token list": "api-tokens list", "hsm tokens list": "hsm show", "health --check": "status",

		"partitions": "slots list", "partition new ca": "slots create", "members ls": "nodes list", "cluster members": "nodes list",
		"list users": "people list", "list-keys": "keys list", "generate key ca root": "keys create", "key gen ca root": "keys create",
		"show logs": "audit list", "audit log": "audit list", "show slots": "slots list", "slot status -o json": "slots list", "info": "status",
		"add backup destination nas sftp://nas/b": "backup destinations create", "destinations": "backup destinations list", "crls": "keys crl list",
		"crl generate ca root": "keys crl sign", "crl export ca root --file f": "keys crl show", "sign csr ca root www.csr": "keys sign-request",
		"user del anna": "people remove", "user lock anna": "people disable", "client disable ci": "clients close", "slot unlock ca": "slots activate",
		"slot change-pin ca": "slots change-code", "key recover ca root": "keys restore", "whoami": "api-tokens show", "drivers": "hsm modules list",
		"config set notice hello": "cluster settings", "--socket s events tail": "audit list", "backup run": "backup create",
		"show version": "version", "get status": "status", "status slots": "slots list", "cluster settings show": "cluster settings",
		"key search root": "keys list", "cluster status": "status", "notifications ls": "notifications",
	} {
		if c, _, err := parse(strings.Fields(line)...); err != nil || c.CommandPath() != "keyferry "+want {
			t.Errorf("%s: %s, %v", line, c.CommandPath(), err)
		}
	}
}

func TestUnclearGuessesRunNothing(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"key delete ca root", "delete key ca root", "object rm ca root", "key purge ca root", "cert delete www", "crl delete ca root", "cluster add",
		"config get notice hello", "config show --offline", "disable anna", "user logout anna", "user login anna", "backup slot delete ca",
		"key move ca root other", "backup check", "revoke ci", "restore", "hsm token delete ci", "show weather",
	} {
		if c, _, err := parse(strings.Fields(line)...); base.ExitStatus(err) != base.ExitUsage {
			t.Errorf("%s: %s, %v", line, c.CommandPath(), err)
		}
	}
}

func TestApproveNamesWebConf(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"approve 1", "approvals approve 1"} {
		if _, _, err := parse(strings.Fields(line)...); base.ExitStatus(err) != base.ExitUsage || !strings.Contains(err.Error(), "in WebConf") {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestGuessesAreExplained(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"partition ls": `Running "keyferry slots list".`, "crl export ca root": `Running "keyferry keys crl show".`, "token list": "tokens of HSMs",
		"logs": "journalctl", "sync status": "sync waiting",
		"tokens remove ci": "", "api-tokens list": "", "slots ls": "", "get nodes": "", "create slot ca": "", "sync list": "",
	} {
		var notes bytes.Buffer
		a := newApp(nil, io.Discard, &notes)
		err := a.choose(a.root(), strings.Fields(line))
		if err != nil || !strings.Contains(notes.String(), want) || (want == "") != (notes.Len() == 0) {
			t.Errorf("%s: %q, %v", line, &notes, err)
		}
	}
}

// TestGuessesDoNoMoreThanWasMeant tries each noun with each verb, in both orders.
func TestGuessesDoNoMoreThanWasMeant(t *testing.T) {
	t.Parallel()
	root := newApp(nil, nil, nil).root()
	words := slices.Collect(maps.Keys(nouns))
	for _, others := range nouns {
		words = append(words, strings.Fields(others)...)
	}
	for _, c := range root.Commands() {
		if c.HasSubCommands() {
			words = append(words, c.Name())
		}
	}

	reading := "list show status settings certificate alerts readiness"
	for _, noun := range slices.Compact(slices.Sorted(slices.Values(words))) {
		for _, kind := range verbs {
			for verb := range strings.FieldsSeq(kind.ours + " " + kind.others) {
				for _, line := range []string{noun + " " + verb, verb + " " + noun} {
					c := guessedCommand(root, line)
					switch {
					case c == nil || c.HasSubCommands():
					case hasWord("list show", kind.ours) && !hasWord(reading, c.Name()):
						t.Errorf("%q asks to see something, and runs %q", line, c.CommandPath())
					case c.Name() == "destroy", hasWord("remove distrust withdraw", c.Name()) && kind.ours != "remove":
						t.Errorf("%q runs %q", line, c.CommandPath())
					}
				}
			}
		}
	}
}

func TestSizeOfKeyNamesType(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"key generate ca g1 --type rsa --size 3072", "keys create ca g1 --curve p384"} {
		if _, _, err := parse(strings.Fields(line)...); err == nil || !strings.Contains(err.Error(), "--type rsa-3072") {
			t.Errorf("%s: %v", line, err)
		}
	}
}

// guessedCommand returns the command that a line runs only because it is read as a guess, or nil.
func guessedCommand(root *cobra.Command, line string) *cobra.Command {
	words := strings.Fields(line)
	r, err := interpret(root, words)
	if err != nil || slices.Equal(r.args, words) {
		return nil
	}
	c, _ := find(root, r.args)
	return c
}

func TestVocabulary(t *testing.T) {
	t.Parallel()
	root := newApp(nil, nil, nil).root()
	for noun, others := range nouns {
		for word := range strings.FieldsSeq(others) {
			if c := subcommand(root, word); c != nil {
				t.Errorf("%q is the command %q", word, c.CommandPath())
			}
			for other, words := range nouns {
				if other != noun && hasWord(words, word) {
					t.Errorf("%q stands for %q and for %q", word, noun, other)
				}
			}
		}
	}

	for _, p := range slices.Concat(meanings, candidates) {
		if _, rest := find(root, strings.Fields(p.noun)); len(rest) > 0 && p.noun != noWord && nouns[p.noun] == "" {
			t.Errorf("%q is no noun", p.noun)
		}
		for command := range strings.SplitSeq(p.commands, ", ") {
			c, rest := find(root, strings.Fields(command))
			if startsWithWord(rest) || c.Hidden {
				t.Errorf("%s %s leads to %q", p.noun, p.verbs, command)
			}
		}
	}
}
