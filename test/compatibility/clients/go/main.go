// Checks with HashiCorp's Go module, against the server in VAULT_ADDR, VAULT_CACERT and VAULT_TOKEN.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strings"

	"github.com/hashicorp/vault/api"
)

var ctx = context.Background()

type check struct {
	name string
	run  func(*api.Client) error
}

func main() {
	fmt.Println("version", version())
	config := api.DefaultConfig()
	config.ReadYourWrites = true
	client, err := api.NewClient(config)
	if err != nil {
		fmt.Println("FAIL client:", err)
		return
	}
	for _, one := range []check{
		{"mount", mount}, {"kv 2", kv}, {"kv 1", kv1}, {"logical list", list}, {"missing is nil", missing}, {"policy", policy},
		{"token create and renew", token}, {"token's lifetime watcher", watch}, {"approle login", appRole}, {"wrapping", wrapping},
		{"health and seal status", health}, {"snapshot", snapshot}, {"capabilities", capabilities}, {"read your writes", readYourWrites},
	} {
		if one.name == "read your writes" && os.Getenv("SERVER") == "openbao" {
			fmt.Println("skip read your writes: OpenBao 2.6 sends no X-Vault-Index")
		} else if err := one.run(client); err != nil {
			fmt.Printf("FAIL %s: %s\n", one.name, strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Println("ok", one.name)
		}
	}
}

// Returns the version of the Vault API module that go.mod pins.
func version() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, used := range info.Deps {
			if used.Path == "github.com/hashicorp/vault/api" {
				return strings.TrimPrefix(used.Version, "v")
			}
		}
	}
	return "unknown"
}

func mount(client *api.Client) error {
	if err := client.Sys().Mount("go-2", &api.MountInput{Type: "kv-v2"}); err != nil {
		return err
	}
	if err := client.Sys().Mount("go-1", &api.MountInput{Type: "kv"}); err != nil {
		return err
	}
	mounts, err := client.Sys().ListMounts()
	return expect(err, mounts["go-2/"] != nil, "the mount is not listed")
}

func kv(client *api.Client) error {
	engine := client.KVv2("go-2")
	if _, err := engine.Put(ctx, "app", map[string]any{"user": "a"}); err != nil {
		return err
	}
	if _, err := engine.Patch(ctx, "app", map[string]any{"password": "b"}); err != nil {
		return err
	}
	secret, err := engine.Get(ctx, "app")
	if err != nil {
		return err
	}
	return expect(nil, secret.Data["user"] == "a" && secret.VersionMetadata.Version == 2, "unexpected secret")
}

func kv1(client *api.Client) error {
	if err := client.KVv1("go-1").Put(ctx, "app", map[string]any{"a": "b"}); err != nil {
		return err
	}
	secret, err := client.KVv1("go-1").Get(ctx, "app")
	return expect(err, secret != nil && secret.Data["a"] == "b", "unexpected secret")
}

func list(client *api.Client) error {
	found, err := client.Logical().List("go-2/metadata")
	return expect(err, found != nil && fmt.Sprint(found.Data["keys"]) == "[app]", "unexpected list")
}

func missing(client *api.Client) error {
	found, err := client.Logical().Read("go-2/data/nothing")
	return expect(err, found == nil, "expected no secret")
}

func policy(client *api.Client) error {
	if err := client.Sys().PutPolicy("go", `path "go-2/*" { capabilities = ["read"] }`); err != nil {
		return err
	}
	text, err := client.Sys().GetPolicy("go")
	return expect(err, strings.Contains(text, "go-2"), "unexpected policy")
}

func token(client *api.Client) error {
	created, err := client.Auth().Token().Create(&api.TokenCreateRequest{Policies: []string{"go"}, TTL: "1h"})
	if err != nil {
		return err
	}
	_, err = client.Auth().Token().Renew(created.Auth.ClientToken, 600)
	return err
}

func watch(client *api.Client) error {
	created, err := client.Auth().Token().Create(&api.TokenCreateRequest{Policies: []string{"go"}, TTL: "1h"})
	if err != nil {
		return err
	}
	own, err := client.Clone()
	if err != nil {
		return err
	}
	own.SetToken(created.Auth.ClientToken)
	watcher, err := own.NewLifetimeWatcher(&api.LifetimeWatcherInput{Secret: created})
	if err != nil {
		return err
	}
	go watcher.Start()
	defer watcher.Stop()
	select {
	case renewal := <-watcher.RenewCh():
		return expect(nil, renewal.Secret.Auth.Renewable, "token is no longer renewable")
	case err := <-watcher.DoneCh():
		return expect(err, false, "watcher stopped before the first renewal")
	}
}

func appRole(client *api.Client) error {
	if err := client.Sys().EnableAuthWithOptions("go-role", &api.EnableAuthOptions{Type: "approle"}); err != nil {
		return err
	}
	if _, err := client.Logical().Write("auth/go-role/role/web", map[string]any{"token_policies": "go"}); err != nil {
		return err
	}
	role, err := client.Logical().Read("auth/go-role/role/web/role-id")
	if err != nil {
		return err
	}
	secret, err := client.Logical().Write("auth/go-role/role/web/secret-id", nil)
	if err != nil {
		return err
	}
	login, err := client.Logical().Write("auth/go-role/login", map[string]any{
		"role_id": role.Data["role_id"], "secret_id": secret.Data["secret_id"],
	})
	return expect(err, login != nil && login.Auth.ClientToken != "", "login returned no token")
}

func wrapping(client *api.Client) error {
	own, err := client.Clone()
	if err != nil {
		return err
	}
	own.SetToken(client.Token())
	own.SetWrappingLookupFunc(func(string, string) string { return "60s" })
	wrapped, err := own.Logical().Read("go-2/data/app")
	if err != nil {
		return err
	}
	secret, err := client.Logical().Unwrap(wrapped.WrapInfo.Token)
	return expect(err, secret != nil && secret.Data["data"] != nil, "nothing was wrapped")
}

func health(client *api.Client) error {
	now, err := client.Sys().Health()
	if err != nil {
		return err
	}
	seal, err := client.Sys().SealStatus()
	return expect(err, now.Initialized && !seal.Sealed, "server is sealed or uninitialized")
}

func snapshot(client *api.Client) error {
	var file bytes.Buffer
	return expect(client.Sys().RaftSnapshot(&file), true, "")
}

func capabilities(client *api.Client) error {
	may, err := client.Sys().CapabilitiesSelf("go-2/data/app")
	return expect(err, fmt.Sprint(may) == "[root]", fmt.Sprint(may))
}

func readYourWrites(client *api.Client) error {
	var states []string
	recorder := client.WithResponseCallbacks(api.RecordState(new(string)), func(response *api.Response) {
		states = append(states, response.Header.Get(api.HeaderIndex))
	})
	if _, err := recorder.Logical().Write("go-1/next", map[string]any{"a": "c"}); err != nil {
		return err
	}
	if len(states) == 0 || states[0] == "" {
		return errors.New("the write returned no X-Vault-Index")
	}
	if _, err := api.ParseReplicationState(states[0], nil); err != nil {
		return err
	}
	found, err := client.WithRequestCallbacks(api.RequireState(states[0])).Logical().Read("go-1/next")
	return expect(err, found != nil && found.Data["a"] == "c", "stale read after write")
}

func expect(err error, holds bool, otherwise string) error {
	if err != nil || holds {
		return err
	}
	return errors.New(otherwise)
}
