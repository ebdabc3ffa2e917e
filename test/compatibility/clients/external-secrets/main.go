// Calls the Vault provider of External Secrets Operator the way the operator's controllers do. The provider is unmodified. Kubernetes is
// absent: the Secrets that hold the credentials come from the fixture files.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"

	esv1 "github.com/external-secrets/external-secrets/apis/externalsecrets/v1"
	"github.com/external-secrets/external-secrets/apis/externalsecrets/v1alpha1"
	"github.com/external-secrets/external-secrets/providers/v1/vault"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

var ctx = context.Background()

// The `auth` section of a SecretStore, for each method.
var logins = [][2]string{
	{"approle", `{"appRole": {"path": "approle", "roleId": "app", "secretRef": {"name": "secret-id", "key": "v"}}}`},
	{"kubernetes", `{"kubernetes": {"mountPath": "kubernetes", "role": "app", "secretRef": {"name": "jwt", "key": "v"}}}`},
	{"jwt", `{"jwt": {"path": "jwt", "role": "app", "secretRef": {"name": "jwt", "key": "v"}}}`},
	{"userpass", `{"userPass": {"path": "userpass", "username": "ann", "secretRef": {"name": "password", "key": "v"}}}`},
	{"ldap", `{"ldap": {"path": "ldap", "username": "ann", "secretRef": {"name": "password", "key": "v"}}}`},
	{"cert", `{"cert": {"path": "cert", "clientCert": {"name": "client.pem", "key": "v"}, "secretRef": {"name": "client.key", "key": "v"}}}`},
}

type ref = esv1.ExternalSecretDataRemoteRef

func main() {
	build, _ := debug.ReadBuildInfo()
	for _, used := range build.Deps {
		if strings.HasSuffix(used.Path, "providers/v1/vault") {
			fmt.Println("version commit", used.Version[len(used.Version)-12:])
		}
	}
	// Unset VAULT_TOKEN, or the provider would use that root token instead of logging in.
	must(os.Unsetenv("VAULT_TOKEN"))
	// The provider needs a kubeconfig to start, but sends no requests to Kubernetes here.
	must(os.WriteFile("kubeconfig", []byte(`{"current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c"}}],
		"clusters": [{"name": "c", "cluster": {"server": "http://127.0.0.1:1"}}]}`), 0o600))
	must(os.Setenv("KUBECONFIG", "kubeconfig"))

	for _, login := range logins {
		check(login[0]+" login", "2", login[1], func(store esv1.SecretsClient) {
			equal(get(store.Validate()), esv1.ValidationResultReady)
			equal(string(get(store.GetSecret(ctx, ref{Key: "app", Property: "password"}))), "two")
		})
	}
	for _, version := range []string{"1", "2"} {
		check("kv "+version+": push, read and delete", version, logins[0][1], pushAndDelete)
	}
	check("find by name and by tag", "2", logins[0][1], func(store esv1.SecretsClient) {
		push(store, "eso/deep/found", "a")
		equal(len(get(store.GetAllSecrets(ctx, esv1.ExternalSecretFind{Name: &esv1.FindName{RegExp: "deep/found$"}}))), 1)
		equal(len(get(store.GetAllSecrets(ctx, esv1.ExternalSecretFind{Tags: map[string]string{"managed-by": "external-secrets"}}))), 1)
	})
	check("older version and metadata", "2", logins[0][1], func(store esv1.SecretsClient) {
		push(store, "eso/versions", "a")
		push(store, "eso/versions", "b")
		equal(string(get(store.GetSecret(ctx, ref{Key: "eso/versions", Property: "p", Version: "1"}))), "a")
		owner := ref{Key: "eso/versions", Property: "managed-by", MetadataPolicy: esv1.ExternalSecretMetadataPolicyFetch}
		equal(string(get(store.GetSecret(ctx, owner))), "external-secrets")
	})
}

func pushAndDelete(store esv1.SecretsClient) {
	push(store, "eso/pushed", "a")
	remote := push(store, "eso/pushed", "b")
	equal(get(store.SecretExists(ctx, remote)), true)
	equal(string(get(store.GetSecretMap(ctx, ref{Key: "eso/pushed"}))["p"]), "b")
	must(store.DeleteSecret(ctx, remote))
	_, err := store.GetSecret(ctx, ref{Key: "eso/pushed"})
	equal(errors.Is(err, esv1.NoSecretErr), true)
}

func push(store esv1.SecretsClient, key, value string) v1alpha1.PushSecretRemoteRef {
	remote := v1alpha1.PushSecretRemoteRef{RemoteKey: key, Property: "p"}
	secret := &corev1.Secret{Data: map[string][]byte{"v": []byte(value)}}
	must(store.PushSecret(ctx, secret, v1alpha1.PushSecretData{Match: v1alpha1.PushSecretMatch{SecretKey: "v", RemoteRef: remote}}))
	return remote
}

// Runs one check like a reconciliation of the operator: logs in, calls `work`, and revokes the token.
func check(name, kvVersion, auth string, work func(esv1.SecretsClient)) {
	if name == "ldap login" && os.Getenv("LDAP_URL") == "" {
		fmt.Println("skip", name)
		return
	}
	defer func() {
		if fault := recover(); fault != nil {
			fmt.Printf("FAIL %s: %s\n", name, strings.ReplaceAll(fmt.Sprint(fault), "\n", " "))
		}
	}()
	path := "kv" + kvVersion
	spec := &esv1.VaultProvider{
		Server: os.Getenv("VAULT_ADDR"), CABundle: get(os.ReadFile(os.Getenv("VAULT_CACERT"))),
		Path: &path, Version: esv1.VaultKVStoreVersion("v" + kvVersion), ReadYourWrites: true,
	}
	must(json.Unmarshal([]byte(auth), &spec.Auth))
	resource := &esv1.SecretStore{Spec: esv1.SecretStoreSpec{Provider: &esv1.SecretStoreProvider{Vault: spec}}}
	store := get(vault.NewProvider().NewClient(ctx, resource, fixtureSecrets{}, "shop"))
	work(store)
	must(store.Close(ctx))
	fmt.Println("ok", name)
}

// A fake Kubernetes client that serves each fixture file as a Secret, with the content in the data field `v`.
type fixtureSecrets struct{ client.Client }

func (fixtureSecrets) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	value, err := os.ReadFile(filepath.Join(os.Getenv("FIXTURES"), key.Name))
	into.(*corev1.Secret).Data = map[string][]byte{"v": value}
	return err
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

func equal[T comparable](actual, expected T) {
	if actual != expected {
		panic(fmt.Sprintf("got %v, expected %v", actual, expected))
	}
}
