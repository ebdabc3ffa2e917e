"""hvac with every engine and auth method. test/compatibility/clients/runner/fixtures.ts describes the environment."""
import base64
import hashlib
import os
import time
import traceback
from importlib.metadata import version
from pathlib import Path
from urllib.parse import parse_qsl, urljoin, urlparse

import hvac
import requests

client = hvac.Client(url=os.environ["VAULT_ADDR"], token=os.environ["VAULT_TOKEN"], verify=os.environ["VAULT_CACERT"])
kv1, kv2 = client.secrets.kv.v1, client.secrets.kv.v2
fixtures = Path(os.environ["FIXTURES"])
plain = base64.b64encode(b"plain").decode()


def fixture(name):
    return (fixtures / name).read_text()


def raises(expected, call, *args, **options):
    try:
        call(*args, **options)
    except expected:
        return
    raise AssertionError(f"{call.__name__} did not raise {expected.__name__}")


def with_token(token):
    return hvac.Client(url=client.url, token=token, verify=os.environ["VAULT_CACERT"])


def assert_logged_in(login):
    """The token has the rights of the policy `app`, and no more."""
    own = with_token(login["auth"]["client_token"])
    assert own.read("kv1/app")["data"] == {"password": "one"}
    raises(hvac.exceptions.Forbidden, own.sys.list_auth_methods)


def kv_2():
    client.sys.enable_secrets_engine("kv", path="hvac-2", options={"version": "2"})
    if os.environ["SERVER"] == "openbao":
        time.sleep(1)  # it refuses requests while it upgrades the new mount
    at = {"mount_point": "hvac-2", "path": "app/db"}
    kv2.create_or_update_secret(secret={"user": "a"}, **at)
    kv2.patch(secret={"password": "b"}, **at)
    data = kv2.read_secret_version(raise_on_deleted_version=True, **at)["data"]
    assert data["data"] == {"user": "a", "password": "b"} and data["metadata"]["version"] == 2
    assert kv2.read_secret_version(version=1, raise_on_deleted_version=True, **at)["data"]["data"] == {"user": "a"}
    assert kv2.list_secrets(path="", mount_point="hvac-2")["data"]["keys"] == ["app/"]
    kv2.delete_secret_versions(versions=[2], **at)
    kv2.undelete_secret_versions(versions=[2], **at)
    kv2.update_metadata(max_versions=5, **at)
    assert kv2.read_secret_metadata(**at)["data"]["max_versions"] == 5
    kv2.delete_metadata_and_all_versions(**at)


def check_and_set():
    at = {"mount_point": "hvac-2", "path": "once"}
    kv2.create_or_update_secret(secret={"a": 1}, cas=0, **at)
    raises(hvac.exceptions.InvalidRequest, kv2.create_or_update_secret, secret={"a": 2}, cas=0, **at)


def kv_1():
    client.sys.enable_secrets_engine("kv", path="hvac-1")
    kv1.create_or_update_secret("a", secret={"b": "c"}, mount_point="hvac-1")
    assert kv1.read_secret("a", mount_point="hvac-1")["data"] == {"b": "c"}
    assert kv1.list_secrets("", mount_point="hvac-1")["data"]["keys"] == ["a"]
    kv1.delete_secret("a", mount_point="hvac-1")


def policies():
    client.sys.create_or_update_policy("hvac", 'path "hvac-2/*" { capabilities = ["read"] }')
    assert "hvac" in client.sys.list_policies()["data"]["policies"]
    assert "hvac-2" in client.sys.read_policy("hvac")["data"]["rules"]


