package words

import (
	"cmp"
	"regexp"
	"strings"
)

// laterWords has, by action, the phrases that package cluster hashes into the audit log and so cannot change, with their current wording.
var laterWords = map[string]*strings.Replacer{
	"account.reset": strings.NewReplacer("one-time passwords", "authenticator codes"),
	"factor.totp":   strings.NewReplacer("one-time passwords", "authenticator codes"),
	"node.set":      strings.NewReplacer("console address", "address of WebConf"),
	"seat.report":   strings.NewReplacer("down to ", "closed to ", " to down", " to closed", "for somebody to enter its", "for its"),
	"slot.forget":   strings.NewReplacer("the guards of", "the protections of"),
	"slot.sync": strings.NewReplacer("keys travel by themselves", "automatic", "keys travel once they are released", "after release",
		"by hand", "by package file", "sealed once", "made non-extractable once"),
}

// Detail returns the detail of an audit entry or a request in the terms of the glossary. Exports keep the recorded text.
func Detail(act, detail string) string {
	if r := laterWords[act]; r != nil {
		return r.Replace(detail)
	}
	return plainOwnPolicy(detail)
}

// reference matches a stored name such as "node/node1", or a quotation, which must stay as it is.
var reference = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|(^|[ (])(account|console|node|slot|app|signing-client|module|policy)/([\w@.-]*\w)`)

// Plain replaces the stored names of people and objects in a recorded text.
func Plain(text string) string {
	return reference.ReplaceAllStringFunc(text, func(match string) string {
		m := reference.FindStringSubmatch(match)
		switch before, kind, name := m[1], m[2], m[3]; kind {
		case "":
			return match
		case "account", "console":
			return before + ByWord(kind+"/"+name)
		case "policy":
			plain, _ := PolicyObject(kind + "/" + name)
			return before + plain
		default:
			return before + Noun(kind) + " " + name
		}
	})
}

// Noun words the part of a stored name before its slash.
func Noun(kind string) string {
	return cmp.Or(map[string]string{"app": "application", "signing-client": "client"}[kind], kind)
}
