// Package backup reads and writes backup files: a tar whose secret parts only the recovery code opens. FORMAT.md is the
// specification. The caller interprets the parts; this package checks all that can be checked without the code.
package backup