def approle():
    client.sys.enable_auth_method("approle", path="hvac-role")
    role = {"role_name": "web", "mount_point": "hvac-role"}
    client.auth.approle.create_or_update_approle(token_policies=["hvac"], token_ttl="1h", **role)
    role_id = client.auth.approle.read_role_id(**role)["data"]["role_id"]
    secret_id = client.auth.approle.generate_secret_id(**role)["data"]["secret_id"]
    own = hvac.Client(url=client.url, verify=os.environ["VAULT_CACERT"])
    own.auth.approle.login(role_id, secret_id, mount_point="hvac-role")
    assert own.is_authenticated() and "hvac" in own.lookup_token()["data"]["policies"]
    own.auth.token.renew_self()
    own.auth.token.revoke_self()
    assert not own.is_authenticated()


def userpass():
    client.sys.enable_auth_method("userpass", path="hvac-people")
    client.auth.userpass.create_or_update_user("mia", "change-me", mount_point="hvac-people")
    login = client.auth.userpass.login("mia", "change-me", mount_point="hvac-people", use_token=False)
    assert login["auth"]["metadata"]["username"] == "mia"


def login_mfa():
    client.sys.enable_auth_method("userpass", path="hvac-mfa")
    client.auth.userpass.create_or_update_user("mia", "change-me", mount_point="hvac-mfa")
    log_in = lambda: client.auth.userpass.login("mia", "change-me", mount_point="hvac-mfa", use_token=False)["auth"]
    entity = log_in()["entity_id"]
    write = lambda path, **data: client.write_data(path, data=data)
    method = write("identity/mfa/method/totp", issuer="hvac")["data"]["method_id"]
    url = write("identity/mfa/method/totp/admin-generate", method_id=method, entity_id=entity)["data"]["url"]
    write("identity/mfa/login-enforcement/hvac", mfa_method_ids=[method], identity_entity_ids=[entity])
    client.sys.enable_secrets_engine("totp", path="hvac-authenticator")
    write("hvac-authenticator/keys/mia", url=url)
    request = log_in()["mfa_requirement"]["mfa_request_id"]
    validate = lambda code: write("sys/mfa/validate", mfa_request_id=request, mfa_payload={method: [code]})
    raises(hvac.exceptions.Forbidden, validate, "wrong!")
    assert validate(client.read("hvac-authenticator/code/mia")["data"]["code"])["auth"]["entity_id"] == entity


def tokens():
    made = client.auth.token.create(policies=["hvac"], ttl="1h", num_uses=3)["auth"]
    assert client.auth.token.lookup_accessor(made["accessor"])["data"]["num_uses"] == 3
    client.auth.token.revoke_accessor(made["accessor"])


def wrapping():
    wrapped = client.read("sys/policies/acl/hvac", wrap_ttl="60s")["wrap_info"]["token"]
    assert client.sys.unwrap(wrapped)["data"]["name"] == "hvac"


def transit():
    client.sys.enable_secrets_engine("transit", path="hvac-transit")
    transit, at = client.secrets.transit, {"name": "k", "mount_point": "hvac-transit"}
    transit.create_key(**at)
    sealed = transit.encrypt_data(plaintext=plain, **at)["data"]["ciphertext"]
    transit.rotate_key(**at)
    sealed = transit.rewrap_data(ciphertext=sealed, **at)["data"]["ciphertext"]
    assert sealed.startswith("vault:v2:")
    assert transit.decrypt_data(ciphertext=sealed, **at)["data"]["plaintext"] == plain


def pki():
    client.sys.enable_secrets_engine("pki", path="hvac-pki", config={"max_lease_ttl": "8760h"})
    pki = client.secrets.pki
    pki.generate_root("internal", "Root", extra_params={"ttl": "8000h"}, mount_point="hvac-pki")
    pki.create_or_update_role("web", {"allow_any_name": True, "ttl": "1h"}, mount_point="hvac-pki")
    issued = pki.generate_certificate("web", "a.example.com", mount_point="hvac-pki")["data"]
    assert issued["serial_number"] in pki.list_certificates(mount_point="hvac-pki")["data"]["keys"]
    pki.revoke_certificate(issued["serial_number"], mount_point="hvac-pki")


