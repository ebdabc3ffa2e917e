import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.springframework.core.io.FileSystemResource;
import org.springframework.http.client.ClientHttpRequestFactory;
import org.springframework.vault.authentication.*;
import org.springframework.vault.authentication.AppRoleAuthenticationOptions.*;
import org.springframework.vault.client.*;
import org.springframework.vault.core.*;
import org.springframework.vault.core.VaultKeyValueOperationsSupport.KeyValueBackend;
import org.springframework.vault.core.env.VaultPropertySource;
import org.springframework.vault.core.lease.LeaseEndpoints;
import org.springframework.vault.core.lease.SecretLeaseContainer;
import org.springframework.vault.core.lease.event.AfterSecretLeaseRenewedEvent;
import org.springframework.vault.support.*;

/** Checks with Spring Vault. test/compatibility/clients/runner/fixtures.ts describes the environment. */
public class SpringVault {
  static final VaultEndpoint endpoint = VaultEndpoint.from(System.getenv("VAULT_ADDR"));
  static final ClientHttpRequestFactory http = ClientHttpRequestFactoryFactory.create(new ClientOptions(),
      SslConfiguration.unconfigured().withTrustStore(
          SslConfiguration.KeyStoreConfiguration.of(new FileSystemResource(System.getenv("VAULT_CACERT"))).withStoreType("PEM")));
  static final VaultTemplate vault = connect(new TokenAuthentication(System.getenv("VAULT_TOKEN")));

  public static void main(String[] args) throws Exception {
    System.out.println("version " + versionOf(VaultTemplate.class));
    logins();
    keyValue();
    engines();
    system();
    System.exit(0);
  }

  static void logins() throws Exception {
    var rest = VaultClients.createRestTemplate(endpoint, http);
    var jwt = fixture("jwt");
    var root = VaultToken.of(System.getenv("VAULT_TOKEN"));
    var pull = AppRoleAuthenticationOptions.builder().appRole("app").roleId(RoleId.pull(root)).secretId(SecretId.pull(root));
    check("approle", () -> use(new AppRoleAuthentication(pull.build(), rest)));
    var user = UsernamePasswordAuthenticationOptions.builder().username("ann").password(fixture("password"));
    for (var path : List.of("userpass", "ldap")) check(path, () -> use(new UsernamePasswordAuthentication(user.path(path).build(), rest)));
    check("jwt", () -> use(new JwtAuthentication(JwtAuthenticationOptions.builder().role("app").jwtSupplier(() -> jwt).build(), rest)));
    var pod = KubernetesAuthenticationOptions.builder().role("app").jwtSupplier(() -> jwt);
    check("kubernetes", () -> use(new KubernetesAuthentication(pod.build(), rest)));
    check("token", () -> {
      var token = vault.opsForToken().create(VaultTokenRequest.builder().withPolicy("app").renewable().build()).getToken();
      vault.opsForToken().renew(token);
      use(new LoginTokenAdapter(new TokenAuthentication(token), rest));
      vault.opsForToken().revoke(token);
    });
  }

  /** Logs in and reads a secret from both KV mounts. VaultPropertySource detects each mount's KV version. */
  static void use(ClientAuthentication login) {
    equal(((LoginToken) login.login()).isRenewable(), true);
    equal(new VaultPropertySource(connect(login), "kv1/app").getProperty("password"), "one");
    equal(new VaultPropertySource(connect(login), "kv2/app").getProperty("password"), "two");
  }

  static void keyValue() {
    Map.of("kv1", KeyValueBackend.KV_1, "kv2", KeyValueBackend.KV_2).forEach((mount, version) -> check(mount, () -> {
      var kv = vault.opsForKeyValue(mount, version);
      kv.put("spring/app", Map.of("a", "b"));
      equal(kv.get("spring/app").getData(), Map.of("a", "b"));
      equal(kv.list("spring"), List.of("app"));
      kv.delete("spring/app");
      equal(kv.get("spring/app"), null);
    }));
    check("kv versions and metadata", () -> {
      var kv = vault.opsForVersionedKeyValue("kv2");
      var first = kv.put("spring-versions", Versioned.create(Map.of("a", "b"), Versioned.Version.unversioned())).getVersion();
      equal(vault.opsForKeyValue("kv2", KeyValueBackend.KV_2).patch("spring-versions", Map.of("c", "d")), true);
      kv.delete("spring-versions", first);
      kv.undelete("spring-versions", first);
      equal(kv.get("spring-versions", first).getData(), Map.of("a", "b"));
      var metadata = kv.opsForKeyValueMetadata();
      metadata.put("spring-versions", VaultMetadataRequest.builder().maxVersions(4).deleteVersionAfter(Duration.ofHours(2)).build());
      equal(metadata.get("spring-versions").getDeleteVersionAfter(), Duration.ofHours(2));
      equal(metadata.get("spring-versions").getVersions().size(), 2);
    });
  }

