// Reads PKCS #12 (RFC 7292). The bags are walked here, because PKI.js rejects a whole file for one bag that it does not know.
import { AuthenticatedSafe, ContentInfo, EncryptedData, PFX, PKCS8ShroudedKeyBag, sha1, sha256, sha384, sha512 } from "./pkijs.js";
import { derive, encodingsOf, forMAC } from "./importkey-kdf.js";
import { Refusal, children, decode, octets, unsupported } from "./importkey-parts.js";
import { WrongPassword, schemeOf } from "./importkey-password.js";

const [keyBag, encryptedKeyBag, certificateBag, nestedBag] = [1, 2, 3, 6].map((n) => "1.2.840.113549.1.12.10.1." + n);
const x509 = "1.2.840.113549.1.9.22.1";
const certificatesAre = "The certificates in the file are";

const hashes = { "1.3.14.3.2.26": ["SHA-1", sha1], "2.16.840.1.101.3.4.2.1": ["SHA-256", sha256], "2.16.840.1.101.3.4.2.2": ["SHA-384", sha384], "2.16.840.1.101.3.4.2.3": ["SHA-512", sha512] };
const otherChecks = { "1.2.840.113549.1.5.14": "PBMAC1", "1.2.840.113549.2.5": "MD5", "2.16.840.1.101.3.4.2.4": "SHA-224" };

// macFits reports whether the integrity check of the file succeeds with the password.
const macFits = async ({ mac, macSalt, iterations = 1 }, content, password) => {
  const id = mac.digestAlgorithm.algorithmId;
  if (!hashes[id]) throw unsupported(`The integrity check of the file uses ${otherChecks[id] ?? "the algorithm " + id}`);
  const [name, hash] = hashes[id];
  for (const encoded of encodingsOf(password.text)) {
    password.spend(iterations);
    const derived = derive({ hash, salt: octets(macSalt), password: encoded, iterations }, forMAC, hash.outputLen);
    const key = await crypto.subtle.importKey("raw", derived, { name: "HMAC", hash: name }, false, ["verify"]);
    if (await crypto.subtle.verify("HMAC", key, octets(mac.digest), content)) return true;
  }
  return false;
};

// bagsIn lists the type and the value of each bag in a SafeContents.
const bagsIn = (safe) =>
  children(safe).flatMap((bag) => {
    const [type, value] = [children(bag)[0].getValue(), children(children(bag)[1])[0]];
    if (type === nestedBag) return bagsIn(value);
    return { type, value: type === encryptedKeyBag ? new PKCS8ShroudedKeyBag({ schema: value }) : value };
  });

const addBags = async (bags, password, found) => {
  for (const { type, value } of bags) {
    if (type === keyBag) found.keys.push(value);
    else if (type === encryptedKeyBag) found.keys.push(await password.openKey(value));
    else if (type === certificateBag && children(value)[0].getValue() === x509) found.addCertificate(decode(octets(children(children(value)[1])[0])));
    else found.others++;
  }
};

// readPKCS12 adds the contents of a file to found.
export const readPKCS12 = async (element, password, found) => {
  const { authSafe, macData } = new PFX({ schema: element });
  if (authSafe.contentType !== ContentInfo.DATA) throw unsupported("The PKCS #12 file is signed with a public key");
  const content = octets(authSafe.content);
  const bags = [], encrypted = [];
  for (const part of new AuthenticatedSafe({ schema: decode(content) }).safeContents) {
    if (part.contentType === ContentInfo.DATA) bags.push(...bagsIn(decode(octets(part.content))));
    else if (part.contentType === ContentInfo.ENCRYPTED_DATA) encrypted.push(new EncryptedData({ schema: part.content }).encryptedContentInfo);
    else throw unsupported("The PKCS #12 file is encrypted for a public key");
  }
  // The ciphers come first, so that nobody is asked for a password in vain.
  for (const { type, value } of bags) if (type === encryptedKeyBag) schemeOf(value.encryptionAlgorithm, "The key is");
  for (const part of encrypted) schemeOf(part.contentEncryptionAlgorithm, certificatesAre);

  const intact = macData && (await macFits(macData, content, password));
  let rejected = 0;
  const count = (error) => {
    if (!(error instanceof WrongPassword)) throw error;
    rejected++;
  };
  await addBags(bags, password, found).catch(count);
  for (const part of encrypted) await password.open(part, certificatesAre).then((safe) => addBags(bagsIn(safe), password, found)).catch(count);
  if (rejected === 0 && (intact || !macData)) return;
  if (intact) throw unsupported("The password is correct, but a part of the file is encrypted with a second password or another encoding of this one");
  if (password.accepted) throw new Refusal("The password is correct, but the file is damaged or has a second password. Get a new copy, or try “keyferry keys import” on the node.");
  // Damage in one place can fail the integrity check and one cipher, but not two.
  throw new WrongPassword(password.text, rejected > 1);
};