def system():
    assert client.sys.is_initialized() and not client.sys.is_sealed()
    assert client.sys.read_health_status(method="GET", standby_ok=True)["initialized"]
    assert "hvac-2/" in client.sys.list_mounted_secrets_engines()["data"]


def kv_2_settings_and_deletion():
    at = {"mount_point": "hvac-2", "path": "once"}
    kv2.configure(max_versions=3, mount_point="hvac-2")
    assert kv2.read_configuration(mount_point="hvac-2")["data"]["max_versions"] == 3
    kv2.delete_latest_version_of_secret(**at)
    assert kv2.read_secret_version(raise_on_deleted_version=False, **at)["data"]["metadata"]["deletion_time"]
    kv2.destroy_secret_versions(versions=[1], **at)
    assert kv2.read_secret_metadata(**at)["data"]["versions"]["1"]["destroyed"]


def cubbyhole():
    client.write_data("cubbyhole/hvac", data={"a": "b"})
    assert client.read("cubbyhole/hvac")["data"] == {"a": "b"} and "hvac" in client.list("cubbyhole")["data"]["keys"]


def transit_signatures():
    engine = client.secrets.transit
    for kind in ["ed25519", "ecdsa-p256", "rsa-2048"]:
        engine.create_key(f"hvac-{kind}", key_type=kind)
        signature = engine.sign_data(f"hvac-{kind}", plain)["data"]["signature"]
        assert engine.verify_signed_data(f"hvac-{kind}", plain, signature=signature)["data"]["valid"]
        assert not engine.verify_signed_data(f"hvac-{kind}", "YQ==", signature=signature)["data"]["valid"]
    assert engine.verify_signed_data("app", plain, hmac=engine.generate_hmac("app", plain)["data"]["hmac"])["data"]["valid"]
    assert engine.hash_data(plain, algorithm="sha2-512")["data"]["sum"] == hashlib.sha512(b"plain").hexdigest()
    assert len(engine.generate_random_bytes(16, output_format="hex")["data"]["random_bytes"]) == 32


def transit_keys():
    engine = client.secrets.transit
    engine.create_key("hvac", exportable=True, allow_plaintext_backup=True)
    key = engine.generate_data_key("hvac", "plaintext")["data"]
    engine.restore_key(engine.backup_key("hvac")["data"]["backup"], name="hvac-copy")
    batch = engine.decrypt_data("hvac-copy", batch_input=[{"ciphertext": key["ciphertext"]}])["data"]["batch_results"]
    assert batch[0]["plaintext"] == key["plaintext"]
    engine.rotate_key("hvac")
    engine.update_key_configuration("hvac", min_decryption_version=2, deletion_allowed=True)
    engine.update_key_configuration("hvac", min_encryption_version=2)
    engine.trim_key("hvac", 2)
    assert list(engine.export_key("hvac", "encryption-key")["data"]["keys"]) == ["2"]
    engine.delete_key("hvac")
    assert "hvac" not in engine.list_keys()["data"]["keys"]


def pki_intermediate():
    client.sys.enable_secrets_engine("pki", path="hvac-issuing")
    engine, at = client.secrets.pki, {"mount_point": "hvac-issuing"}
    csr = engine.generate_intermediate("internal", "issuing.example.com", **at)["data"]["csr"]
    signed = engine.sign_intermediate(csr, "Issuing", extra_params={"ttl": "100h"})["data"]["certificate"]
    engine.set_signed_intermediate(signed, **at)
    assert engine.read_ca_certificate(**at).strip() == signed and signed in engine.read_ca_certificate_chain(**at)
    assert engine.read_issuer(engine.list_issuers(**at)["data"]["keys"][0], **at)["data"]["certificate"].strip() == signed
    engine.set_crl_configuration(expiry="48h", **at)
    assert engine.read_crl_configuration(**at)["data"]["expiry"] == "48h"
    assert engine.rotate_crl(**at)["data"]["success"] and "BEGIN X509 CRL" in engine.read_crl(**at)
    leaf = engine.sign_certificate("app", csr, "issuing.example.com")["data"]
    assert engine.read_certificate(leaf["serial_number"])["data"]["certificate"] == leaf["certificate"]
    assert engine.tidy({"tidy_cert_store": True}, **at).status_code == 202


