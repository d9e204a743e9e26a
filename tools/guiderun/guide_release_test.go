package guiderun

import "time"

const (
	noRelease = "a release takes long to build, and needs the network; make test-release builds and tries one"
	noUnits   = "the machines have only the user root, and no systemd"
)

// download stands in for a release. The tools that check it do not look into the package.
func download(w *World) {
	w.On("node1").Must("echo package >keyferry_1.3.0_amd64.deb; sha256sum keyferry_1.3.0_amd64.deb >SHA256SUMS")
}

// signDownload signs the checksums as the maintainer does, with a key that the reader does not know yet.
func signDownload(w *World) {
	download(w)
	w.On("node1").Must(`mkdir -m 700 maintainer .gnupg
		gpg="gpg --homedir maintainer --batch"
		$gpg --passphrase "" --quick-generate-key "Keyferry releases <releases@example.org>" rsa3072 sign 5y
		$gpg --armor --detach-sign SHA256SUMS
		$gpg --armor --export >keyferry-key.asc`)
}

// asContainer runs the entry point of the demo's image in the place of the container. Its examples take longer than a command may.
func asContainer(w *World) {
	desk := w.On("desk")
	desk.Must("keyferry demo --container --story --dir=/demo >demo.log 2>&1 & demo=$!")
	repeat(5*time.Minute, func() bool { return !desk.Try("grep -q Ctrl-C demo.log || test ! -e /proc/$demo").Failed })

	w.Means("docker load -i keyferry-demo_1.3.0_image_amd64.tar", ": the machine has the programs of the image")
	w.Means("docker run --rm -p 127.0.0.1:8440-8442:8440-8442 keyferry-demo:1.3.0", "cat demo.log")
	w.Means("docker exec -it CONTAINER sh", ": this is its shell")
}

func init() {
	scenarios["install"] = Scenario{Start: emptyCluster, Steps: []Step{
		{Block: "make release", Skip: noRelease},
		{Block: "sha256sum", Before: download},
		{Block: "apt install", Skip: noPackage},
		{Block: "--force-confold", Skip: noPackage},
		{Block: "chown", Skip: noUnits},
		{Block: "serve --check", Before: func(w *World) { w.On("node1").Must("systemctl disable --now keyferry") }},
		{Block: "systemctl enable", Until: "3 of 3"},
	}}

	scenarios["verify-a-release"] = Scenario{Varies: []string{`(?:[0-9A-F]{4} +){9}[0-9A-F]{4}`, `Signature made (.+)`}, Steps: []Step{
		{Block: "gpg --verify", Before: signDownload},
		{Block: "make release", Skip: noRelease},
		{Block: "--quick-generate-key", Before: func(w *World) { // gpg would ask for the passphrase in a dialog
			w.Means("gpg --quick-generate-key", "gpg --batch --passphrase "+quote(passphrase)+" --quick-generate-key")
		}},
		{Block: "--show-keys", Before: func(w *World) {
			w.On("node1").Must("gpg --armor --export you@example.org >/mnt/keyferry-key.asc")
			w.Means("curl -fO https://packages.example.org", "curl -sfO file:///mnt")
		}},
		{Block: "apt update", Skip: noRelease},
		{Block: "dnf install", Skip: noRelease},
	}}

	scenarios["demo-in-a-container"] = Scenario{Secrets: []string{`(?m)^ +password +(\S+)`}, Steps: []Step{
		{Block: "docker load", On: "desk", Before: asContainer},
		{Block: "docker exec", On: "desk"},
		{Block: "--port-base", Skip: "it is the same program with other ports"},
	}}
}
