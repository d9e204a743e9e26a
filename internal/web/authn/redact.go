package authn

import "regexp"

var secretPattern = regexp.MustCompile(`(?i)\b(` + TokenPrefix + `|` + signingPrefix + `)[0-9A-Z]{20,}`)

// Redact removes the secrets of API tokens and signing clients from s. Users paste them in place of names, which errors and logs repeat.
func Redact(s string) string { return secretPattern.ReplaceAllString(s, "${1}…") }
