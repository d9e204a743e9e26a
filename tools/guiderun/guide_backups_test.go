package guiderun

// newestBackup matches the node that happens to have created the last backup.
var newestBackup = []string{`pki-(node\d)-\d`, `\.tar on (node\d)`, `destination \w+ of (node\d)`}

func init() {
	scenarios["backups"] = Scenario{Start: smallPKI, Varies: newestBackup, Steps: []Step{
		{Block: "backup code"},
		{Block: "configure --allow", Also: []string{"node2", "node3"}, Before: func(w *World) {
			w.Means("ssh-ed25519 AAAA…", serveSFTP(w, w.On("nas")))
		}},
		{Block: "create vault", After: func(w *World) {
			w.On("nas").Write("/home/backup/.ssh/authorized_keys", w.Seen(`ssh-ed25519 AAAA\S+`))
		}},
		{Block: "create nas", Skip: "the machines have neither an NFS share nor an S3 store"},
		{Block: "backup test", Until: "node3"},
		{Block: "backup create --node all"},
		{Block: "backup show", Until: "Backups +good"},
		{Block: "backup verify"},
		{Block: "backup drill"},
		{Block: "backup sheet"},
		{Block: "--kept-at"},
		{Block: "carried add", Before: func(w *World) { w.On("node1").Must("cp /media/stick/root-backup.tar /media/second") }},
		{Block: "code --replace"},
		{Block: "change finish", After: func(w *World) { w.On("node1").Await("keyferry backup change", "left:\n- Last") }},
		{Block: "backup change"},
	}}
}
