// Uses the socket in SPIFFE_ENDPOINT_SOCKET with java-spiffe, and prints the ID of each SVID that it has verified.
import io.spiffe.svid.jwtsvid.JwtSvid;
import io.spiffe.svid.x509svid.X509SvidValidator;
import io.spiffe.workloadapi.DefaultJwtSource;
import io.spiffe.workloadapi.DefaultWorkloadApiClient;
import io.spiffe.workloadapi.DefaultX509Source;
import java.util.Set;

public class JavaSpiffe {
  public static void main(String[] arguments) throws Exception {
    try (var x509 = DefaultX509Source.newSource();
        var jwt = DefaultJwtSource.newSource();
        var client = DefaultWorkloadApiClient.newClient()) {
      var svid = x509.getX509Svid();
      X509SvidValidator.verifyChain(svid.getChain(), x509);
      var token = jwt.fetchJwtSvid("a").getToken();
      var verified = JwtSvid.parseAndValidate(token, jwt, Set.of("a"));
      var validated = client.validateJwtSvid(token, "a");
      System.out.println(svid.getSpiffeId() + " " + verified.getSpiffeId() + " " + validated.getSpiffeId());
    }
  }
}
