import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { parseVolumeAttributes } from '@lockstep/agent/csi/volume-attributes';
import { StatusError } from '@lockstep/agent/grpc-methods';
import { type AgentContext, openAgentContext } from '@lockstep/agent/workload/context';
import type { Workload } from '@lockstep/agent/workload/options';
import { startWorkload } from '@lockstep/agent/workload/workload';
import type { JsonObject } from '@lockstep/client';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { buildSlowDsaPrivateKey } from '@lockstep/x509/hostile-keys.fixture';
import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { pollUntil } from '../../support/wait.ts';
import { stallCpuMsMax } from './stalls.ts';
import type { FuzzOutcome } from './run-fuzz.ts';

type Attributes = { readonly [name: string]: string };

const deliveryTimeoutMs = 60_000;
const [root = ''] = rootCertificates.toSorted((a, b) => a.length - b.length);
const privateKey = generateKeyPairSync('ec', { namedCurve: 'P-521' }).privateKey.export({
  type: 'pkcs8',
  format: 'pem',
});
const manyFields = Object.fromEntries(Array.from({ length: 9_000 }, (_, index) => [`f${index}`, 'a']));
const rootKey = { use: 'x509-svid', x5c: [new X509Certificate(root).raw.toString('base64')] };

const setup: { readonly [path: string]: JsonObject } = {
  'sys/mounts/apps': { type: 'kv' },
  'sys/mounts/ca': { type: 'pki' },
  'sys/auth/pods': { type: 'approle' },
  'sys/policies/acl/pods': { policy: 'path "*" { capabilities = ["read", "update"] }' },
  'auth/pods/role/pods': {
    role_id: 'pods',
    bind_secret_id: false,
    token_bound_cidrs: '127.0.0.1/32',
    token_policies: 'pods',
  },
  'ca/root/generate/internal': { common_name: 'Root', key_type: 'ec' },
  'ca/roles/web': { allow_any_name: true, key_type: 'any', ttl: '1h' },
  'apps/pair': { certificate: root, private_key: privateKey.toString() },
  'apps/dsa': { certificate: root, private_key: buildSlowDsaPrivateKey(3_000) },
  'apps/roots': { trust_bundle: `${root}\n`.repeat(320) },
  'apps/more-roots': { trust_bundle: `${root}\n`.repeat(1_400) },
  'apps/fields': manyFields,
  'apps/object': { a: manyFields },
  'apps/quotes': { a: `'${'$'.repeat(1_000_000)}` },
  'apps/trust_bundle/web': { keys: Array.from({ length: 1_400 }, () => rootKey) },
  'apps/trust_bundle/map': { trust_domains: {} },
};

/** Declares `count` files with the same settings. In `own`, `¤` becomes the file's number. */
const repeatFile = (count: number, settings: string, own = ''): Attributes => ({
  files: Array.from(
    { length: count },
    (_, index) => `f${index}: { <<: ${index === 0 ? `&a { ${settings} }` : '*a'}, ${own.replace('¤', String(index))} }`,
  ).join('\n'),
});

const scenarios: { readonly [name: string]: Attributes } = {
  'aliases of an empty list': { files: `a: &a []\nb: &b [${'*a,'.repeat(200)}]\nc: [${'*b,'.repeat(200)}]` },
  'a large DSA key': repeatFile(1, 'from: apps/dsa, format: pkcs12'),
  'many key stores': repeatFile(100, 'from: apps/pair, format: pkcs12'),
  'many large trust stores': repeatFile(10, 'from: apps/roots, format: pkcs12, field: trust_bundle'),
  'an oversized trust store': repeatFile(2, 'from: apps/more-roots, format: pkcs12, field: trust_bundle'),
  'templates that repeat an object': repeatFile(20, `from: apps/object, template: "${'{{a}}'.repeat(100)}"`),
  'templates with nested loops': repeatFile(
    20,
    `from: apps/object, template: "${'{% for b in a %}'.repeat(3)}${'{% endfor %}'.repeat(3)}"`,
  ),
  'templates that escape a large value': repeatFile(20, 'from: apps/quotes, template: "{{ a | shell | properties }}"'),
  'many long templates': repeatFile(8, `from: apps/pair, template: "${"{{'1'}}".repeat(2_100)}"`),
  'many variables': repeatFile(40, 'from: apps/fields, format: env'),
  'a long prefix': repeatFile(1, `from: apps/fields, format: env, prefix: ${'A'.repeat(15_000)}`),
  'values that need quoting': repeatFile(100, 'from: apps/quotes, format: env, reader: shell'),
  'many certificates': repeatFile(16, 'from: ca/issue/web, format: pkcs12, key_type: ec-384', 'common_name: a¤'),
  'a secret that poses as a trust bundle': { spiffe: 'apps/role/a', federation: 'true' },
};

