package p11child

import "fmt"

// Describe returns the options of pkcs11-tool that do about the same as a call.
func (c Call) Describe() string {
	id := fmt.Sprintf("--id %x", c.ID)
	switch c.Do {
	case Create:
		if c.Private != nil {
			return "--write-object original.pem --type privkey --label " + c.Label + " " + id + " # and its public key"
		}
		if c.Kind == Symmetric {
			return "--keygen --key-type AES:32 --extractable --label " + c.Label + " " + id
		}
		kind := map[string]string{Plain: " --extractable", Protected: " --extractable --undestroyable"}[c.Kind]
		return "--keypairgen --key-type EC:prime256v1 --label " + c.Label + " " + id + kind
	case Wrap:
		return "--wrap " + id + " # a new session key"
	case Freeze:
		return id + " # copy both halves with CKA_MODIFIABLE=false, and delete the originals"
	case Rename:
		if c.NewID != nil {
			id += fmt.Sprintf(" --set-id %x", c.NewID)
		}
		return id + " # and set the label " + c.Label + ", for each object of the key"
	case SetSubject:
		return id + fmt.Sprintf(" # set CKA_SUBJECT of the private key to %x", c.Subject)
	case Certify:
		return "--write-object certificate.der --type cert --label " + c.Label + " " + id + " # and delete the earlier one"
	case Block, Unblock:
		return fmt.Sprintf("# set CKA_DERIVE=%t on the transport key", c.Do == Unblock)
	case Wipe:
		return "--delete-object # each key and certificate"
	case Distrust:
		return "--delete-object --type secrkey --label " + domainKey
	case Uncertify:
		return "--delete-object --type cert " + id
	}

	return "--delete-object --type privkey " + id + " # also pubkey and cert"
}
