package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// ListCarriedBackups returns the backup files that people keep away from the nodes, the newest first.
var ListCarriedBackups = declare[[]catalog.Carried](Spec{
	Name: "ListCarriedBackups", Summary: "List carried backups",
	Method: get, Path: "/backups/carried", May: model.MayView, Reach: Network,
}, Page{})

// AddCarriedBackup records, on the caller's word, a place at which a backup file is kept. A recent
// drill must have verified keys in exactly that file, which then counts for these keys. An earlier
// file with the same name at the same place counts as overwritten. The policy on destinations applies.
var AddCarriedBackup = declare[catalog.Carried](Spec{
	Name: "AddCarriedBackup", Summary: "Record where a backup is kept",
	Method: post, Path: "/backups/carried", May: model.MayManageBackups, Reach: Network,
	Risky: []string{"backup carried add"},
}, AddCarriedBackupRequest{SHA256: exampleFileDigest, File: "root-backup.tar", Place: "USB stick in the safe of room 12"})

// AddCarriedBackupRequest is the request of AddCarriedBackup.
type AddCarriedBackupRequest struct {
	SHA256 string `json:"sha256"` // The digest of the file, in hexadecimal. The drills in GetBackupStatus have it too.
	File   string `json:"file"`   // The name of the file at that place, without a folder.
	Place  string `json:"place"`  // Where it is kept, in one line of up to 200 bytes.
}

// RemoveCarriedBackup removes one place of a carried backup, or all of them. Without a place, the
// file no longer counts. The policy on destinations applies.
var RemoveCarriedBackup = declare[None](Spec{
	Name: "RemoveCarriedBackup", Summary: "Remove the record of a carried backup",
	Method: del, Path: "/backups/carried/:sha256", May: model.MayManageBackups, Reach: Network,
	Risky: []string{"backup carried remove"},
}, RemoveCarriedBackupRequest{SHA256: exampleFileDigest})

// RemoveCarriedBackupRequest is the request of RemoveCarriedBackup.
type RemoveCarriedBackupRequest struct {
	SHA256 string `path:"sha256" json:"-"` // The digest of the file, in hexadecimal.
	Place  string `query:"place" json:"-"` // The place to remove. The default is all.
}

const exampleFileDigest = "3f9a1c5e7b2d4068a1c3e5f7092b4d6f8e0a2c4e6b8d0f1a3c5e7092b4d6f8a1"