def ssh():
    client.sys.enable_secrets_engine("ssh", path="hvac-ssh")
    engine, at = client.secrets.ssh, {"mount_point": "hvac-ssh"}
    engine.submit_ca_information(key_type="ssh-ed25519", **at)
    assert engine.read_public_key(**at)["data"]["public_key"].startswith("ssh-ed25519 ")
    engine.create_role("app", key_type="ca", allow_user_certificates=True, allowed_users="ann", ttl="1h", **at)
    assert engine.read_role("app", **at)["data"]["ttl"] == 3600 and engine.list_roles(**at)["data"]["keys"] == ["app"]
    key = "ssh-ed25519 " + base64.b64encode(b"\0\0\0\x0bssh-ed25519\0\0\0\x20" + os.urandom(32)).decode()
    assert engine.sign_ssh_key("app", key, valid_principals="ann", **at)["data"]["signed_key"].startswith("ssh-ed25519-cert")


def totp():
    client.sys.enable_secrets_engine("totp", path="hvac-totp")
    client.write_data("hvac-totp/keys/ann", data={"generate": True, "issuer": "Example", "account_name": "ann"})
    code = client.read("hvac-totp/code/ann")["data"]["code"]
    assert client.write_data("hvac-totp/code/ann", data={"code": code})["data"]["valid"]


def database_leases():
    engine = client.secrets.database
    login = {"connection_url": os.environ["POSTGRES_URL"], "username": "postgres", "password": fixture("postgres-password")}
    engine.configure("hvac", "postgresql-database-plugin", allowed_roles=["hvac"], **login)
    assert "password" not in engine.read_connection("hvac")["data"]["connection_details"]
    engine.reset_connection("hvac")
    engine.create_role("hvac", "hvac", [fixture("create-role.sql")], default_ttl="1h")
    lease = engine.generate_credentials("hvac")["lease_id"]
    assert client.sys.list_leases("database/creds/hvac")["data"]["keys"] == [lease.split("/")[-1]]
    assert client.sys.renew_lease(lease, 600)["lease_duration"] == 600
    client.sys.revoke_lease(lease)
    raises(hvac.exceptions.InvalidRequest, client.sys.read_lease, lease)


def database_static_role():
    engine = client.secrets.database
    user = engine.generate_credentials("app")["data"]["username"]
    engine.create_static_role("hvac-static", "app", user, ["ALTER ROLE \"{{name}}\" PASSWORD '{{password}}'"])
    first = engine.get_static_credentials("hvac-static")["data"]["password"]
    engine.rotate_static_role_credentials("hvac-static")
    assert engine.get_static_credentials("hvac-static")["data"]["password"] != first
    engine.delete_static_role("hvac-static")


def identity():
    engine = client.secrets.identity
    entity = engine.create_or_update_entity("hvac-bob")["data"]["id"]
    accessor = client.sys.list_auth_methods()["data"]["userpass/"]["accessor"]
    engine.create_or_update_entity_alias("bob", entity, accessor)
    assert engine.lookup_entity(alias_name="bob", alias_mount_accessor=accessor)["data"]["id"] == entity
    client.sys.create_or_update_policy("hvac-id", {"path": {"identity/oidc/token/*": {"capabilities": ["read"]}}})
    engine.create_or_update_group("hvac", policies=["app", "hvac-id"], member_entity_ids=[entity])
    client.auth.userpass.create_or_update_user("bob", "change-me")
    own = with_token("")
    assert_logged_in(own.auth.userpass.login("bob", "change-me"))
    engine.create_named_key("hvac", allowed_client_ids=["*"])
    engine.create_or_update_role("hvac", "hvac")
    assert engine.introspect_signed_id_token(own.secrets.identity.generate_signed_id_token("hvac")["data"]["token"])["active"]
    engine.merge_entities([engine.create_or_update_entity("hvac-twin")["data"]["id"]], entity)
    raises(hvac.exceptions.InvalidPath, engine.read_entity_by_name, "hvac-twin")


