// Package sys is the area for small helpers that know nothing of Keyferry: files, processes, sockets, HTTP clients, retries,
// maps and text. Its packages import only each other.
package sys
