// Calls the Vault backend of step-ca (cas/vaultcas) the way step-ca does when it runs as a registration authority. The backend is
// unmodified, and signs with an intermediate CA.
package main

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	vault "github.com/hashicorp/vault/api"
	"github.com/smallstep/certificates/cas/apiv1"
	"github.com/smallstep/certificates/cas/vaultcas"
)

type fields = map[string]any

const name = "web.example.com"

func main() {
	build, _ := debug.ReadBuildInfo()
	for _, used := range build.Deps {
		if used.Path == "github.com/smallstep/certificates" {
			fmt.Println("version", strings.TrimPrefix(used.Version, "v"))
		}
	}
	admin := get(vault.NewClient(nil)).Logical()
	root, secretID := setUp(admin)
	// Unset VAULT_TOKEN, so that only the login can authorize the backend.
	must(os.Unsetenv("VAULT_TOKEN"))
	approle := fields{"roleID": "step-ca", "secretID": secretID}

	check("approle login and root certificate", func() {
		authority := get(connect(root, "approle", approle).GetCertificateAuthority(nil))
		require(authority.RootCertificate.Equal(root), "the root differs")
		require(len(authority.IntermediateCertificates) == 1, "the intermediate is missing")
	})
	check("kubernetes login", func() {
		issue(connect(root, "kubernetes", fields{"role": "step-ca", "tokenPath": filepath.Join(os.Getenv("FIXTURES"), "jwt")}), root, newEcKey())
	})
	_, edKey, _ := ed25519.GenerateKey(nil)
	for kind, key := range map[string]crypto.Signer{"ec": newEcKey(), "rsa": get(rsa.GenerateKey(rand.Reader, 2048)), "ed25519": edKey} {
		check("sign with a key of type "+kind, func() { issue(connect(root, "approle", approle), root, key) })
	}
	check("revoke", func() {
		backend := connect(root, "approle", approle)
		serial := issue(backend, root, newEcKey()).SerialNumber
		get(backend.RevokeCertificate(&apiv1.RevokeCertificateRequest{SerialNumber: serial.String()}))
		crl := get(x509.ParseRevocationList(decode(get(admin.Read("step-ca/cert/crl")).Data["certificate"])))
		isListed := func(entry x509.RevocationListEntry) bool { return entry.SerialNumber.Cmp(serial) == 0 }
		require(slices.ContainsFunc(crl.RevokedCertificateEntries, isListed), "the CRL lacks the certificate")
	})
}

// Mounts an intermediate of the fixtures' root CA, and adds the logins. Returns the root and an AppRole secret ID.
func setUp(admin *vault.Logical) (*x509.Certificate, any) {
	write := func(path string, body fields) fields {
		if secret := get(admin.Write(path, body)); secret != nil {
			return secret.Data
		}
		return nil
	}
	write("sys/mounts/step-ca", fields{"type": "pki"})
	csr := write("step-ca/intermediate/generate/internal", fields{"common_name": "step-ca", "key_type": "ec"})["csr"]
	signed := write("pki/root/sign-intermediate", fields{"csr": csr, "common_name": "step-ca", "ttl": "100h", "format": "pem_bundle"})
	write("step-ca/intermediate/set-signed", fields{"certificate": signed["certificate"]})
	write("step-ca/roles/default", fields{"allow_any_name": true, "key_type": "any"})
	write("sys/policies/acl/step-ca", fields{"policy": `path "step-ca/*" { capabilities = ["read", "update"] }`})
	write("auth/approle/role/step-ca", fields{"token_policies": "step-ca"})
	write("auth/approle/role/step-ca/role-id", fields{"role_id": "step-ca"})
	write("auth/kubernetes/role/step-ca", fields{"token_policies": "step-ca", "bound_service_account_names": "web", "bound_service_account_namespaces": "shop"})
	return get(x509.ParseCertificate(decode(signed["issuing_ca"]))), write("auth/approle/role/step-ca/secret-id", nil)["secret_id"]
}

func connect(root *x509.Certificate, authType string, authOptions fields) *vaultcas.VaultCAS {
	return get(vaultcas.New(context.Background(), apiv1.Options{
		CertificateAuthority:            os.Getenv("VAULT_ADDR"),
		CertificateAuthorityFingerprint: fmt.Sprintf("%x", sha256.Sum256(root.Raw)),
		Config:                          get(json.Marshal(fields{"pkiMountPath": "step-ca", "authType": authType, "authOptions": authOptions})),
	}))
}

// Requests a certificate, and verifies it with the chain that the backend returns.
func issue(backend *vaultcas.VaultCAS, root *x509.Certificate, key crypto.Signer) *x509.Certificate {
	template := &x509.CertificateRequest{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}}
	csr := get(x509.ParseCertificateRequest(get(x509.CreateCertificateRequest(rand.Reader, template, key))))
	issued := get(backend.CreateCertificate(&apiv1.CreateCertificateRequest{CSR: csr, Lifetime: time.Hour}))
	options := x509.VerifyOptions{DNSName: name, Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	options.Roots.AddCert(root)
	for _, link := range issued.CertificateChain {
		options.Intermediates.AddCert(link)
	}
	get(issued.Certificate.Verify(options))
	return issued.Certificate
}

func newEcKey() crypto.Signer {
	return get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
}

func decode(text any) []byte {
	block, _ := pem.Decode([]byte(text.(string)))
	return block.Bytes
}

func check(name string, work func()) {
	defer func() {
		if fault := recover(); fault != nil {
			fmt.Printf("FAIL %s: %s\n", name, strings.ReplaceAll(fmt.Sprint(fault), "\n", " "))
		}
	}()
	work()
	fmt.Println("ok", name)
}

func require(condition bool, problem string) {
	if !condition {
		panic(problem)
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func get[T any](value T, err error) T {
	must(err)
	return value
}
