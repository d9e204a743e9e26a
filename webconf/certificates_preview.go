package webconf

import (
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/paths"
)

type previewView struct {
	issuing.Plan
	Fields     []given // of the form that it shows the result of
	Sign, Back string  // where they go to sign it, and to change them
}

// Changes returns the parts in which a renewal differs.
func (v previewView) Changes() []issuing.Part {
	return slices.DeleteFunc(slices.Clone(v.Parts), func(p issuing.Part) bool { return !p.Changed })
}

// newPreviewPage shows a plan. The key of st is the one whose page has the form.
func newPreviewPage(st issuing.Status, plan issuing.Plan, f *form, sign string) page {
	v := previewView{Plan: plan, Sign: sign, Back: sign + "/preview"}
	for _, name := range slices.Sorted(maps.Keys(f.Values)) {
		if name != "planned" && name != "change" {
			v.Fields = append(v.Fields, given{name, f.Value(name)}) // also if empty, which removes
		}
	}
	return page{Name: "certpreview", Title: "Review certificate", Nav: "/keys", Crumbs: certificateCrumbs(st), Data: v}
}

func certificateCrumbs(st issuing.Status) []crumb {
	return []crumb{{"Key " + keyTitle(st), paths.Key(st.Slot, st.Fingerprint)}, {"Certificate", paths.Certificate(st.Slot, st.Fingerprint)}}
}

// A splitDetail is the detail of an act, with the parts of the certificate that it signs.
type splitDetail struct {
	About string
	Parts []issuing.Part
}

func detailParts(act, detail string) splitDetail {
	about, parts := issuing.PartsIn(act, detail)
	return splitDetail{about, parts}
}

// shortDetail returns the detail of an act for a list: of a certificate only the names and the type.
func shortDetail(act, detail string) string {
	d := detailParts(act, detail)
	texts := []string{d.About}
	for _, p := range d.Parts[:len(d.Parts)-len(issuing.NotNames(d.Parts))] {
		texts = append(texts, p.Name+": "+p.String())
	}
	return strings.Join(texts, "; ")
}
