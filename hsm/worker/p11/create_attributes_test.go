package p11

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// Each attribute that the source puts into a template has a row, and each row an answer for every object.
func TestAttributeTableIsComplete(t *testing.T) {
	inTable := func(name string) bool {
		return slices.ContainsFunc(attributeTable, func(rule attributeRule) bool { return rule.name == name })
	}

	var files []string // of all packages of the worker
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".go") {
			files = append(files, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	sent := regexp.MustCompile(`\b(?:Attr|NewAttribute|TemplateAttr)\(pkcs11\.(CKA_\w+)`)
	found := 0
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range sent.FindAllSubmatch(source, -1) {
			found++
			if name := string(match[1]); !inTable(name) && !strings.HasSuffix(file, "_test.go") {
				t.Errorf("%s sends %s: add it to attributeTable", file, name)
			}
		}
	}

	if found < 100 {
		t.Errorf("only %d attributes were found in the source", found)
	}

	all := ^hsm.Usage(0)
	computed := slices.Concat(UsageOf(pkcs11.CKO_PUBLIC_KEY, all), UsageOf(pkcs11.CKO_PRIVATE_KEY, all), UsageOf(pkcs11.CKO_SECRET_KEY, all),
		AttributesOfRules(hsm.NotCopyable|hsm.NotModifiable|hsm.NotDestroyable))
	for _, a := range computed {
		if !inTable(AttributeName(a.Type)) {
			t.Errorf("%s is not in attributeTable", AttributeName(a.Type))
		}
	}

	for _, rule := range attributeTable {
		for _, on := range []bool{false, true} {
			if (Intent{}).need(Attr(rule.attribute, on)).why == "" {
				t.Errorf("%s has no reason", rule.name)
			}
		}
	}
}

// No form that is offered to a module lacks what protects a slot's key or a key domain, also while those are session objects.
func TestProtectionIsNeverOptional(t *testing.T) {
	protections := Attributes{
		Attr(pkcs11.CKA_SENSITIVE, true), Attr(pkcs11.CKA_EXTRACTABLE, false), Attr(pkcs11.CKA_UNWRAP_TEMPLATE, []byte{1}),
		Attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true), Attr(pkcs11.CKA_ALLOWED_MECHANISMS, make([]byte, 8)),
	}
	slotKey := slices.Concat(protections, UsageOf(pkcs11.CKO_PRIVATE_KEY, hsm.UseSign), Attributes{
		Attr(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), Attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_RSA), Attr(pkcs11.CKA_PRIVATE, true)})
	domainKey := slices.Concat(protections, UsageOf(pkcs11.CKO_SECRET_KEY, hsm.UseWrap|hsm.UseUnwrap), AttributesOfRules(hsm.NotCopyable|hsm.NotModifiable),
		Attributes{Attr(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), Attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_AES)})

	for _, token := range []bool{false, true} {
		where := Attr(pkcs11.CKA_TOKEN, token)
		for name, c := range map[string]struct {
			Creation
			also []uint
		}{
			"slot":   {Creation{Template: With(slotKey, where), Identity: []byte{1}}, []uint{pkcs11.CKA_PRIVATE}},
			"domain": {Creation{Template: With(domainKey, where)}, []uint{pkcs11.CKA_COPYABLE, pkcs11.CKA_MODIFIABLE}},
		} {
			c.call = CallUnwrap
			c.temporary = !token

			forms := c.fallbackTemplates(templatePair{object: c.Template})
			if len(forms) == 0 {
				t.Fatalf("%s: no other form is offered", name)
			}
			for _, f := range forms {
				for _, needed := range append(typesOf(protections), c.also...) {
					if ValueIn(f.object, needed) == nil {
						t.Errorf("%s, on the token %v: a form lacks %s", name, token, AttributeName(needed))
					}
				}
			}

			decrypts := map[uint][]byte{pkcs11.CKA_TOKEN: where.Value, pkcs11.CKA_DECRYPT: {1}}
			if c.intent().check(decrypts) == nil {
				t.Errorf("%s, on the token %v: a key that may also decrypt is accepted", name, token)
			}
		}
	}
}
