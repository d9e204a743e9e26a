package keywrap

import (
	"fmt"
	"regexp"
)

// azureKeyID matches the address of a key in a vault or managed HSM. The host is left open, because each of Azure's clouds has its own.
var azureKeyID = regexp.MustCompile(`^https://[A-Za-z0-9.-]+(:[0-9]+)?/keys/[A-Za-z0-9-]+(/[A-Za-z0-9]+)?$`)

// CheckAzureKeyID returns an error unless keyID can name the key exchange key in a file of BYOK. Call it before the key is exported:
// an export is recorded even if Azure refuses its file.
func CheckAzureKeyID(keyID string) error {
	if !azureKeyID.MatchString(keyID) {
		return fmt.Errorf("%.80q is not the ID of a key in Azure, which looks like https://VAULT.vault.azure.net/keys/NAME/VERSION", keyID)
	}
	return nil
}
