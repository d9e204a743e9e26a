// Package alertpages has the pages of the overview, of alerts and jobs, and of the recipients of notifications.
package alertpages
