// Package console is the area for the data that pages show: the overview, lists, search and guides. Its packages know no HTTP,
// and only the console imports them. Package webconf has the handlers.
package console
