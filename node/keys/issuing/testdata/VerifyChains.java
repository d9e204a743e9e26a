import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.InputStreamReader;
import java.security.cert.CertPathValidator;
import java.security.cert.CertificateFactory;
import java.security.cert.PKIXParameters;
import java.security.cert.TrustAnchor;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Set;

/** Reads one chain per line (certificates in Base64, the root first), and answers "valid" or the reason why it is not. */
public class VerifyChains {
    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in));
        var factory = CertificateFactory.getInstance("X.509");
        for (String line; (line = in.readLine()) != null; ) {
            try {
                var path = new ArrayList<X509Certificate>();
                for (String text : line.split(" ")) {
                    path.add(0, (X509Certificate) factory.generateCertificate(new ByteArrayInputStream(Base64.getDecoder().decode(text))));
                }
                var parameters = new PKIXParameters(Set.of(new TrustAnchor(path.remove(path.size() - 1), null)));
                parameters.setRevocationEnabled(false);
                parameters.setPolicyQualifiersRejected(false);
                CertPathValidator.getInstance("PKIX").validate(factory.generateCertPath(path), parameters);
                System.out.println("valid");
            } catch (Exception e) {
                System.out.println(e.toString().replaceAll("\\s", " "));
            }
        }
    }
}
