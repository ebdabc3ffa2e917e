#!/bin/sh
# Usage: command-line.sh bao|vault. test/compatibility/clients/runner/fixtures.ts describes the environment.
set -u
cli=$1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# check NAME PATTERN COMMAND…: the command must exit with 0 and print a match of the pattern.
check() {
  name=$1 pattern=$2
  shift 2
  if "$@" >"$work/out" 2>&1 && grep -Eq -- "$pattern" "$work/out"; then echo "ok $name"; else
    echo "FAIL $name: $(tr '\n' ' ' <"$work/out" | cut -c 1-300)"
  fi
}

echo "version $($cli version | sed -E 's/^[A-Za-z]+ v([^ ,]+).*/\1/')"
check 'status' 'Sealed +false' $cli status
check 'secrets enable' 'Success' $cli secrets enable -path=$cli-2 -version=2 kv
check 'kv put' 'version +1' $cli kv put -mount=$cli-2 app user=a password=b
check 'kv get' 'password +b' $cli kv get -mount=$cli-2 app
check 'kv patch' 'version +2' $cli kv patch -mount=$cli-2 app user=c
check 'kv list' '^app$' $cli kv list -mount=$cli-2
check 'kv metadata get' 'current_version +2' $cli kv metadata get -mount=$cli-2 app
check 'kv rollback' 'version +3' $cli kv rollback -mount=$cli-2 -version=1 app
check 'kv delete' 'Success' $cli kv delete -mount=$cli-2 app
check 'kv undelete' 'Success' $cli kv undelete -mount=$cli-2 -versions=3 app
printf 'path "%s-2/*" { capabilities = ["read"] }\n' "$cli" >"$work/policy.hcl"
check 'policy write' 'Uploaded policy' $cli policy write cli "$work/policy.hcl"
check 'policy read' "$cli-2" $cli policy read cli
check 'token create' 'token_policies +\["cli" "default"\]' $cli token create -policy=cli -ttl=1h
check 'token capabilities' '^root$' $cli token capabilities $cli-2/data/app
check 'auth enable' 'Success' $cli auth enable -path=$cli-people userpass
check 'write' 'Success' $cli write auth/$cli-people/users/mia password=change-me policies=cli
check 'login' 'You are now authenticated' env HOME="$work" $cli login -method=userpass -path=$cli-people username=mia password=change-me
check 'secrets enable pki' 'Success' $cli secrets enable -path=$cli-pki pki
check 'pki root' 'serial_number' $cli write $cli-pki/root/generate/internal common_name=Root
check 'pki role' 'allow_any_name' $cli write $cli-pki/roles/web allow_any_name=true
check 'pki issue' 'BEGIN CERTIFICATE' $cli write $cli-pki/issue/web common_name=a.example.com ttl=1h
# `pki health-check` exits with the severity of its worst finding, so ignore the exit status.
check 'pki health-check' 'ca_validity_period' sh -c "$cli pki health-check $cli-pki || true"
wrapped=$($cli read -wrap-ttl=60s -field=wrapping_token sys/policies/acl/cli)
check 'unwrap' "$cli-2" $cli unwrap "$wrapped"
check 'operator raft list-peers' 'leader' $cli operator raft list-peers
check 'operator raft snapshot save' 'SHA256SUMS.sealed' \
  sh -c '$0 operator raft snapshot save "$1" && tar -tzf "$1"' "$cli" "$work/a.snapshot"
check 'path-help' 'List the .*mounted' $cli path-help sys/mounts
check 'audit list' 'file' $cli audit list
check 'login with a certificate' 'token_policies +\["app" "default"\]' \
  $cli login -no-store -method=cert -client-cert="$FIXTURES/client.pem" -client-key="$FIXTURES/client.key"
check 'secrets tune' 'Success' $cli secrets tune -default-lease-ttl=2h $cli-2
check 'secrets move' 'Finished moving' $cli secrets move $cli-2 $cli-moved
check 'secrets list' "^$cli-moved/ +kv +kv_[0-9a-f]+ +7200 " $cli secrets list -detailed
check 'auth list' "^$cli-people/ +userpass" $cli auth list -detailed
check 'operator members' 'https://.* true' $cli operator members
check 'operator key-status' 'Key Term +[0-9]' $cli operator key-status
check 'operator raft autopilot state' 'Status: +leader' $cli operator raft autopilot state
check 'version-history' '^[0-9]+\.[0-9]+\.[0-9]+' $cli version-history
check 'plugin list' 'postgresql-database-plugin' $cli plugin list database
team=$cli-team
check 'namespace create' "path +$team/" $cli namespace create -custom-metadata=owner=ann $team
check 'namespace create, nested' "path +$team/dev/" $cli namespace create -namespace=$team dev
check 'namespace list' '^dev/$' env VAULT_NAMESPACE=$team $cli namespace list
check 'namespace patch' 'map\[tier:1\]' $cli namespace patch -custom-metadata=tier=1 -remove-custom-metadata=owner $team
check 'namespace lookup' 'map\[tier:1\]' $cli namespace lookup $team
check 'secrets enable in a namespace' 'Success' $cli secrets enable -ns=$team/dev kv
check 'kv put in a namespace' 'Success' $cli kv put -ns=$team/dev kv/app password=b
check 'kv get with a namespace in the path' 'password +b' $cli kv get -ns=$team dev/kv/app
check 'namespace lock' '[Uu]nlock.[Kk]ey' $cli namespace lock $team/dev
key=$(sed -nE 's/^[Uu]nlock.[Kk]ey:? +//p' "$work/out")
check 'a locked namespace refuses requests' 'Code: 503' sh -c "! VAULT_MAX_RETRIES=0 $cli read -ns=$team/dev kv/app"
check 'namespace unlock' 'password +b' \
  sh -c '$0 namespace unlock -unlock-key="$1" "$2" && $0 read "$2/kv/app"' "$cli" "$key" "$team/dev"
check 'namespace delete' 'Success|in-progress' $cli namespace delete -namespace=$team dev
