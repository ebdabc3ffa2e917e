// Uses Lockstep's SPIFFE engine and login with go-spiffe. The argument selects a program: checks, server or client.
package main

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"sync/atomic"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/spiffebundle"
	"github.com/spiffe/go-spiffe/v2/federation"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/spiffetls/tlsconfig"
	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
)

type fields = map[string]any

var (
	domain    = spiffeid.RequireTrustDomainFromString("example.org")
	api       = os.Getenv("LOCKSTEP_ADDR") + "/v1/"
	mount     = os.Getenv("MOUNT")
	bundleURL = api + mount + "/trust_bundle/web"
	apiRoots  = x509.NewCertPool()
	apiClient = newClient()
)

func main() {
	apiRoots.AppendCertsFromPEM(get(os.ReadFile(os.Getenv("LOCKSTEP_CACERT"))))
	switch os.Args[1] {
	case "checks":
		checkSVIDs()
		checkFederation()
	case "server":
		serve()
	case "client":
		converse(os.Args[2], get(os.Create(os.Args[3])))
	}
}

func checkSVIDs() {
	bundle := get(federation.FetchBundle(context.Background(), domain, bundleURL, federation.WithWebPKIRoots(apiRoots)))
	_, hasSequence := bundle.SequenceNumber()
	hint, _ := bundle.RefreshHint()
	check("go-spiffe reads the bundle endpoint", hasSequence && hint == time.Hour)
	for _, key := range []crypto.Signer{newKey(), get(rsa.GenerateKey(rand.Reader, 2048))} {
		id, _, err := x509svid.Verify(mint("web", key).Certificates, bundle)
		must(err)
		check(fmt.Sprintf("go-spiffe verifies an X.509-SVID with a %T", key), id == workload("web"))
	}
	var minted struct{ Token string }
	call("POST", "spiffe/role/any/mintjwt", fields{"audience": "api", "workload": fields{"name": "web"}}, &minted)
	check("go-spiffe verifies a JWT-SVID", get(jwtsvid.ParseAndValidate(minted.Token, bundle, []string{"api"})).ID == workload("web"))
}

// Serves the bundle of another trust domain with both profiles, and logs in with an SVID of that domain.
func checkFederation() {
	other := spiffeid.RequireTrustDomainFromString("other.org")
	rootKey, leafKey := newKey(), newKey()
	root := sign(other.ID(), rootKey, nil, rootKey)
	id := spiffeid.RequireFromPath(other, "/server")
	svid := &x509svid.SVID{ID: id, Certificates: []*x509.Certificate{sign(id, leafKey, root, rootKey)}, PrivateKey: leafKey}
	bundle := spiffebundle.FromX509Authorities(other, []*x509.Certificate{root})
	bootstrap := string(get(bundle.Marshal()))
	must(bundle.AddJWTAuthority("k", newKey().Public()))
	bundle.SetSequenceNumber(7)
	bundle.SetRefreshHint(time.Minute)

	handler := get(federation.NewHandler(other, bundle))
	web := httptest.NewTLSServer(handler)
	listener := get(tls.Listen("tcp", "127.0.0.1:0", tlsconfig.TLSServerConfig(svid)))
	go http.Serve(listener, handler)
	for _, settings := range []fields{
		{"profile": "https_web_bundle", "endpoint_url": web.URL, "endpoint_root_ca_truststore_pem": encode("CERTIFICATE", web.Certificate().Raw)},
		{"profile": "https_spiffe_bundle", "endpoint_url": "https://" + listener.Addr().String(), "endpoint_spiffe_id": id.String(), "bundle": bootstrap},
	} {
		call("POST", "spiffe/federation/other.org", settings, nil)
		var bundles struct {
			Domains map[string]json.RawMessage `json:"trust_domains"`
		}
		call("GET", "spiffe/trust_bundle/map", nil, &bundles)
		check(fmt.Sprint("Lockstep fetches a bundle with ", settings["profile"]), get(spiffebundle.Parse(other, bundles.Domains["other.org"])).Equal(bundle))
	}

	call("POST", "sys/auth/spiffe", fields{"type": "spiffe"}, nil)
	call("POST", "auth/spiffe/config", fields{"trust_domain": "other.org", "profile": "local", "mount": "spiffe"}, nil)
	call("POST", "auth/spiffe/role/server", fields{"workload_id_patterns": "server"}, nil)
	client := newClient(tls.Certificate{Certificate: [][]byte{svid.Certificates[0].Raw}, PrivateKey: leafKey})
	check("a federated workload logs in", get(client.Post(api+"auth/spiffe/login", "application/json", nil)).StatusCode == 200)
}

// source renews an SVID and follows the bundle endpoint, as an agent would. It ignores the roots in the minting response,
// so a root that signs before it was published fails a handshake.
type source struct {
	svid    atomic.Pointer[x509svid.SVID]
	bundles *spiffebundle.Set
}

func (s *source) GetX509SVID() (*x509svid.SVID, error)         { return s.svid.Load(), nil }
func (s *source) NextRefresh(hint time.Duration) time.Duration { return hint }
func (s *source) OnUpdate(bundle *spiffebundle.Bundle)         { s.bundles.Add(bundle) }
func (s *source) OnError(err error)                            { log.Fatal(err) }