def ldap():
    client.sys.enable_auth_method("ldap", path="hvac-ldap")
    method, at, base = client.auth.ldap, {"mount_point": "hvac-ldap"}, "dc=example,dc=com"
    admin = {"binddn": f"cn=admin,{base}", "bindpass": "admin-password"}
    method.configure(url=os.environ["LDAP_URL"], userdn=f"ou=people,{base}", groupdn=f"ou=groups,{base}", userattr="uid", **admin, **at)
    method.create_or_update_group("ops", policies=["app"], **at)
    assert_logged_in(method.login("ann", fixture("password"), use_token=False, **at))
    raises(hvac.exceptions.InvalidRequest, method.login, "ann", "wrong", use_token=False, **at)


def kubernetes():
    client.sys.enable_auth_method("kubernetes", path="hvac-pods")
    method, at = client.auth.kubernetes, {"mount_point": "hvac-pods"}
    method.configure(os.environ["KUBERNETES_URL"], fixture("service-ca.pem"), fixture("reviewer-jwt"), **at)
    method.create_role("web", ["web"], ["shop"], policies=["app"], ttl="1h", **at)
    assert method.read_role("web", **at)["bound_service_account_names"] == ["web"]
    assert_logged_in(method.login("web", fixture("jwt"), use_token=False, **at))


def jwt():
    client.sys.enable_auth_method("jwt", path="hvac-jwt")
    method, at = client.auth.jwt, {"path": "hvac-jwt"}
    method.configure(jwt_validation_pubkeys=[fixture("jwt-key.pem")], **at)
    method.create_role("web", "sub", [], bound_audiences=["https://kubernetes.default.svc.cluster.local"], token_policies=["app"], **at)
    assert_logged_in(method.jwt_login("web", fixture("jwt"), use_token=False, **at))


def oidc():
    client.sys.enable_auth_method("oidc", path="hvac-oidc")
    method, at, callback = client.auth.oidc, {"path": "hvac-oidc"}, "http://localhost:8250/oidc/callback"
    method.configure(os.environ["OIDC_URL"], fixture("service-ca.pem"), fixture("oidc-client-id"), fixture("oidc-client-secret"), **at)
    method.create_role("web", "sub", [callback], token_policies=["app"], **at)
    url = method.oidc_authorization_url_request("web", callback, **at)["data"]["auth_url"]
    nonce, browser = dict(parse_qsl(urlparse(url).query))["nonce"], requests.Session()
    while not url.startswith(callback):
        url = urljoin(url, browser.get(url, verify=str(fixtures / "service-ca.pem"), allow_redirects=False).headers["location"])
    query = dict(parse_qsl(urlparse(url).query))
    assert_logged_in(method.oidc_callback(query["state"], nonce, query["code"], **at))


def cert():
    client.sys.enable_auth_method("cert", path="hvac-cert")
    at = {"name": "web", "mount_point": "hvac-cert"}
    client.auth.cert.create_ca_certificate_role(certificate=fixture("ca.pem"), token_policies=["app"], **at)
    assert_logged_in(with_token("").auth.cert.login(cert_pem=str(fixtures / "client.pem"), key_pem=str(fixtures / "client.key"), **at))


def token_roles():
    client.auth.token.create_or_update_role("hvac", allowed_policies=["app"], orphan=True)
    assert_logged_in(client.auth.token.create(role_name="hvac"))
    assert_logged_in(client.auth.token.create(policies=["app"], type="batch", renewable=False))
    orphan = client.auth.token.create_orphan(policies=["app"], period="1h")["auth"]
    assert client.auth.token.renew_accessor(orphan["accessor"])["auth"]["lease_duration"] == 3600
    assert orphan["accessor"] in client.auth.token.list_accessors()["data"]["keys"]
    assert client.sys.get_capabilities(["sys/mounts"], accessor=orphan["accessor"])["capabilities"] == ["deny"]


