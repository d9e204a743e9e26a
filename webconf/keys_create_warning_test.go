package webconf

import (
	"net/http"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// A key that the self-test expects to stay on its HSM is created only as non-extractable, after the user has accepted that.
func TestNewKeyWarning(t *testing.T) {
	t.Parallel()
	device := hsmtest.Device{Name: "device", Code: hsmtest.Code, Limits: "manufacturer Example\nmodel Example\nkeeps-private 69\n"}
	cfg, _ := device.Start(t, t.TempDir(), "ca")
	d := newOnDevice(t, 1, cfg, device.Code)
	d.Modules.Test(t.Context())

	d.alice.get(newKeyPath).wants(t, http.StatusOK, "EC P-256 (probably cannot be copied)")
	_, err := d.Issuing.Create(t.Context(), root, "ca", issuing.NewKey{Label: "root"})
	if !slices.Equal(httperr.Unconfirmed(err), []string{"not_extractable"}) {
		t.Errorf("without a review: %v", err)
	}

	form := []string{"label", "root", "type", "ec-p256"}
	asked := d.alice.send(newKeyPath, form...)
	asked.wants(t, http.StatusConflict, "CKR_KEY_NOT_WRAPPABLE from C_WrapKey")
	asked.has(t, "Review: Create key</h1>")
	if keys := d.State().Keys["ca"][d.Name()].List().Map(); len(keys) > 0 {
		t.Fatalf("a key was created before the warning: %v", keys)
	}

	d.alice.follow(d.alice.confirmReview(asked)).wants(t, http.StatusOK, "The key root was created", "can neither copy it nor back it up")
	d.alice.follow(d.alice.post(newKeyPath, "label", "data", "type", "aes-256")).wants(t, http.StatusOK, "The key data was created")
}
