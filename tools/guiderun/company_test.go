package guiderun

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/textproto"
	"slices"
	"strings"
)

// companyRoot is the certificate of the CA that issues the certificates of servers. All machines can read it.
const companyRoot = "/mnt/.company/root.pem"

// issueCertificate lets the company's CA sign a request with its extensions. The CA is created when it is first needed.
func issueCertificate(m *Machine, request, certificate string) {
	m.Must(fmt.Sprintf(`mkdir -p /mnt/.company
		test -e %[1]s || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 3650 -subj "/CN=Example Company CA" -keyout %[1]s.key -out %[1]s
		openssl x509 -req -in %s -copy_extensions copy -days 365 -CA %[1]s -CAkey %[1]s.key -out %[3]s`, companyRoot, request, certificate))
}

// serverCertificate creates the files path.key and path.crt for a server with these host names.
func serverCertificate(m *Machine, path string, names ...string) {
	m.Must(fmt.Sprintf("openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout %[1]s.key -out %[1]s.csr "+
		"-subj /CN=%s -addext subjectAltName=DNS:%s", path, names[0], strings.Join(names, ",DNS:")))
	issueCertificate(m, path+".csr", path+".crt")
}

// startNginx starts an nginx that serves what is in /etc/nginx/conf.d.
func startNginx(m *Machine) {
	m.Write("/etc/nginx/nginx.conf", "user root;\npid /run/nginx.pid;\nevents {}\nhttp { include /etc/nginx/conf.d/*.conf; }")
	m.Must("mkdir -p /var/log/nginx /var/lib/nginx; nginx")
}

// startRsyslog starts rsyslog with Debian's own configuration, and the lines that the manual adds to it.
func startRsyslog(w *World, m *Machine) {
	reference, err := ReadPage(guidesDir + "/../reference/audit-log.md")
	w.check(err)
	i := slices.IndexFunc(reference.Others, func(b Block) bool { return strings.Contains(b.Text, "imtcp") })
	if i < 0 {
		w.Fatalf("%s has no settings for rsyslog", reference.Path)
	}

	serverCertificate(m, "/etc/rsyslog", m.Name+domain)
	m.Write("/etc/rsyslog.d/keyferry.conf", reference.Others[i].Text)
	m.Must(`cp ` + companyRoot + ` /etc/rsyslog-ca.pem
		mv /etc/rsyslog.crt /etc/rsyslog-cert.pem
		mv /etc/rsyslog.key /etc/rsyslog-key.pem
		echo adm:x:0: >>/etc/group
		mkdir -p /var/spool/rsyslog
		rsyslogd`)
}

// serveMail runs a mail server with STARTTLS on port 587, which accepts every login and every message.
func serveMail(w *World, m *Machine, name string) {
	serverCertificate(m, "/etc/mail-server", name)
	certificate, err := tls.LoadX509KeyPair(m.Path("/etc/mail-server.crt"), m.Path("/etc/mail-server.key"))
	w.check(err)

	l := m.Listen(587)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go acceptMail(conn, &tls.Config{Certificates: []tls.Certificate{certificate}})
		}
	}()
}

// acceptMail ignores errors: the node at the other end reports them.
func acceptMail(conn net.Conn, config *tls.Config) {
	defer conn.Close()
	text := textproto.NewConn(conn)
	text.PrintfLine("220 ready")

	for line, err := text.ReadLine(); err == nil; line, err = text.ReadLine() {
		switch verb, _, _ := strings.Cut(line, " "); verb {
		case "EHLO":
			text.PrintfLine("250-mail\r\n250-STARTTLS\r\n250 AUTH PLAIN")
		case "STARTTLS":
			text.PrintfLine("220 go ahead")
			text = textproto.NewConn(tls.Server(conn, config))
		case "AUTH":
			text.PrintfLine("235 accepted")
		case "DATA":
			text.PrintfLine("354 go ahead")
			text.ReadDotBytes()
			text.PrintfLine("250 queued")
		case "QUIT":
			text.PrintfLine("221 bye")
		default:
			text.PrintfLine("250 ok")
		}
	}
}
