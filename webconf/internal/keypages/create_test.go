package keypages

import (
	"testing"

	"github.com/keyferry/keyferry/node/keys/issuing"
)

func TestCopyableTypeIsProposed(t *testing.T) {
	types := []issuing.KeyType{{Name: "ec-p256", Warning: "it stays"}, {Name: "ec-p384", Stays: true}, {Name: "aes-256"}}
	if got := copyableType(types); got != "" {
		t.Errorf("no key pair can be copied, and %s is proposed", got)
	}
	if got := copyableType(append(types, issuing.KeyType{Name: "rsa-3072"})); got != "rsa-3072" {
		t.Errorf("only RSA keys can be copied, and %q is proposed", got)
	}
}
