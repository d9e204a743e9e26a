// Package backups is the area for pure rules about backups: which one restores a key, which ones may be deleted, and what is left to
// do after a restore. Package backup has the file format, and node/backups writes the files.
package backups
