// Package web is the area for the HTTP handling that pages and the API share: authentication, errors, limits, downloads, proxies and
// the certificate of the console.
package web
