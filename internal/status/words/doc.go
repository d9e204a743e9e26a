// Package words says in plain English what the console shows: states as marks, acts of the audit trail, times, numbers and lists.
// Everything in it is a pure function; templates call them by the names in Functions.
package words
