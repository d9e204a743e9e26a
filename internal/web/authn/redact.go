package authn

import "regexp"

var secretPattern = regexp.MustCompile(`(?i)\b(` + TokenPrefix + `|` + signingPrefix + `)[0-9A-Z]{20,}`)

// Redact removes the secrets of API tokens and signing clients from a text. People paste them where
// a name belongs, and errors and logs repeat names.
func Redact(s string) string { return secretPattern.ReplaceAllString(s, "${1}…") }
