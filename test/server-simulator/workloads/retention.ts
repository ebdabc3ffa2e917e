// Invariant: each kind of record has an owner or a retention. After every object is deleted and time has passed, the
// state has only the keys that it had at first, and those of `boundedKeys`.
import { findState } from '../cluster.ts';
import { sleep } from '../platform/virtual-time.ts';
import { removeHosts } from '../service-client.ts';
import { releaseAll } from '../suspect.ts';
import type { Workload } from '../workload.ts';
import { dayMs, enterNamespace, expectSuccess, minuteMs, type World } from '../world.ts';
import { deleteNamespace } from './namespaces.ts';
import { checkRevocations } from './revocations.ts';

/** Patterns for `MOUNT/KEY` in the root namespace, by the reason why their number is bounded. */
const boundedKeys: { readonly [reason: string]: readonly RegExp[] } = {
  'one record in a cluster': [/^[a-z]+\/[a-z-]+$/, /^sys\/cluster\/[a-z-]+$/],
  'one record for each node': [/^audit\/heads\//, /^sys\/cluster\/intent\//],
  'a cluster keeps at most 20,000 containments': [/^token\/(blocked|containment(-count|-scan)?)\//],
  'a retirement is kept for 32 days of stable time, as `checkRetirementsExpire` verifies': [
    /^token\/retirement(-expiry)?\//,
  ],
  'the built-in OIDC objects, and one list for each kind': [/^identity\/(oidc-names\/|oidc-\w+\/(default|allow_all)$)/],
  'a namespace keeps 8 MiB of history for deleted objects, for 90 days of stable time': [/^history\//],
  'a cluster keeps 128 invitations': [/^sys\/cluster\/invite\//],
  'the event history keeps 16 MiB': [/^event\/block\//],
  'uses have a size limit, and are kept for 400 days of stable time': [/^uses\//],
};

/** The lists of objects that belong to an administrator. An object precedes those to which it refers. */
const collections = [
  'sys/services',
  'sys/service-owners',
  'sys/enrollment-rules',
  ...['provider', 'client', 'assignment', 'scope', 'role', 'key'].map((one) => `identity/oidc/${one}`),
  ...['mfa/login-enforcement', 'mfa/method/totp', 'group/id', 'entity/id'].map((one) => `identity/${one}`),
  'sys/policies/acl',
  'sys/policies/password',
  'auth/token/roles',
  'cubbyhole',
];
const rootCollections = ['sys/events/webhooks', 'sys/quotas/rate-limit', 'sys/quotas/lease-count'];
const builtInNames = /^(default|root|response-wrapping|allow_all|(sys|identity|cubbyhole|token)\/)$/;

export const workload: Workload = {
  isAlways: true,
  setUp: async (world, choices) => {
    const initial = new Set(listKeys(world).filter((key) => key.startsWith('s/root/')));
    // The root token stays marked as one that has had dependents.
    for (const key of initial) initial.add(key.replace('/token/token/', '/token/held/'));
    const patterns = Object.values(boundedKeys).flat();
    // A timer is bounded if the record with its name is.
    const isBounded = (key: string): boolean =>
      patterns.some((pattern) => pattern.test(key.replace(/^s\/root\/(host\/(wake\/\d+|woken)\/)?/, '')));
    const listLeft = (): readonly string[] => listKeys(world).filter((key) => !initial.has(key) && !isBounded(key));
    return {
      finish: async () => {
        if (world.cluster.machines.length === 1 && choices.chance(0.15)) await checkIssuanceResumes(world);
        for (const name of new Set([world.namespace, undefined])) await deleteEverything(enterNamespace(world, name));
        await world.eventually(() => listLeft().length === 0, 40 * dayMs);
        for (const key of listLeft()) world.fail(`left-behind/${describeKind(key)}`, key);
      },
    };
  },
};

/**
 * Lets a month of stable time pass (docs/design/time.md). Retirements must end, and revocations must not.
 * It takes 160 virtual seconds, so use it only on a single node.
 */
export async function checkRetirementsExpire(world: World): Promise<void> {
  // Invitations that expire add retirements meanwhile. The leader repeats that of a removed member.
  const before = listKeys(world).filter((key) => /^s\/root\/token\/retirement(-expiry)?\/(?!:m:)/.test(key));
  // After a rewind, a retirement's period may start at the wrong date.
  await world.settle((world.rewindsMs.length > 0 ? 440 : 40) * dayMs);
  // That gap counts after 72 hours without another. The leader can record one checkpoint each second.
  for (let skippedMs = 0; skippedMs < 73 * 60 * minuteMs; skippedMs += 29 * minuteMs) {
    await sleep(1_050);
    world.cluster.suspendedMs += 29 * minuteMs;
  }
  const findLeft = () => listKeys(world).find((key) => before.includes(key));
  if (!(await world.eventually(() => !findLeft(), 29 * minuteMs))) world.fail('left-behind/retirement', findLeft());
  await checkRevocations(world);
}

/** Tokens expire late for several seconds, so the leader limits their issuance. The limit must end with the delay. */
async function checkIssuanceResumes(world: World): Promise<void> {
  const request = ['auth/token/create', { policies: ['default'], ttl: '1m' }] as const;
  for (let second = 0; second < 8; second++) {
    await world.call('write', ...request);
    await world.settle(5 * minuteMs);
  }
  await expectSuccess(world, 'issuance-stays-limited', () => Promise.all([1, 2, 3].map(() => world.write(...request))));
}

/** Empties a namespace. Only built-in objects may refuse their deletion. */
async function deleteEverything(world: World): Promise<void> {
  const { call, read, list, fail, namespace } = world;
  const remove = (folder: string) => async (name: string) => {
    const { ok, errors } = await call('delete', `${folder}/${name.replace(/\/$/, '')}`);
    if (!ok && !builtInNames.test(name)) fail('deletion-refused', `${folder}/${name}: ${errors?.join()}`);
  };
  await releaseAll(world);
  // A timer releases a host group whose last hosts were removed at once.
  if ((await removeHosts(world)).length > 0) await world.settle(minuteMs);
  for (const folder of namespace ? collections : [...rootCollections, ...collections])
    await Promise.all((await list(folder)).map(remove(folder)));
  for (const folder of ['sys/mounts', 'sys/auth'])
    await Promise.all(Object.keys((await read<object>(folder)).data).map(remove(folder)));
  const children = namespace ? [] : await list('sys/namespaces');
  await Promise.all(children.map((name) => deleteNamespace(world, name.slice(0, -1))));
}

/** Lists the keys of the leader's state, which have the form `s/NAMESPACE/MOUNT/KEY`. */
export function listKeys({ cluster }: World): readonly string[] {
  const state = findState(cluster.leader ?? cluster.running[0]);
  if (state === undefined) throw new Error('the leader has no state');
  return state.keys.filter((key) => key.startsWith('s/'));
}

function describeKind(key: string): string {
  const [, namespace, mount = '', kind] = key.split('/');
  return namespace === 'root' ? `${mount.replace(/^[\da-f]{24}$/, 'mount')}/${kind}` : 'namespace';
}
