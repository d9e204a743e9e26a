package keywrap

import "testing"

func TestCheckAzureKeyID(t *testing.T) {
	for id, valid := range map[string]bool{
		"https://contoso.vault.azure.net/keys/kek/eba63d27e4e34e028839b53fac905621": true,
		"https://contoso.managedhsm.azure.net:443/keys/my-kek":                      true,

		"not a url":                       false,
		"kek":                             false,
		"https://contoso.vault.azure.net": false,
		"http://contoso.vault.azure.net/keys/kek/1":     false,
		"https://contoso.vault.azure.net/secrets/kek/1": false,
	} {
		if err := CheckAzureKeyID(id); (err == nil) != valid {
			t.Errorf("%q: %v", id, err)
		}
	}
}
