package inventory

import (
	"testing"
	"time"
)

func TestSignedCertificateKeepsItsReference(t *testing.T) {
	c := Certificate{Slot: "ca", SignedBy: "5f3a", Serial: "01", SHA256: "9c01", NotAfter: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
	whole := c.component().BOMRef

	c.SHA256 = ""
	if got := c.component().BOMRef; got != whole {
		t.Errorf("the reference was %q, and is %q without the digest", whole, got)
	}

	c.Serial = "02"
	if c.component().BOMRef == whole {
		t.Error("two certificates have one reference")
	}
}
