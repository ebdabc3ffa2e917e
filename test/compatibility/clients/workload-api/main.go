// Uses the agent's sockets with go-spiffe, and connects to an Envoy that has its certificates from one of them.
//
// Arguments: the directory of the workloads, and the paths of Envoy's listeners that trust ROOTCA and ALL.
// With "converse" in place of the first address, it connects to the second until its input ends.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/spiffe/go-spiffe/v2/proto/spiffe/workload"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/spiffetls/tlsconfig"
	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

var (
	ctx     = context.Background()
	web     = spiffeid.RequireFromString("spiffe://example.org/web")
	envoy   = spiffeid.RequireFromString("spiffe://example.org/envoy")
	partner = spiffeid.RequireFromString("spiffe://other.org/partner")
)

func main() {
	if os.Args[2] == "converse" {
		converse(os.Args[3])
		return
	}
	checkX509()
	checkJWT()
	checkEnvoy(os.Args[2], os.Args[3])
}

func checkX509() {
	fetched := get(workloadapi.FetchX509Context(ctx, at("web")))
	id, _, err := x509svid.Verify(fetched.DefaultSVID().Certificates, fetched.Bundles)
	check("go-spiffe verifies the X.509-SVID", err == nil && id == web)
	bundles := get(workloadapi.FetchX509Bundles(ctx, at("web")))
	id, _, err = x509svid.Verify(get(workloadapi.FetchX509SVID(ctx, at("partner"))).Certificates, bundles)
	check("a federated bundle verifies its own domain", err == nil && id == partner && fetched.Bundles.Has(id.TrustDomain()))
	_, _, err = x509svid.Verify(get(workloadapi.FetchX509SVID(ctx, at("forger"))).Certificates, bundles)
	check("a federated root cannot sign for our domain", err != nil)
}

func checkJWT() {
	token := func(name string) string {
		return get(workloadapi.FetchJWTSVID(ctx, jwtsvid.Params{Audience: "a", ExtraAudiences: []string{"b"}}, at(name))).Marshal()
	}
	svid := get(jwtsvid.ParseAndValidate(token("web"), get(workloadapi.FetchJWTBundles(ctx, at("web"))), []string{"b"}))
	check("go-spiffe verifies the JWT-SVID", svid.ID == web)
	check("the agent validates a federated JWT-SVID", get(workloadapi.ValidateJWTSVID(ctx, token("partner"), "a", at("web"))).ID == partner)
	_, err := workloadapi.ValidateJWTSVID(ctx, token("forger"), "a", at("web"))
	check("the agent rejects a federated key for our domain", status.Code(err) == codes.InvalidArgument)

	client := workload.NewSpiffeWorkloadAPIClient(get(grpc.NewClient(address("web"), grpc.WithTransportCredentials(insecure.NewCredentials()))))
	request := &workload.ValidateJWTSVIDRequest{Audience: "a", Svid: svid.Marshal()}
	_, err = client.ValidateJWTSVID(ctx, request)
	check("a call without the header is refused", status.Code(err) == codes.InvalidArgument)
	claims := get(client.ValidateJWTSVID(metadata.AppendToOutgoingContext(ctx, "workload.spiffe.io", "true"), request)).Claims
	check("the agent returns every claim", reflect.DeepEqual(claims.AsMap(), svid.Claims))
}

func checkEnvoy(own, all string) {
	source := newSource("web")
	config := tlsconfig.MTLSClientConfig(source, source, tlsconfig.AuthorizeID(envoy))
	serials, count := map[string]bool{}, 0
	for ; len(serials) < 3; count++ {
		serials[get(connect(own, config))[0].SerialNumber.String()] = true
		get(connect(all, config))
		time.Sleep(20 * time.Millisecond)
	}
	check(fmt.Sprintf("%d connections to each listener of Envoy, with %d certificates", count, len(serials)), true)

	accepts := func(address, name string) bool {
		_, err := connect(address, tlsconfig.MTLSClientConfig(newSource(name), source, tlsconfig.AuthorizeID(envoy)))
		return err == nil
	}
	check("only ALL accepts a federated peer", accepts(all, "partner") && !accepts(own, "partner"))
	check("Envoy rejects a federated root for our domain", !accepts(all, "forger") && !accepts(own, "forger"))
}

// Connects repeatedly, and then prints how many certificates each side has used. Any failed connection ends the program.
func converse(address string) {
	var isDone atomic.Bool
	go func() {
		io.Copy(io.Discard, os.Stdin)
		isDone.Store(true)
	}()
	source := newSource("web")
	config := tlsconfig.MTLSClientConfig(source, source, tlsconfig.AuthorizeID(envoy))
	seen, counts, connections := map[string]bool{}, map[string]map[string]int{"client": {}, "envoy": {}}, 0
	note := func(side string, chain []*x509.Certificate) {
		ids := map[string][]byte{"leaves": chain[0].SubjectKeyId, "intermediates": chain[0].AuthorityKeyId, "roots": chain[len(chain)-1].AuthorityKeyId}
		for kind, id := range ids {
			if key := side + string(id); !seen[key] {
				seen[key] = true
				counts[side][kind]++
			}
		}
	}
	for ; !isDone.Load(); connections++ {
		note("client", get(source.GetX509SVID()).Certificates)
		note("envoy", get(connect(address, config)))
		time.Sleep(20 * time.Millisecond)
	}
	json.NewEncoder(os.Stdout).Encode(map[string]any{"connections": connections, "client": counts["client"], "envoy": counts["envoy"]})
}

// Returns the server's certificates.
func connect(address string, config *tls.Config) ([]*x509.Certificate, error) {
	connection, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Minute}, "unix", address, config)
	if err != nil {
		return nil, err
	}
	defer connection.Close()
	// In TLS 1.3, only a read shows that the server accepted the client's certificate.
	if _, err = connection.Write([]byte{1}); err == nil {
		_, err = io.ReadFull(connection, make([]byte, 1))
	}
	return connection.ConnectionState().PeerCertificates, err
}

func address(name string) string { return "unix://" + os.Args[1] + "/" + name + "/socket" }

func at(name string) workloadapi.ClientOption { return workloadapi.WithAddr(address(name)) }

func newSource(name string) *workloadapi.X509Source {
	return get(workloadapi.NewX509Source(ctx, workloadapi.WithClientOptions(at(name))))
}

func check(name string, isMet bool) {
	if !isMet {
		log.Fatal("FAIL ", name)
	}
	fmt.Println("ok  ", name)
}

func get[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}
