// Starts Spring Boot with the configuration file in the first argument. For each other argument, it prints a line in base64:
// the value of that property, or for `bundle:NAME`, the certificate of that SSL bundle's key.
import java.nio.charset.StandardCharsets;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.Signature;
import java.util.Base64;
import java.util.List;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.boot.ssl.SslStoreBundle;

public class ReadConfiguration {
  public static void main(String[] args) throws Exception {
    var options = new String[] {"--spring.config.location=" + args[0], "--spring.main.banner-mode=off"};
    try (var context = SpringApplication.run(SslAutoConfiguration.class, options)) {
      for (String name : List.of(args).subList(1, args.length)) {
        byte[] value = name.startsWith("bundle:")
            ? readCertificate(context.getBean(SslBundles.class).getBundle(name.substring(7)).getStores())
            : context.getEnvironment().getRequiredProperty(name).getBytes(StandardCharsets.UTF_8);
        System.out.println(Base64.getEncoder().encodeToString(value));
      }
    }
  }

  private static byte[] readCertificate(SslStoreBundle stores) throws Exception {
    KeyStore store = stores.getKeyStore();
    String alias = store.aliases().nextElement();
    String password = stores.getKeyStorePassword();
    var signature = Signature.getInstance("SHA256withECDSA");
    signature.initSign((PrivateKey) store.getKey(alias, password == null ? null : password.toCharArray()));
    byte[] signed = signature.sign();
    signature.initVerify(store.getCertificate(alias).getPublicKey());
    if (!signature.verify(signed)) throw new IllegalStateException("the key does not match the certificate");
    return store.getCertificate(alias).getEncoded();
  }
}
