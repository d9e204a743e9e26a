import java.io.FileInputStream;
import java.security.cert.CertPathValidator;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertStore;
import java.security.cert.CertificateFactory;
import java.security.cert.CollectionCertStoreParameters;
import java.security.cert.PKIXParameters;
import java.security.cert.TrustAnchor;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Set;

/** Takes the files with a root and a chain, and prints "valid" or the reason why the chain is not, for each further file with lists. */
public class VerifyRevoked {
    public static void main(String[] args) throws Exception {
        var factory = CertificateFactory.getInstance("X.509");
        var root = (X509Certificate) factory.generateCertificate(new FileInputStream(args[0]));
        var chain = new ArrayList<>(factory.generateCertificates(new FileInputStream(args[1])));
        chain.remove(root);
        for (int i = 2; i < args.length; i++) {
            var parameters = new PKIXParameters(Set.of(new TrustAnchor(root, null)));
            var lists = new CollectionCertStoreParameters(factory.generateCRLs(new FileInputStream(args[i])));
            parameters.addCertStore(CertStore.getInstance("Collection", lists));
            try {
                CertPathValidator.getInstance("PKIX").validate(factory.generateCertPath(chain), parameters);
                System.out.println("valid");
            } catch (CertPathValidatorException e) {
                System.out.println(e.getReason());
            }
        }
    }
}
