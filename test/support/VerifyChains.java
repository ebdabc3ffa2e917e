// Verifies certificate chains as Java's TLS client does. See verify-chains.ts.
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.security.cert.PKIXBuilderParameters;
import java.security.cert.X509Certificate;
import java.util.Date;
import javax.net.ssl.CertPathTrustManagerParameters;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;

public class VerifyChains {
  /** Takes three arguments for each chain: its file, the file of the roots, and a Unix time. */
  public static void main(String[] args) throws Exception {
    for (int at = 0; at < args.length; at += 3) {
      var roots = KeyStore.getInstance("PKCS12");
      roots.load(null, null);
      for (var root : read(args[at + 1])) roots.setCertificateEntry(root.getSerialNumber().toString(), root);
      var parameters = new PKIXBuilderParameters(roots, null);
      parameters.setRevocationEnabled(false);
      parameters.setDate(new Date(Long.parseLong(args[at + 2]) * 1000));
      var factory = TrustManagerFactory.getInstance("PKIX");
      factory.init(new CertPathTrustManagerParameters(parameters));
      ((X509TrustManager) factory.getTrustManagers()[0]).checkServerTrusted(read(args[at]), "ECDHE_ECDSA");
    }
  }

  static X509Certificate[] read(String file) throws Exception {
    try (var input = Files.newInputStream(Path.of(file))) {
      return CertificateFactory.getInstance("X.509").generateCertificates(input).toArray(X509Certificate[]::new);
    }
  }
}
