// Package hsmpages has the pages of this node's HSMs and of their PKCS#11 modules.
package hsmpages
