# Writes the files of the tests into the current directory. A comment says which program writes such a file.
set -e
ec='-newkey ec -pkeyopt ec_paramgen_curve:P-256'
: >empty.cnf
issue() { # name, issuer, days, options
	name=$1 issuer=$2 days=$3
	shift 3
	openssl req -config empty.cnf -x509 -noenc -subj "/CN=$name" -days "$days" -keyout "$name.key" -out "$name.crt" ${issuer:+-CA "$issuer.crt" -CAkey "$issuer.key"} "$@"
}
ca='-addext basicConstraints=critical,CA:TRUE -addext keyUsage=keyCertSign'
names='-addext subjectAltName=DNS:console.example.test,DNS:*.nodes.example.test,DNS:node1,IP:192.0.2.1,email:pki@example.test'
server="$names -addext extendedKeyUsage=serverAuth"

issue root '' 3650 $ec $ca
issue policy root 1000 $ec $ca
issue issuing policy 500 $ec $ca
issue leaf issuing 90 $ec $server
issue renewed issuing 120 $ec $server
issue rsa issuing 90 -newkey rsa:2048 $server
issue outlives issuing 600 $ec $server
issue client issuing 90 $ec $names -addext extendedKeyUsage=clientAuth
issue agreement issuing 90 $ec $server -addext keyUsage=keyAgreement
issue nameless issuing 90 $ec -addext extendedKeyUsage=serverAuth
issue ed25519 issuing 90 -newkey ed25519 $server
issue p521 issuing 90 -newkey ec -pkeyopt ec_paramgen_curve:P-521 $server
issue short issuing 90 -newkey rsa:1024 $server
issue brainpool issuing 90 -newkey ec -pkeyopt ec_paramgen_curve:brainpoolP256r1 $server
issue self '' 90 $ec $names -addext basicConstraints=critical,CA:TRUE
openssl req -config empty.cnf -x509 -subj /CN=issuing -key policy.key -CA root.crt -CAkey root.key $ca -out namesake.crt
openssl req -config empty.cnf -x509 -subj /CN=earlier -key leaf.key -CA issuing.crt -CAkey issuing.key -days 1 $server -out earlier.crt
openssl req -config empty.cnf -new -subj /CN=leaf -key leaf.key -out leaf.csr

cat issuing.crt policy.crt >chain.pem
cat leaf.crt chain.pem >fullchain.pem # certbot
for name in renewed rsa outlives; do cat $name.crt chain.pem >$name.pem; done
cat root.crt policy.crt issuing.crt leaf.crt >reversed.pem
cat policy.crt self.crt leaf.crt root.crt issuing.crt leaf.crt >shuffled.pem
cat earlier.crt fullchain.pem >appended.pem
cat leaf.crt namesake.crt >wrongchain.pem
cat leaf.key fullchain.pem >combined.pem # for HAProxy
tr -d '\n' <leaf.crt | cat - chain.pem >joined.pem
head -c -100 fullchain.pem >cut.pem
for f in fullchain.pem leaf.key; do
	{ printf '\357\273\277'; sed 's/$/\r/' $f; } >notepad-$f
	iconv -t UTF-16 $f >powershell-$f
done
for name in leaf issuing policy; do openssl x509 -in $name.crt -outform DER; done >fullchain.der
openssl crl2pkcs7 -nocrl -certfile reversed.pem -out pem.p7b
openssl crl2pkcs7 -nocrl -certfile reversed.pem -outform DER -out der.p7b # Windows

openssl ec -in leaf.key -out sec1.key # step
openssl ecparam -name prime256v1 | cat - sec1.key >ecparam.key
openssl pkey -in leaf.key -outform DER -out der.key
openssl rsa -in rsa.key -traditional -out pkcs1.key
openssl ec -in leaf.key -aes256 -passout pass:secret -out "it's locked.key" # step
openssl pkcs8 -topk8 -in leaf.key -passout pass:secret -out pkcs8-locked.key
openssl pkcs8 -topk8 -in leaf.key -passout pass:secret -outform DER -out der-locked.key
openssl pkcs12 -export -in fullchain.pem -inkey leaf.key -name console -passout pass:secret -out modern.p12
openssl pkcs12 -export -legacy -in fullchain.pem -inkey leaf.key -passout pass:secret -out legacy.pfx # Windows
openssl pkcs12 -in modern.p12 -passin pass:secret -noenc -out bags.pem
