#!/bin/bash
# Writes the key files of TestImportKeyInABrowser to the current directory, with the programs that people use.
set -euo pipefail
export LC_ALL=C.UTF-8 PASS='żółw-Süd-密码'

curve() { openssl ecparam -genkey -noout -name "$@"; }
issue() { # name, issuer, options
	openssl req -x509 -key "$1.key" -subj "/CN=$1" -days 30 -CA "$2.crt" -CAkey "$2.key" -out "$1.crt" "${@:3}"
}
p12() { openssl pkcs12 -export -inkey www.key -in www.crt -passout env:PASS -out "$@"; }
p8() { openssl pkcs8 -topk8 -in www.key -passout env:PASS -out "$@"; }

# keytool accepts only ASCII passwords.
keytool -J-XX:TieredStopAtLevel=1 -genkeypair -alias java -keyalg EC -dname CN=java -keystore keytool.p12 -storepass changeit &
java=$!

curve secp384r1 -out root.key
curve secp521r1 -out ca.key
curve prime256v1 -out other.key
openssl genrsa -traditional -out www.key 2048
openssl req -x509 -key root.key -subj /CN=root -days 30 -out root.crt
openssl req -x509 -key other.key -subj /CN=other -days 30 -out other.crt
issue ca root
issue www ca -addext basicConstraints=CA:FALSE
cat ca.crt root.crt >chain.crt

# PKCS #12
p12 openssl.p12 -certfile chain.crt
p12 empty.p12 -passout pass:
p12 key-only.p12 -nocerts
p12 no-mac.p12 -nomac -certpbe AES-128-CBC
p12 sha1.p12 -macalg sha1 -nomaciter
p12 sha512.p12 -macalg sha512 -keypbe NONE -certpbe NONE
p12 windows.p12 -keyex -LMK -CSP 'Microsoft Software Key Storage Provider' -iter 2000 # the attributes that Windows writes
p12 legacy.p12 -legacy
p12 legacy-empty.p12 -legacy -passout pass:
p12 legacy-rare.p12 -legacy -keypbe PBE-SHA1-2DES -certpbe PBE-SHA1-RC2-128
p12 rc4.p12 -legacy -keypbe PBE-SHA1-RC4-128
p12 rc4-certificates.p12 -legacy -certpbe PBE-SHA1-RC4-40
p12 no-key.p12 -nokeys
base64 openssl.p12 >base64.p12
head -c 1500 openssl.p12 >cut.p12

mkdir nss
certutil -N -d nss --empty-password
pk12util -i openssl.p12 -d nss -W "$PASS"
pk12util -o pk12util.p12 -d nss -n www -W "$PASS"
certtool --to-p12 --load-privkey www.key --load-certificate www.crt --p12-name www --password "$PASS" --outfile certtool.p12
# certtool of Debian 13 crashes with --null-password. There, a file with an empty password stands in.
certtool --to-p12 --load-privkey www.key --load-certificate www.crt --p12-name www --null-password --outder --outfile null.p12 ||
	certtool --to-p12 --load-privkey www.key --load-certificate www.crt --p12-name www --empty-password --outder --outfile null.p12

# Keys
p8 aes.pem
p8 aes-sha1.der -v2 aes-128-cbc -v2prf hmacWithSHA1 -outform DER
p8 plain.der -nocrypt -outform DER
p8 des3.pem -v2 des3
p8 aes192.pem -v2 aes-192-cbc
p8 scrypt.pem -scrypt
openssl rsa -in www.key -traditional -aes256 -passout env:PASS -out dek-info.pem
openssl rsa -in www.key -traditional -outform DER -out pkcs1.der
{ openssl ecparam -name secp384r1; openssl ec -in root.key -no_public; } >sec1.pem
openssl ec -in root.key -param_enc explicit -out explicit.pem
curve brainpoolP256r1 -out brainpool.pem
openssl genpkey -algorithm ed25519 -out ed25519.pem
openssl genpkey -algorithm ed448 -out ed448.pem

# Bundles
openssl pkcs12 -in openssl.p12 -passin env:PASS -passout env:PASS -out bags.pem
{ printf '\xef\xbb\xbf'; cat www.key www.crt chain.crt | sed 's/$/\r/'; } >bom-crlf.pem
iconv -f UTF-8 -t UTF-16 bags.pem >utf16.pem
iconv -f UTF-8 -t UTF-16LE www.key >unmarked.pem
sed 's/^/> /' www.key >quoted.pem
sed -z 's/\n/\\n/g' www.key >escaped.pem
cat www.key other.key >two-keys.pem
head -c 600 www.key | cat - www.crt >cut.pem
sed 's/RSA PRIVATE KEY/CERTIFICATE/' www.key >mislabelled.pem
cat other.key www.crt >foreign.pem
{ cat ca.key chain.crt other.crt; openssl req -new -key ca.key -subj /CN=ca; } >mixed.pem

wait $java
