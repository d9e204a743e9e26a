import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.Provider;
import java.security.Security;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.ECGenParameterSpec;
import java.util.Base64;
import java.util.Collections;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Uses a token through SunPKCS11 as EJBCA does. The argument is the provider's configuration, and the code is in PIN.
 * Each line of input is a command, answered by one line: "ok" and a value, or "error" and the cause.
 */
class TokenUser {
    static Provider provider;
    static KeyStore store;
    static KeyPair pair;
    static final AtomicLong signatures = new AtomicLong();
    static volatile Exception failure;

    public static void main(String[] args) throws Exception {
        provider = Security.getProvider("SunPKCS11").configure(args[0]);
        Security.addProvider(provider);
        store = KeyStore.getInstance("PKCS11", provider);
        store.load(null, System.getenv("PIN").toCharArray());
        var in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            try {
                System.out.println("ok " + run(line.split(" ")));
            } catch (Exception e) {
                System.out.println(("error " + e + ", caused by " + e.getCause()).replace('\n', ' '));
            }
        }
    }

    static String run(String[] words) throws Exception {
        switch (words[0]) {
        case "generate": // RSA or EC; returns the public key
            var generator = KeyPairGenerator.getInstance(words[1], provider);
            if (words[1].equals("RSA")) {
                generator.initialize(2048);
            } else {
                generator.initialize(new ECGenParameterSpec("secp256r1"));
            }
            pair = generator.generateKeyPair();
            return Base64.getEncoder().encodeToString(pair.getPublic().getEncoded());
        case "store": // an alias and a chain for the key that was generated last
            var der = new ByteArrayInputStream(Base64.getDecoder().decode(words[2]));
            var certificates = CertificateFactory.getInstance("X.509").generateCertificates(der);
            store.setKeyEntry(words[1], pair.getPrivate(), null, certificates.toArray(new Certificate[0]));
            return "";
        case "check": // signs with an alias; returns its chain
            sign(key(words[1]), store.getCertificate(words[1]));
            var chain = new ByteArrayOutputStream();
            for (Certificate c : store.getCertificateChain(words[1])) {
                chain.write(c.getEncoded());
            }
            return Base64.getEncoder().encodeToString(chain.toByteArray());
        case "aliases":
            return String.join(" ", Collections.list(store.aliases()));
        case "sign": // with an alias, until the program ends
            keepSigning(key(words[1]), store.getCertificate(words[1]));
            return "";
        case "signatures":
            if (failure != null) {
                throw failure;
            }
            return signatures.toString();
        default:
            throw new IllegalArgumentException("unknown command " + words[0]);
        }
    }

    static PrivateKey key(String alias) throws GeneralSecurityException {
        var key = (PrivateKey) store.getKey(alias, null);
        if (key == null) {
            throw new GeneralSecurityException("no key has the alias " + alias);
        }
        return key;
    }

    static void keepSigning(PrivateKey key, Certificate certificate) {
        var thread = new Thread(() -> {
            try {
                while (true) {
                    sign(key, certificate);
                    signatures.incrementAndGet();
                    Thread.sleep(50);
                }
            } catch (Exception e) {
                failure = e;
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    /** Signs on the token, and verifies in software. */
    static void sign(PrivateKey key, Certificate certificate) throws GeneralSecurityException {
        boolean rsa = key.getAlgorithm().equals("RSA");
        String algorithm = rsa ? "SHA256withRSA" : "SHA256withECDSA";
        byte[] text = Long.toString(System.nanoTime()).getBytes();
        var signer = Signature.getInstance(algorithm, provider);
        signer.initSign(key);
        signer.update(text);
        var verifier = Signature.getInstance(algorithm, rsa ? "SunRsaSign" : "SunEC");
        verifier.initVerify(certificate.getPublicKey());
        verifier.update(text);
        if (!verifier.verify(signer.sign())) {
            throw new GeneralSecurityException("the signature does not match the certificate");
        }
    }
}
