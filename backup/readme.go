package backup

import (
	"fmt"
	"strings"
)

const readmeName = "README.txt"

// readme explains the file and how to open it to anyone who finds it, perhaps in ten years and without Keyferry.
func readme(m Manifest) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "Backup of the Keyferry cluster %s\n\n", m.Cluster.Name)
	fmt.Fprintf(&b, "Created:  %s by node %s\n", m.Created.Format("2006-01-02 15:04 UTC"), m.Node)
	fmt.Fprintf(&b, "Program:  Keyferry %s (github.com/keyferry/keyferry)\n", m.Program)
	b.WriteString("\nWhat it takes to restore it\n")
	b.WriteString("- the recovery code of this cluster: eight groups of four characters, on paper\n")
	if m.Level == LevelCards {
		b.WriteString("- for the keys: the smart cards for backups of this cluster\n")
	}
	b.WriteString("- a new machine with an HSM and this version of Keyferry, or a later one\n")
	b.WriteString("- for an account of a security officer: its password\n")
	b.WriteString("\nHow to check it, without the recovery code\n")
	b.WriteString("    keyferry backup verify FILE\n")
	b.WriteString("or, without Keyferry:\n")
	b.WriteString("    tar -xf FILE && sha256sum -c SHA256SUMS\n")
	b.WriteString("\nHow to restore the cluster, on a machine where Keyferry was just installed\n")
	b.WriteString("    keyferry backup restore FILE --as ACCOUNT\n")
	if m.Level == LevelNone {
		b.WriteString("\nThis backup contains no keys of HSMs.\n")
	} else {
		b.WriteString("\nHow to restore keys, on a node whose slots exist and are open\n")
		b.WriteString("    keyferry backup restore FILE --all-slots\n")
	}
	return []byte(b.String())
}
