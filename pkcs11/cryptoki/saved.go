// This file answers C_GetOperationState and C_SetOperationState. The saved state of an operation is its record, which the program
// has in its memory anyway.

package cryptoki

import "github.com/miekg/pkcs11"

// saveable reports whether the state of such an operation can be saved. That of a cipher cannot: restoring it would
// encrypt a second message with the same IV.
func (k operationKind) saveable() bool { return k == digesting || k == signing || k == verifying }

// saveOperation answers C_GetOperationState.
func (c *call) saveOperation() error {
	var op operation
	switch {
	case len(c.operation) == 0:
		return status(pkcs11.CKR_OPERATION_NOT_INITIALIZED)
	case decoding.Unmarshal(c.operation, &op) != nil:
		return errMalformed
	case !op.Kind.saveable():
		return refusal(pkcs11.CKR_STATE_UNSAVEABLE, "only the state of a digest, signature or verification can be saved")
	}
	c.result(c.operation)
	return nil
}

// restoreOperation answers C_SetOperationState. It replaces the session's operation.
func (c *call) restoreOperation() error {
	state := c.arguments.next().data
	encryptionKey := c.arguments.next().number
	signingKey := c.arguments.next().number
	var op operation
	valid := decoding.Unmarshal(state, &op) == nil && op.Kind.saveable() && algorithms[op.Mechanism].flags&uint64(op.Kind) != 0
	if _, err := op.hasher(); !valid || err != nil {
		return refusal(pkcs11.CKR_SAVED_STATE_INVALID, "this is not a state from C_GetOperationState")
	}

	if encryptionKey != 0 || signingKey != 0 {
		// pkcs11-provider tries this for each signature, and continues without the copy. Do not accept the state's own key:
		// version 1.0 would abandon the copy, and a parallel signature that gets its session would fail.
		return status(pkcs11.CKR_KEY_NOT_NEEDED)
	}
	storeRecord(c, recordOperation, &op)
	return nil
}
