package hsm

import "strings"

// An Ability is one line in the result of a token's self-test. Lines are identified by their names.

// HoldCertificates is the name of the test that stores a certificate. Where it fails, the worker keeps certificates in files.
const HoldCertificates = "store certificates"

// WithoutOptional is the name of the line that lists the optional attributes which a token refuses. It is absent if there are none.
const WithoutOptional = "work without optional attributes"

// Kind returns the kind of key that a line of the self-test is about, such as "EC P-256". It is empty for the other lines.
func (a Ability) Kind() string {
	kind, isKey := strings.CutPrefix(a.Name, "export and import ")
	if !isKey {
		return ""
	}
	return kind
}

// Works reports whether the test has passed in one direction, OnlySend or OnlyReceive.
func (a Ability) Works(way string) bool { return a.OK || a.Only == way }

// Cause returns why the test has failed in one direction, or "" if it has not.
func (a Ability) Cause(way string) string {
	switch {
	case a.Works(way):
		return ""
	case way == OnlyReceive && a.ReceiveNote != "":
		return a.ReceiveNote
	}
	return a.Note
}

// ofKeyPairs reports whether a line of the self-test is about a kind of private key.
func (a Ability) ofKeyPairs() bool {
	typ, _, _ := strings.Cut(a.Kind(), " ")
	return typ != "" && typ != AES && typ != Generic
}