  static void engines() {
    var transit = vault.opsForTransit();
    check("transit encryption", () -> {
      transit.createKey("spring");
      var ciphertext = transit.encrypt("spring", "plain");
      transit.rotate("spring");
      equal(transit.decrypt("spring", transit.rewrap("spring", ciphertext)), "plain");
      equal(transit.getKey("spring").getLatestVersion(), 2);
      var batch = transit.encrypt("spring", List.of(Plaintext.of("a"), Plaintext.of("b")));
      equal(transit.decrypt("spring", List.of(batch.get(1).get())).get(0).getAsString(), "b");
      transit.configureKey("spring", VaultTransitKeyConfiguration.builder().deletionAllowed(true).build());
      transit.deleteKey("spring");
    });
    check("transit signatures", () -> {
      transit.createKey("spring-ec", VaultTransitKeyCreationRequest.ofKeyType("ecdsa-p256"));
      var signature = transit.sign("spring-ec", Plaintext.of("a"));
      equal(transit.verify("spring-ec", Plaintext.of("a"), signature), true);
      equal(transit.verify("spring-ec", Plaintext.of("b"), signature), false);
    });
    check("pki", () -> {
      var pki = vault.opsForPki();
      var bundle = pki.issueCertificate("app", VaultCertificateRequest.create("a.example.com")).getRequiredData();
      equal(bundle.createKeyStore("key").isKeyEntry("key"), true);
      bundle.getX509Certificate().verify(pki.getIssuerCertificate("default").getRequiredData().getX509Certificate().getPublicKey());
      pki.revoke(bundle.getSerialNumber());
      var crl = java.security.cert.CertificateFactory.getInstance("X.509").generateCRL(pki.getCrl(VaultPkiOperations.Encoding.DER));
      equal(crl.isRevoked(bundle.getX509Certificate()), true);
    });
    check("database lease container", () -> {
      var container = new SecretLeaseContainer(vault);
      var lease = awaitRenewal(container);
      container.destroy();
      equal(vault.list("sys/leases/lookup/database/creds/short").stream().anyMatch(lease::endsWith), false);
    });
    // Older versions use sys/renew by default. Only the default policy allows this token to renew.
    if (System.getenv("SERVER").equals("lockstep")) check("database lease renewal at sys/renew", () -> {
      var token = vault.opsForToken().create(VaultTokenRequest.builder().withPolicy("app").build()).getToken();
      var container = new SecretLeaseContainer(connect(new TokenAuthentication(token)));
      container.setLeaseEndpoints(LeaseEndpoints.Legacy);
      awaitRenewal(container);
      container.stop();
      vault.opsForToken().revoke(token);
    });
  }

  /** Leases a database account, and returns the lease's ID after its first renewal. */
  static String awaitRenewal(SecretLeaseContainer container) throws Exception {
    var renewed = new CompletableFuture<String>();
    container.setMinRenewal(Duration.ofSeconds(1));
    container.setExpiryThreshold(Duration.ofSeconds(6));
    container.addErrorListener((event, error) -> renewed.completeExceptionally(error));
    container.addLeaseListener(event -> {
      if (event instanceof AfterSecretLeaseRenewedEvent) renewed.complete(event.getLease().getLeaseId());
    });
    container.requestRenewableSecret("database/creds/short");
    container.afterPropertiesSet();
    container.start();
    return renewed.get(60, TimeUnit.SECONDS);
  }

  static void system() {
    var sys = vault.opsForSys();
    check("mounts", () -> {
      sys.mount("spring", VaultMount.create("transit"));
      equal(sys.getMounts().get("spring/").getType(), "transit");
      sys.unmount("spring");
      sys.authMount("spring", VaultMount.create("userpass"));
      equal(sys.getAuthMounts().get("spring/").getType(), "userpass");
      sys.authUnmount("spring");
    });
    check("policies", () -> {
      var rule = Policy.Rule.builder().path("kv1/*").capabilities(Policy.BuiltinCapabilities.READ).build();
      sys.createOrUpdatePolicy("spring", Policy.of(rule));
      equal(sys.getPolicy("spring").getRule("kv1/*").getCapabilities(), rule.getCapabilities());
      equal(sys.getPolicyNames().contains("spring"), true);
    });
    check("wrapping", () -> {
      var wrapping = vault.opsForWrapping();
      var token = wrapping.rewrap(wrapping.wrap(Map.of("a", "b"), Duration.ofMinutes(5)).getToken()).getToken();
      equal(wrapping.lookup(token).getTtl(), Duration.ofMinutes(5));
      equal(wrapping.read(token).getData(), Map.of("a", "b"));
      equal(wrapping.read(token), null);
    });
    check("health", () -> {
      equal(sys.health().isInitialized(), true);
      equal(sys.getUnsealStatus().isSealed(), false);
    });
  }

  static VaultTemplate connect(ClientAuthentication login) {
    return new VaultTemplate(endpoint, http, new SimpleSessionManager(login));
  }

  interface Work {
    void run() throws Exception;
  }

  static void check(String name, Work work) {
    var service = Map.of("ldap", "LDAP_URL", "database", "POSTGRES_URL").get(name.split(" ")[0]);
    if (service != null && System.getenv(service).isEmpty()) {
      System.out.println("skip " + name);
      return;
    }
    try {
      work.run();
      System.out.println("ok " + name);
    } catch (Exception | AssertionError fault) {
      System.out.println(("FAIL " + name + ": " + fault).replace('\n', ' '));
      fault.printStackTrace();
    }
  }

  static void equal(Object actual, Object expected) {
    if (!Objects.equals(actual, expected)) throw new AssertionError("got " + actual + ", expected " + expected);
  }

  static String fixture(String name) throws Exception {
    return Files.readString(Path.of(System.getenv("FIXTURES"), name));
  }

  /** The version in the name of the class's jar. */
  static String versionOf(Class<?> type) {
    return type.getProtectionDomain().getCodeSource().getLocation().getPath().replaceAll(".*-|\\.jar$", "");
  }
}
