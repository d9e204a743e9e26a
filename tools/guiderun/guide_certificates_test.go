package guiderun

import (
	"net/http"
	"strings"
)

const signForWWW = "keyferry keys sign-request IssuingCA issuing-2026 www.csr --purpose tls --days 365"

// signOldCRL writes old.crl, as a CA program does that has the key root-2026. It has revoked one certificate.
func signOldCRL(w *World) {
	node1 := w.On("node1")
	node1.Write("index.txt", "R\t360101000000Z\t260601000000Z,superseded\t2A17\tunknown\t/CN=Old Issuing CA")
	node1.Write("ca.cnf", "[ca]\ndefault_ca = old\n[old]\ndatabase = index.txt\ncrlnumber = crlnumber\ndefault_md = sha384\ndefault_crl_days = 30")
	node1.Must(useSoftHSM + `echo 0B >crlnumber; keyferry keys certificate RootCA root-2026 --save pem --file root.pem
		PKCS11_MODULE_PATH=/usr/lib/softhsm/libsofthsm2.so openssl ca -config ca.cnf -gencrl -cert root.pem -out old.crl \
			-engine pkcs11 -keyform engine -keyfile 'pkcs11:token=RootCA;object=root-2026;type=private' -passin ` + quote("pass:"+slotCode))
}

// publishCRLs serves /var/www/pki of node1 as http://pki.example.com.
func publishCRLs(w *World) {
	node1 := w.On("node1")
	node1.Must("mkdir -p /var/www/pki; echo '127.0.0.1 pki.example.com' >>/etc/hosts")
	go http.Serve(node1.Listen(80), http.FileServer(http.Dir(node1.Path("/var/www/pki"))))
}

// writeKeyFiles writes server.p12, mail.key and mail.crt, which are from a CA outside the cluster.
func writeKeyFiles(w *World) {
	w.On("node1").Must(`new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
		$new -subj "/CN=Example Web CA" -days 3650 -keyout ca.key -out ca.crt
		for name in shop mail; do
			$new -subj /CN=$name.example.com -days 365 -keyout $name.key -out $name.crt -CA ca.crt -CAkey ca.key \
				-addext basicConstraints=CA:false -addext subjectAltName=DNS:$name.example.com -addext extendedKeyUsage=serverAuth
		done
		openssl pkcs12 -export -inkey shop.key -in shop.crt -certfile ca.crt -out server.p12 -passout ` + quote("pass:"+password))
}

func init() {
	scenarios["keys-and-certificates"] = Scenario{Start: pairOfNodes, Steps: []Step{
		{Block: "create RootCA", Before: func(w *World) {
			w.On("node1").Type(`keyferry slots create RootCA --mode manual --domain=false
				keyferry slots create IssuingCA --node all
				keyferry slots create web --node all
				keyferry keys create web www-2025`)
		}},
		{Block: "certify RootCA"},
		{Block: "certify IssuingCA"},
		{Block: "request IssuingCA"},
		{Block: "--dry-run"},
		{Block: ">devices.pem"},
		{Block: "import-certificate IssuingCA"},
		{Block: "request web"},
		{Block: "import-certificate web", Before: func(w *World) { w.On("node1").Type(signForWWW + " >www.crt") }},
		{Block: "--save chain", Before: func(w *World) { w.On("node1").Must("mkdir -p /etc/nginx") }},
		{Block: "keys show", Before: func(w *World) { w.On("node1").Must("keyferry wait web www www-2025; keyferry backup create") }},
		{Block: "keys destroy"},
		{Block: "--show destroyed"},
		{Block: "keys remove"},
	}}

	scenarios["renew-a-certificate"] = Scenario{Start: webPKI, Steps: []Step{
		{Block: "keyferry certificates", Until: "www"},
		{Block: "--dry-run"},
		{Block: "--replace"},
		{Block: "keys request"},
		{Block: "import-certificate", Before: func(w *World) {
			w.On("node1").Type(signForWWW + " >new.crt; openssl crl2pkcs7 -nocrl -certfile new.crt -certfile chain.pem -out www.p7b")
		}},
		{Block: "keys certificate web"},
		{Block: "certificate-history"},
		{Block: "--put-back", Before: func(w *World) { w.Means("5f3a9c01", w.Seen(`earlier +(\w{8})`)) }},
	}}

	scenarios["revocation-lists"] = Scenario{Start: webPKI, Steps: []Step{
		{Block: "enable RootCA"},
		{Block: "enable IssuingCA"},
		{Block: "--dry-run", Before: signOldCRL},
		{Block: "crl import"},
		{Block: "crl sign"},
		{Block: "certificates show", Before: func(w *World) {
			serial := w.find(w.On("node1").Must("openssl x509 -in www.crt -noout -serial"), `serial=0?(\w+)`, 0)
			w.Means("5f3a9c01d27e48b6a1c40e9f7b3d8256", strings.ToLower(serial))
		}},
		{Block: "crl revoke"},
		{Block: "crl show", Before: publishCRLs},
		{Block: "openssl verify", Fails: true},
		{Block: "crl list"},
	}}

	scenarios["import-a-key"] = Scenario{Start: webPKI, Steps: []Step{
		{Block: "server.p12", Before: writeKeyFiles},
		{Block: "mail.key"},
		{Block: "keys show", Before: func(w *World) { w.On("node1").Must("keyferry wait web shop --nodes 3; keyferry backup create") }},
	}}
}
