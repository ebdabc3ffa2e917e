// Invariant: the smallest of all limits decides the lifetime of a certificate or a secret's version.
import { X509Certificate } from 'node:crypto';
import { startSequence } from '../model/oracle.ts';
import type { Response } from '../client.ts';
import { createModelPool } from '../model-pool.ts';
import { generatePublicKey } from '../service-client.ts';
import type { Operation, Workload } from '../workload.ts';
import type { World } from '../world.ts';

/** `@` stands for the name of a new mount or role. Each field of `limits` gets a random duration. */
type Write = readonly [path: string, body: object, ...limits: string[]];
type Issued = Response<{ certificate?: string; deletion_time: string }>;
type Issuer = { readonly create: readonly Write[]; readonly configure: readonly Write[]; readonly issue: Write };

const tune: Write = ['sys/mounts/@/tune', {}, 'max_lease_ttl'];

const listIssuers = (public_key: string): { readonly [kind: string]: Issuer } => ({
  pki: {
    create: [
      ['sys/mounts/@', { type: 'pki' }],
      ['@/root/generate/internal', { common_name: 'a', key_type: 'ec', ttl: '700h' }],
    ],
    configure: [['@/roles/a', { allow_any_name: true, key_type: 'ec' }, 'max_ttl'], tune],
    issue: ['@/issue/a', { common_name: 'a.test' }, 'ttl'],
  },
  spiffe: {
    create: [
      ['sys/mounts/@', { type: 'spiffe' }],
      ['@/config', { trust_domain: 'a.test', jwt_signing_algorithm: 'ES256', key_lifetime: '700h' }],
    ],
    configure: [['@/role/a', { template: '/a' }, 'ttl'], tune],
    issue: ['@/role/a/mintx509', { public_key }, 'ttl'],
  },
  kv: {
    create: [['sys/mounts/@', { type: 'kv-v2' }]],
    configure: [
      ['@/config', {}, 'delete_version_after'],
      ['@/metadata/a', {}, 'delete_version_after'],
    ],
    issue: ['@/data/a', { data: {} }],
  },
});

export const workload: Workload = {
  setUp: async (world) => {
    const issuers = Object.entries(listIssuers(generatePublicKey()));
    return { operations: Object.fromEntries(issuers.map(([kind, one]) => [kind, createOperation(world, kind, one)])) };
  },
};

function createOperation(world: World, kind: string, { create, configure, issue }: Issuer): Operation {
  const onIssuer = createModelPool(world, async (_, id) => {
    for (const [path, body] of create) await world.write(path.replace('@', `lifetimes-${id}`), body);
    return `lifetimes-${id}`;
  });
  return onIssuer(async (name, { random, expect }) => {
    // Durations are whole hours, and a step ends after 25 minutes, so rounding removes the elapsed time.
    const inTime = startSequence(world, 1_500);
    const hours = new Array<number>();
    const send = ([path, body, ...limits]: Write): Promise<Issued> => {
      const drawn = limits.map((field) => [field, 3_600 * (1 + random.below(9))] as const);
      hours.push(...drawn.map(([, seconds]) => seconds / 3_600));
      return inTime(kind, true, world.write(path.replace('@', name), { ...body, ...Object.fromEntries(drawn) }));
    };
    await Promise.all(configure.map(send));
    const { data } = await send(issue);
    const end = data.certificate ? new X509Certificate(data.certificate).validTo : data.deletion_time;
    const excess = Math.round((Date.parse(end) - world.cluster.wallMs) / 3_600_000) - Math.min(...hours);
    expect(excess === 0, `lifetime/too-${excess > 0 ? 'long' : 'short'}/${kind}`, { end, hours });
  });
}
