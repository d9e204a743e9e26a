// Finds the private key and the certificates in a file. The content decides what something is, not the file name or a PEM label.
import { Certificate, PKCS8ShroudedKeyBag } from "./pkijs.js";
import { Refusal, decode, fromBase64, shape, unsupported } from "./importkey-parts.js";
import { readKey } from "./importkey-key.js";
import { Password } from "./importkey-password.js";
import { readPKCS12 } from "./importkey-pkcs12.js";

const maxFile = 1 << 20; // a key with a long chain has 20 kB

// Other formats of keys, by how they begin.
const foreign = [
  [/^\xfe\xed\xfe\xed/, "a Java keystore (JKS)"],
  [/^\xce\xce\xce\xce/, "a Java keystore (JCEKS)"],
  [/^\x1e\xf1\xb5\xb0/, "a Microsoft PVK file"],
  [/^PuTTY-User-Key-File/, "a PuTTY key"],
  [/-----BEGIN OPENSSH PRIVATE KEY/, "an OpenSSH key"],
  [/-----BEGIN PGP PRIVATE KEY/, "an OpenPGP key"],
  [/^\s*\{[^]*"kty"/, "a JSON Web Key"],
];

// textOf decodes a file by its byte order mark. Without one, each byte becomes a character, so that binary formats can be recognized.
const textOf = (raw) => new Promise((resolve, reject) => {
  const reader = new FileReader();
  reader.onload = () => resolve(reader.result);
  reader.onerror = () => reject(reader.error);
  reader.readAsText(new Blob([raw]), "latin1");
});

// unquoted removes what JSON and mail programs add to the lines of PEM.
const unquoted = (body) => body.replace(/\\[rn]|[\\>|\s]/g, "");

// objectsIn returns the binary objects of a file in PEM, base64, DER or BER.
const objectsIn = async (raw) => {
  const text = await textOf(raw);
  if (raw[0] === 0x30 && (raw[1] >= 0x80 || !text.includes("-----BEGIN "))) return [raw];
  for (const [pattern, name] of foreign) if (pattern.test(text)) throw unsupported(`This is ${name}`);
  if (text.includes("-\0B\0E\0G\0I\0N")) throw new Refusal("The file has text in UTF-16 without a byte order mark. Save it as UTF-8.");
  const cipher = text.match(/DEK-Info: *([\w-]{1,40})/);
  if (cipher) throw unsupported(`The key uses the legacy PEM encryption (DEK-Info: ${cipher[1]})`);
  const blocks = text.split("-----BEGIN ").slice(1);
  if (blocks.length === 0 && /^\s*M[A-Za-z0-9+/=\s]+$/.test(text)) return [fromBase64(text)];
  if (blocks.length === 0) throw new Refusal("This is not a key file. Choose a file in PKCS #12, PEM or DER.");
  return blocks.map((block) => {
    const found = block.match(/^[^-]*-----([^-]*)-----END /);
    if (!found) throw new Refusal("The file is incomplete or damaged: a BEGIN line has no END line. Get a new copy of it.");
    return fromBase64(unquoted(found[1]));
  });
};

const isCertificate = (element) => {
  try {
    return Boolean(new Certificate({ schema: element }));
  } catch {
    return false;
  }
};

// Contents are what was found in a file so far.
class Contents {
  keys = []; // as ASN.1 elements, decrypted
  certificates = []; // DER
  others = 0; // objects that are not imported

  // addCertificate takes nothing but a certificate, because those are sent to the node as they are.
  addCertificate(element) {
    if (isCertificate(element)) this.certificates.push(element.valueBeforeDecodeView);
    else this.others++;
  }

  async add(data, password) {
    const element = decode(data);
    const types = shape(element);
    if (data.subarray(element.blockLength).some((c) => c > 0x20)) this.others++;
    if (element.idBlock.tagNumber === 6) return; // the curve, which "openssl ecparam" writes before the key
    if (/^integer sequence( sequence)?$/.test(types)) await readPKCS12(element, password, this);
    else if (types === "sequence octets") this.keys.push(await password.openKey(new PKCS8ShroudedKeyBag({ schema: element })));
    else if (/^integer (sequence octets|octets|(integer ){4})/.test(types)) this.keys.push(element);
    else this.addCertificate(element);
  }
}

// readFile returns the one key in a file, its certificates, and the number of other objects.
export const readFile = async (file, typed) => {
  if (file.size === 0) throw new Refusal("The file is empty.");
  if (file.size > maxFile) throw new Refusal("The file is larger than 1 MiB, which is too large for a key file.");
  const raw = await file.arrayBuffer().catch(() => {
    throw new Refusal("The browser cannot open the file. Choose it again.");
  });
  const found = new Contents();
  const password = new Password(typed);
  try {
    for (const data of await objectsIn(new Uint8Array(raw))) await found.add(data, password);
    const { keys, certificates, others } = found;
    if (keys.length > 1) throw new Refusal(`The file contains ${keys.length} private keys. Export each to a separate file, and import them one by one.`);
    if (keys.length === 0 && certificates.length > 0) throw new Refusal("The file contains certificates, but no private key. Export it again with the private key.");
    if (keys.length === 0) throw new Refusal("There is no private key in this file. Choose the file with the private key.");
    return { key: await readKey(keys[0]), certificates, others };
  } catch (error) {
    throw error instanceof Refusal ? error : new Refusal("The file is damaged, or not a key file. Get a new copy, or try “keyferry keys import” on the node.");
  }
};
