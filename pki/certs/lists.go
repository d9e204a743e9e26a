package certs

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// A List is a part of an extension that users edit as a list of texts. Items that have no such text, and details that the text leaves
// out, keep their bytes when the list is edited.
type List struct {
	id      OID
	section asn1.Tag                          // within the extension, if it has several lists
	text    func(item []byte) string          // "" if users cannot enter it
	item    func(text string) ([]byte, error) // the error continues a sentence that begins with the text
}

// The lists.
var (
	Hosts      = List{AlternativeNames, 0, func(item []byte) string { return generalName(item).written() }, newAlternativeName}
	Permitted  = List{NameConstraints, tagged(0), subtreeText, newSubtree}
	Excluded   = List{NameConstraints, tagged(1), subtreeText, newSubtree}
	PolicyIDs  = List{Policies, 0, func(item []byte) string { return string(firstOID(item)) }, newPolicy}
	CRLs       = List{CRLDistribution, 0, distributionText, newDistribution}
	IssuerURLs = accessList(caIssuers)
	OCSPURLs   = accessList(ocspResponder)
)

const (
	anyPolicy     OID = "2.5.29.32.0"
	ocspResponder OID = "1.3.6.1.5.5.7.48.1"
	caIssuers     OID = "1.3.6.1.5.5.7.48.2"
)

// items returns all items of the list in DER.
func (l List) items(in Extensions) [][]byte {
	all, _ := elements(in.inside(l.id))
	if l.section == 0 {
		return all
	}
	for _, section := range all {
		if asn1.Tag(section[0]) == l.section {
			items, _ := elements(contents(section))
			return items
		}
	}
	return nil
}

// Get returns the items that users can enter.
func (l List) Get(in Extensions) (texts []string) {
	for _, item := range l.items(in) {
		if text := l.text(item); text != "" && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	return texts
}

// Set returns the extensions with these texts in place of what Get returns.
func (l List) Set(in Extensions, texts []string) (Extensions, error) {
	current := l.Get(in)
	wanted := []string{""} // items that users cannot enter are kept
	var added [][]byte
	for _, text := range texts {
		if slices.Contains(current, text) {
			wanted = append(wanted, text)
			continue
		}
		item, err := l.item(text)
		if err != nil {
			return nil, fmt.Errorf("%.80q %w", text, err)
		}
		text = l.text(item) // in its usual spelling
		if !slices.Contains(current, text) && !slices.ContainsFunc(added, func(a []byte) bool { return bytes.Equal(a, item) }) {
			added = append(added, item)
		}
		wanted = append(wanted, text)
	}

	items := slices.DeleteFunc(l.items(in), func(item []byte) bool { return !slices.Contains(wanted, l.text(item)) })
	if len(added) == 0 && len(items) == len(l.items(in)) {
		return in, nil
	}

	items = append(items, added...)
	if l.section != 0 {
		sections, _ := elements(in.inside(l.id))
		sections = slices.DeleteFunc(sections, func(s []byte) bool { return asn1.Tag(s[0]) == l.section })
		if len(items) > 0 {
			sections = append(sections, encode(l.section, items...))
		}
		items = slices.SortedFunc(slices.Values(sections), bytes.Compare) // by tag
	}

	if len(items) == 0 {
		return in.Without(l.id), nil
	}
	return in.With(Extension{l.id, l.id == NameConstraints, encode(asn1.SEQUENCE, items...)}), nil
}

// first returns the first value inside a SEQUENCE, and what follows it.
func first(item []byte) (value []byte, rest cryptobyte.String) {
	rest = contents(item)
	rest.ReadAnyASN1Element((*cryptobyte.String)(&value), new(asn1.Tag))
	return value, rest
}

func firstOID(item []byte) (id OID) {
	in := contents(item)
	readOID(&in, &id)
	return id
}

func subtreeText(item []byte) string {
	if base, _ := first(item); len(base) > 0 {
		return generalName(base).written()
	}
	return ""
}

func newPolicy(text string) ([]byte, error) {
	if text == "anyPolicy" {
		text = string(anyPolicy)
	}
	if len(text) > 200 || OID(text).der() == nil {
		return nil, errors.New("is not the identifier of a policy: write it as 1.3.6.1.4.1.32473.1")
	}
	return encode(asn1.SEQUENCE, OID(text).der()), nil
}

// addressText returns the URL in a general name.
func addressText(name []byte) string {
	if text := string(contents(name)); isWord(text) && bytes.Equal(name, encode(uriForm, []byte(text))) {
		return text
	}
	return ""
}

// distributionText returns the URL of a distribution point that consists of nothing else.
func distributionText(item []byte) string {
	if name := contents(contents(contents(item))); bytes.Equal(item, distributionPoint(name)) {
		return addressText(name)
	}
	return ""
}

func distributionPoint(name []byte) []byte {
	return encode(asn1.SEQUENCE, encode(tagged(0), encode(tagged(0), name)))
}

func newDistribution(text string) ([]byte, error) {
	name, err := newAddress(text)
	return distributionPoint(name), err
}

func accessList(method OID) List {
	return List{
		id: AuthorityAccess,
		text: func(item []byte) string {
			_, location := first(item)
			if firstOID(item) == method {
				return addressText(location)
			}
			return ""
		},
		item: func(text string) ([]byte, error) {
			name, err := newAddress(text)
			return encode(asn1.SEQUENCE, method.der(), name), err
		},
	}
}

// NamesNotListed returns the alternative names that Hosts leaves out.
func (list Extensions) NamesNotListed() (names []string) {
	for _, item := range Hosts.items(list) {
		if Hosts.text(item) == "" {
			names = append(names, generalName(item).String())
		}
	}
	return names
}
