// Package objects implements the node's side of listing and changing a PKCS#11 client's objects. It trusts nothing that a client sends.
//
// Each node has its own token for a slot, and reports that token's keys and certificates to the cluster's replicated state. These
// terms recur:
//   - A node's report is a model.Inventory, and a key in it is a model.Held.
//   - The names of an object are its label and its ID.
//   - An order is an instruction in the replicated state, such as to store a certificate, that each node carries out on its token.
//   - An act is an operation that is authorized and written to the audit log before it runs. Its claims lock keys and names on all
//     nodes.
//   - A refusal is an error after which nothing has changed.
package objects