func newSource(name string) *source {
	roots := federation.WithWebPKIRoots(apiRoots)
	s := &source{bundles: spiffebundle.NewSet(get(federation.FetchBundle(context.Background(), domain, bundleURL, roots)))}
	s.svid.Store(mint(name, newKey()))
	go federation.WatchBundle(context.Background(), domain, bundleURL, s, roots)
	go func() {
		for range time.Tick(time.Second) {
			s.svid.Store(mint(name, newKey()))
		}
	}()
	return s
}

// Prints its address, and echoes the data of each connection.
func serve() {
	s := newSource("server")
	listener := get(tls.Listen("tcp", "127.0.0.1:0", tlsconfig.MTLSServerConfig(s, s.bundles, tlsconfig.AuthorizeID(workload("client")))))
	fmt.Println(listener.Addr())
	for {
		connection := get(listener.Accept())
		get(io.Copy(connection, connection))
		connection.Close()
	}
}

// Connects repeatedly, until both sides have used three CAs and two roots. Any failed handshake ends the program.
// Writes each certificate of the server to samples, as a line of JSON for other verifiers.
func converse(address string, samples io.Writer) {
	s := newSource("client")
	config := tlsconfig.MTLSClientConfig(s, s.bundles, tlsconfig.AuthorizeID(workload("server")))
	own, peer, handshakes := newSigners(), newSigners(), 0
	var sampled *x509.Certificate
	for ; !own.hasRotated() || !peer.hasRotated(); handshakes++ {
		own.add(s.svid.Load().Certificates)
		connection := get(tls.Dial("tcp", address, config))
		// In TLS 1.3, only a read shows that the server accepted the client's certificate.
		get(connection.Write([]byte{1}))
		get(io.ReadFull(connection, make([]byte, 1)))
		chain := connection.ConnectionState().PeerCertificates
		peer.add(chain)
		if !chain[0].Equal(sampled) {
			sampled = chain[0]
			roots := get(s.bundles.GetX509BundleForTrustDomain(domain)).X509Authorities()
			must(json.NewEncoder(samples).Encode(fields{"chain": encodeAll(chain), "roots": encodeAll(roots), "atSeconds": time.Now().Unix()}))
		}
		must(connection.Close())
		time.Sleep(20 * time.Millisecond)
	}
	fmt.Printf("ok   %s: %d mutual TLS handshakes with %d CAs and %d roots\n", mount, handshakes, len(peer.cas), len(peer.roots))
}

// signers holds the key identifiers of the CAs that signed a workload's SVIDs, and of their roots.
type signers struct{ cas, roots map[string]bool }

func newSigners() signers { return signers{map[string]bool{}, map[string]bool{}} }

func (s signers) add(chain []*x509.Certificate) {
	s.cas[string(chain[0].AuthorityKeyId)] = true
	s.roots[string(chain[len(chain)-1].AuthorityKeyId)] = true
}

func (s signers) hasRotated() bool { return len(s.cas) >= 3 && len(s.roots) >= 2 }

func mint(name string, key crypto.Signer) *x509svid.SVID {
	csr := encode("CERTIFICATE REQUEST", get(x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)))
	var minted struct{ Certificate string }
	call("POST", mount+"/role/any/mintx509", fields{"csr": csr, "workload": fields{"name": name}}, &minted)
	return get(x509svid.Parse([]byte(minted.Certificate), []byte(encode("PRIVATE KEY", get(x509.MarshalPKCS8PrivateKey(key))))))
}

// Returns a leaf, or a root if issuer is nil.
func sign(id spiffeid.ID, key crypto.Signer, issuer *x509.Certificate, issuerKey crypto.Signer) *x509.Certificate {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), URIs: []*url.URL{id.URL()}, KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	if issuer == nil {
		template.IsCA, template.KeyUsage, template.Subject = true, x509.KeyUsageCertSign, pkix.Name{CommonName: "root"}
		issuer = template
	}
	return get(x509.ParseCertificate(get(x509.CreateCertificate(rand.Reader, template, issuer, key.Public(), issuerKey))))
}

// Sends a request, and decodes the response's data into result unless that is nil.
func call(method, path string, body fields, result any) {
	request := get(http.NewRequest(method, api+path, nil))
	if body != nil {
		request = get(http.NewRequest(method, api+path, bytes.NewReader(get(json.Marshal(body)))))
	}
	request.Header.Set("X-Vault-Token", os.Getenv("LOCKSTEP_TOKEN"))
	response := get(apiClient.Do(request))
	defer response.Body.Close()
	text := get(io.ReadAll(response.Body))
	if response.StatusCode >= 300 {
		log.Fatalf("%s: %s", path, text)
	}
	if result != nil {
		must(json.Unmarshal(text, &struct{ Data any }{result}))
	}
}

func newClient(certificates ...tls.Certificate) *http.Client {
	return &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: apiRoots, Certificates: certificates}}}
}

func workload(name string) spiffeid.ID { return spiffeid.RequireFromSegments(domain, name) }

func newKey() crypto.Signer { return get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

func encode(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}

func encodeAll(certificates []*x509.Certificate) (text string) {
	for _, certificate := range certificates {
		text += encode("CERTIFICATE", certificate.Raw)
	}
	return text
}

func check(name string, isMet bool) {
	if !isMet {
		log.Fatal("FAIL ", name)
	}
	fmt.Println("ok  ", name)
}

func get[T any](value T, err error) T {
	must(err)
	return value
}

func must(err error) {
	if err != nil {
		log.Panic(err)
	}
}
