package keysync

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/syncpkg"
)

// TestAboutAPackage: a receipt has to tell of each key of its package, and of no other.
func TestAboutAPackage(t *testing.T) {
	p := model.Package{ID: "p", Slot: "CA", Head: "head", Keys: []string{"a", "b"}, Expires: time.Time{}}
	r := syncpkg.Receipt{
		Package: "p",
		Slot:    "CA",
		SHA256:  "head",
		Keys:    []syncpkg.KeyResult{{Fingerprint: "a", Result: syncpkg.Imported}, {Fingerprint: "b", Result: syncpkg.Conflict}},
	}
	if err := checkReceiptMatches(p, r); err != nil {
		t.Error(err) // also of a package that has expired: a receipt is a record
	}
	if c := summarizeReceipt(r); c.Imported != 1 || c.Conflicts != 1 || c.Failed+c.Present != 0 {
		t.Errorf("%+v", c)
	}

	r.Keys = r.Keys[:1]
	if err := checkReceiptMatches(p, r); err == nil || !strings.Contains(err.Error(), "tells of 1 key, and package p holds 2") {
		t.Errorf("half of the keys: %v", err)
	}

	p.Head = ""
	r.SHA256 = "x"
	r.Package = "q"
	if err := checkReceiptMatches(p, r); err == nil || !strings.Contains(err.Error(), "about package q") {
		t.Errorf("another id: %v", err)
	}
}
