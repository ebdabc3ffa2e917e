// OpenTofu with HashiCorp's Vault provider. Each file in opentofu/ is created, planned, changed, planned again and
// destroyed.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { callApi, runCheck } from './checks.mjs';

const [installation] = process.argv.slice(2);
const sources = join(import.meta.dirname, 'opentofu');
const variables = ['FIXTURES', 'POSTGRES_URL', 'LDAP_URL', 'KUBERNETES_URL', 'OIDC_URL'];
const env = { ...process.env };
for (const name of variables) env[`TF_VAR_${name.toLowerCase()}`] = process.env[name];

function tofu(cwd, ...args) {
  const program = join(installation, 'bin', 'tofu');
  const { status, stdout, stderr } = spawnSync(program, [...args, '-no-color'], { cwd, env, encoding: 'utf8' });
  // Status 2 means that a plan has changes.
  assert.ok(status === 0, status === 2 ? stdout.slice(stdout.indexOf('will perform')) : stderr);
  return stdout;
}

const plugins = join(installation, 'plugins');
const [provider] = readdirSync(join(plugins, 'registry.terraform.io', 'hashicorp', 'vault'));
console.log(`version ${/v(\S+)/.exec(tofu('.', 'version'))[1]}, provider ${provider}`);

async function inventory() {
  const paths = ['sys/mounts', 'sys/auth', 'sys/policy'];
  const [mounts, auth, policies] = await Promise.all(paths.map((path) => callApi('GET', path)));
  const namespaces = await callApi('LIST', 'sys/namespaces').catch((error) => assert.equal(error.status, 404));
  return new Set([
    ...(namespaces?.data.keys ?? []),
    ...Object.keys(mounts.data),
    ...Object.keys(auth.data),
    ...policies.data.keys,
  ]);
}

// OpenBao has no GitHub auth method.
const omitted = ['provider.tf', ...(env.SERVER === 'openbao' ? ['github.tf'] : [])];

for (const file of readdirSync(sources).filter((one) => !omitted.includes(one))) {
  const name = file.replace('.tf', '');
  mkdirSync(name);
  for (const one of [file, 'provider.tf']) copyFileSync(join(sources, one), join(name, one));
  tofu(name, 'init', `-plugin-dir=${plugins}`);
  const before = await inventory();
  for (const [step, ttl] of Object.entries({ create: 3600, change: 7200 })) {
    await runCheck(`${name}: ${step}`, () => tofu(name, 'apply', '-auto-approve', `-var=ttl=${ttl}`));
    await runCheck(`${name}: empty plan after ${step}`, () =>
      tofu(name, 'plan', '-detailed-exitcode', `-var=ttl=${ttl}`),
    );
  }
  await runCheck(`${name}: destroy`, async () => {
    tofu(name, 'destroy', '-auto-approve', '-var=ttl=7200');
    assert.deepEqual(await inventory(), before);
  });
}
