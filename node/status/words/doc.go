// Package words formats values for display: states as marks, actions of the audit log, times, numbers and lists.
// Everything in it is a pure function; templates call them by the names in Functions.
package words
