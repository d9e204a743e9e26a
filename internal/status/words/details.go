package words

import "strings"

// laterWords has, by action, the phrases that package cluster hashes into the audit log and so cannot change, with their current wording.
var laterWords = map[string]*strings.Replacer{
	"account.reset": strings.NewReplacer("one-time passwords", "authenticator codes"),
	"factor.totp":   strings.NewReplacer("one-time passwords", "authenticator codes"),
	"node.set":      strings.NewReplacer("console address", "address of WebConf"),
	"slot.forget":   strings.NewReplacer("the guards of", "the protections of"),
	"slot.sync": strings.NewReplacer("keys travel by themselves", "automatic", "keys travel once they are released", "after release",
		"by hand", "by package file", "sealed once", "made non-extractable once"),
}

// Detail returns the detail of an audit entry or a request in the terms of the glossary. Exports keep the recorded text.
func Detail(act, detail string) string {
	if r := laterWords[act]; r != nil {
		return r.Replace(detail)
	}
	return detail
}