/**
 * Delivers expensive volumes as the CSI driver does, but without mounts.
 * Each is followed by an ordinary volume, which must become ready.
 */
export async function runExpensiveVolumes(report: (line: string) => void): Promise<FuzzOutcome> {
  await using cluster = await TestCluster.start({ hasKv: true });
  const failures: string[] = [];
  const node = cluster.first;
  for (const [path, data] of Object.entries(setup)) await node.call('POST', path, { body: data });
  const context = openAgentContext({ connection: { addresses: [node.http] }, now: Date.now, log: () => undefined });
  for (const [name, attributes] of Object.entries(scenarios)) {
    const stopProbe = startStallProbe();
    const result = await deliver(context, cluster.directory, attributes).catch((error: unknown) => {
      if (!(error instanceof StatusError)) failures.push(`agent, ${name}: ${String(error)}`);
      return String(error);
    });
    const stallMs = stopProbe();
    report(`agent, ${name}: longest stall ${stallMs} ms (${result.slice(0, 120)})`);
    if (stallMs > stallCpuMsMax) failures.push(`agent, ${name}: ${stallMs} ms of CPU without yielding`);
  }
  context.client.close();
  return { sent: Object.keys(scenarios).length, failures };
}

/** Returns the volume's first error, or `ready`. */
async function deliver(context: AgentContext, folder: string, attributes: Attributes): Promise<string> {
  const start = (given: Attributes): Workload => {
    const volume = mkdtempSync(join(folder, 'volume-'));
    const spec = parseVolumeAttributes({ role: 'pods', ...given }, { spiffe: undefined });
    if ('service' in spec) throw new Error('a scenario must declare its files');
    return startWorkload(context, {
      ...spec,
      name: 'pod',
      access: { kind: 'agent' },
      directory: join(volume, 'files'),
      stateDirectory: join(volume, 'workload'),
      login: { kind: 'own', login: { method: 'approle', mount: 'pods', roleId: () => 'pods' } },
    });
  };
  const hostile = start(attributes);
  const neighbor = start(repeatFile(1, 'from: apps/pair, format: pkcs12'));
  const findResult = (): string | undefined => {
    const { isReady, items } = hostile.status();
    return isReady ? 'ready' : items.find(({ error }) => error !== undefined)?.error;
  };
  const isDone = await pollUntil(deliveryTimeoutMs, () => neighbor.status().isReady && findResult() !== undefined);
  await Promise.all([hostile, neighbor].map((workload) => workload.stop({ revoke: true })));
  if (!isDone) throw new Error(`a delivery did not finish; the neighbor has ${JSON.stringify(neighbor.status())}`);
  return findResult() ?? '';
}

/** Returns a function that stops the probe, and returns the most CPU time of one event loop turn, in milliseconds. */
function startStallProbe(): () => number {
  let previousMs = readOwnThreadCpuMs();
  let longestMs = 0;
  const sample = (): void => {
    longestMs = Math.max(longestMs, readOwnThreadCpuMs() - previousMs);
    previousMs = readOwnThreadCpuMs();
  };
  const timer = setInterval(sample, 1);
  return () => {
    clearInterval(timer);
    sample();
    return Math.round(longestMs);
  };
}
