// Package outboundform has what the forms for backup destinations and for recipients of notifications share.
package outboundform
