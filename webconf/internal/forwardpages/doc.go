// Package forwardpages shows the pages of other nodes under /on/NODE/, and the results of a form that has acted on several nodes.
package forwardpages
