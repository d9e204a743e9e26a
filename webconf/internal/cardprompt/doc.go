// Package cardprompt is the part of a form in which somebody presents a smart card, in a reader of the node or at their own desk.
package cardprompt