def tuning():
    client.sys.tune_mount_configuration("hvac-1", default_lease_ttl="2h")
    assert client.sys.read_mount_configuration("hvac-1")["data"]["default_lease_ttl"] == 7200
    client.sys.tune_auth_method("hvac-people", max_lease_ttl="3h", listing_visibility="unauth")
    assert client.sys.read_auth_method_tuning("hvac-people")["data"]["max_lease_ttl"] == 10800
    client.sys.create_or_update_quota("hvac", 100, path="hvac-1/")
    assert client.sys.read_quota("hvac")["data"]["rate"] == 100
    client.sys.delete_quota("hvac")


def operations():
    assert client.sys.read_leader_status()["leader_address"].startswith("https://")
    assert any(server["leader"] for server in client.sys.read_raft_config()["data"]["config"]["servers"])
    term = client.sys.get_encryption_key_status()["term"]
    client.sys.rotate_encryption_key()
    assert client.sys.get_encryption_key_status()["term"] == term + 1
    device = next(iter(client.sys.list_enabled_audit_devices()["data"]))
    assert client.sys.calculate_hash(device, "a")["data"]["hash"].startswith("hmac-sha256:")
    assert client.sys.take_raft_snapshot().content[:2] == b"\x1f\x8b"


def namespaces():
    def in_namespace(path, token=client.token):
        return hvac.Client(url=client.url, token=token, verify=os.environ["VAULT_CACERT"], namespace=path)

    team = in_namespace("hvac")
    assert client.sys.create_namespace("hvac")["data"]["path"] == "hvac/"
    team.sys.create_namespace("dev")
    assert team.sys.list_namespaces()["data"]["keys"] == ["dev/"]
    dev = in_namespace("hvac/dev")
    dev.sys.enable_secrets_engine("kv", path="kv1")
    dev.write_data("kv1/app", data={"password": "dev"})
    team.sys.create_or_update_policy("app", 'path "dev/kv1/*" { capabilities = ["read"] }')
    team.sys.enable_auth_method("userpass")
    team.auth.userpass.create_or_update_user("mia", password="change-me", policies="app")
    token = in_namespace("hvac", "").auth.userpass.login("mia", "change-me")["auth"]["client_token"]
    assert in_namespace("hvac/dev", token).read("kv1/app")["data"] == {"password": "dev"}
    raises(hvac.exceptions.Forbidden, with_token(token).read, "kv1/app")
    raises(hvac.exceptions.InvalidRequest, client.sys.delete_namespace, "hvac")
    team.sys.delete_namespace("dev")
    deadline = time.monotonic() + 60
    while team.read("sys/namespaces/dev") is not None:
        assert time.monotonic() < deadline
        time.sleep(0.1)


checks = [kv_2, check_and_set, kv_2_settings_and_deletion, kv_1, cubbyhole, transit, transit_signatures, transit_keys]
checks += [pki, pki_intermediate, ssh, totp, database_leases, database_static_role, policies, identity]
checks += [approle, userpass, login_mfa, ldap, kubernetes, jwt, oidc, cert, tokens, token_roles, wrapping, system, tuning, operations]
checks += [namespaces]
needs = {ldap: "LDAP_URL", database_leases: "POSTGRES_URL", database_static_role: "POSTGRES_URL"}

print("version", version("hvac"))
for check in checks:
    if check in needs and not os.environ[needs[check]]:
        print("skip", check.__name__)
        continue
    try:
        check()
        print("ok", check.__name__)
    except Exception as fault:  # any exception fails the check
        line = traceback.extract_tb(fault.__traceback__)[1].lineno
        print("FAIL", f"{check.__name__}, line {line}: {type(fault).__name__}: {fault}".replace("\n", " "))
