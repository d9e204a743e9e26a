// Package issuing creates keys in the slots of a node and gets them certified.
package issuing

// maxCommonName is the maximum length of a common name, in characters (RFC 5280, appendix A.1).
const maxCommonName = 64
