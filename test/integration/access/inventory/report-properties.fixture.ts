// Compares the reports with real requests, for random policies and identities in a namespace and its child.
import type { ProposedChange } from '@lockstep/reports/access-reports';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createSeededRandom } from '../../../support/random.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { pickRandom } from '../../../support/wait.ts';
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import {
  addWorkload,
  createChildNamespace,
  logInWorkload,
  reportImpact,
  reportPath,
  rule,
  type Session,
} from './reports.fixture.ts';

const workloads = ['ann', 'bob', 'cy'];
const policies = ['p0', 'p1', 'p2', 'p3'];
const secrets = ['a/x', 'a/y', 'b/ann'];
const patterns = [
  '*',
  '*',
  'kv/*',
  'kv/data/*',
  'kv/data/a/*',
  'kv/data/+/x',
  'kv/+/a/*',
  'kv/data/a/x',
  'kv/data/A/y',
  'kv/metadata/a',
  'kv/data/b/{{identity.entity.name}}',
  'sub/*',
  'sub/kv/data/a/*',
  'sys/policy/*',
  'sys/policies/acl/*',
];
const capabilitySets = [['read'], ['read'], ['read', 'list'], ['read', 'list', 'update'], ['update'], ['deny'], []];
/** Requests as `CAPABILITY PATH`. `sys/policy` is an alias of `sys/policies/acl`. */
const probes = [
  ...secrets.map((name) => `read kv/data/${name}`),
  'read sub/kv/data/a/x',
  'read sys/policy/default',
  'list kv/metadata/a',
  'update kv/undelete/a/x',
];

interface World {
  readonly api: TestClient;
  readonly random: () => number;
  readonly entityIds: readonly string[];
  /** Each group may contain the earlier ones. The last belongs to the child namespace. */
  readonly groupIds: string[];
  readonly sessions: Map<string, Session>;
}

const groupPaths = ['identity/group/name/g0', 'identity/group/name/g1', 'sub/identity/group/name/g2'];

/** Defines the tests. Each count is a number of random namespaces. Impact evaluates ten changes in each. */
export function defineReportProperties(counts: Record<'whoCan' | 'impact' | 'tighten', number>): void {
  let node: TestNode;
  const agent = new HttpClient();
  beforeAll(async () => {
    node = await startTestNode();
  });
  afterAll(async () => {
    agent.destroy();
    await node.close();
  });
  const listSeeds = (first: number, length: number): number[] => Array.from({ length }, (_, at) => first + at);
  const create = (seed: number): Promise<World> => createWorld(node.client.with({ agent }), seed);
  test.each(listSeeds(1_000, counts.whoCan))('who-can agrees with real requests (seed %i)', async (seed) => {
    await checkWhoCan(await create(seed));
  });
  test.each(listSeeds(2_000, counts.impact))('impact predicts the denials of a replay (seed %i)', async (seed) => {
    await checkImpact(await create(seed));
  });
  test.each(listSeeds(3_000, counts.tighten))(
    'tighten neither widens access nor denies a use (seed %i)',
    async (seed) => {
      await checkTighten(await create(seed));
    },
  );
}

async function createWorld(root: TestClient, seed: number): Promise<World> {
  const api = await createChildNamespace(root, `world-${seed}`, ...secrets);
  await createChildNamespace(api, 'sub', 'a/x');
  const random = createSeededRandom(seed);
  const sessions = new Map<string, Session>();
  for (const name of workloads) {
    const session = await addWorkload(api, name, ...pickSome(policies, random));
    await api.write(`identity/entity/id/${session.entityId}`, { name });
    sessions.set(name, session);
  }
  const world: World = {
    api,
    random,
    sessions,
    entityIds: [...sessions.values()].map((one) => one.entityId),
    groupIds: [],
  };
  const paths = ['', 'sub/'].flatMap((prefix) => policies.map((name) => `${prefix}sys/policies/acl/${name}`));
  await Promise.all(paths.map((path) => api.write<{ readonly id: string }>(path, generatePolicy(world))));
  for (const [at, path] of groupPaths.entries())
    world.groupIds.push((await api.write<{ readonly id: string }>(path, generateGroup(world, at))).id);
  return world;
}

function pickSome<T>(items: readonly T[], random: () => number): T[] {
  return items.filter(() => random() < 0.4);
}

function generatePolicy({ random }: World): { policy: string } {
  const generateRule = (): string => rule(pickRandom(patterns, random), ...pickRandom(capabilitySets, random));
  return { policy: Array.from({ length: 3 }, generateRule).join('') };
}

function generateGroup({ random, entityIds, groupIds }: World, at: number): Record<string, string[]> {
  const entities = pickSome(entityIds, random);
  const groups = pickSome(groupIds.slice(0, at), random);
  return { policies: pickSome(policies, random), member_entity_ids: entities, member_group_ids: groups };
}

/** Sends requests of the form `WORKLOAD CAPABILITY PATH`, and returns those that succeed. */
async function replay({ sessions }: World, requests: readonly string[]): Promise<readonly string[]> {
  const results = await Promise.all(
    requests.map(async (request) => {
      const [name = '', capability, path = ''] = request.split(' ');
      const api = sessions.get(name)?.api;
      const response = await (capability === 'update'
        ? api?.call('POST', path, { body: { versions: [1] } })
        : api?.call('GET', capability === 'list' ? `${path}?list=true` : path));
      // A list is empty after its secrets are deleted.
      return response !== undefined && (response.status < 300 || (capability === 'list' && response.status === 404));
    }),
  );
  return requests.filter((_, at) => results[at]);
}

const allRequests = workloads.flatMap((name) => probes.map((probe) => `${name} ${probe}`));

async function checkWhoCan(world: World): Promise<void> {
  const allowed = await replay(world, allRequests);
  for (const probe of probes.filter((one) => !one.startsWith('list'))) {
    const [capability = '', path = ''] = probe.split(' ');
    const { items } = (await reportPath(world.api, path)).can;
    for (const name of workloads) {
      // The row of a login follows that of its entity, and replaces it.
      const row = items.findLast(({ principal }) => principal.kind === 'entity' && principal.name === name);
      expect(row?.capabilities.includes(capability) ?? false, `${name} ${probe}`).toBe(
        allowed.includes(`${name} ${probe}`),
      );
      expect(row?.rules).not.toEqual([]);
    }
  }
}

async function generateChange(world: World): Promise<ProposedChange> {
  const { api, random } = world;
  const pick = <T>(...items: T[]): T => pickRandom(items, random);
  const write = (path: string, fields: Record<string, unknown>): ProposedChange => ({
    operation: 'write',
    path,
    fields,
  });
  const name = pick(...workloads);
  const at = pick(0, 1, 2);
  const entity = `identity/entity/id/${pick(...world.entityIds)}`;
  const role = `auth/approle/role/${name}`;
  const policy = `${pick('', '', 'sub/')}sys/policies/acl/${pick(...policies)}`;
  if (random() < 0.8)
    return pick(
      write(policy, generatePolicy(world)),
      write(policy, generatePolicy(world)),
      write(groupPaths[at] ?? '', generateGroup(world, at)),
      write(role, { token_policies: pickSome(policies, random) }),
      write(
        entity,
        pick({ policies: pickSome(policies, random) }, { name: `${name}-2` }, { disabled: random() < 0.3 }),
      ),
    );
  const aliases = (await api.call('GET', 'identity/entity-alias/id?list=true')).text.match(/(?<="id":")[\w-]+/g) ?? [
    'none',
  ];
  const others = [`identity/entity-alias/id/${pick(...aliases)}`, `kv/metadata/${pick(...secrets)}`];
  const container = pick('sub/sys/mounts/kv', 'sys/auth/approle');
  return { operation: 'delete', path: pick(policy, pick(...groupPaths), entity, role, container, ...others) };
}

async function checkImpact(world: World): Promise<void> {
  const { api, sessions } = world;
  let allowed = await replay(world, allRequests);
  for (let applied = 0; applied < 10;) {
    const change = await generateChange(world);
    const { impacted, unevaluated } = await reportImpact(api, change);
    const { status } = await api.call(change.operation === 'write' ? 'POST' : 'DELETE', change.path, {
      body: change.fields,
    });
    if (status >= 300) continue;
    applied++;
    const listPredicted = (...outcomes: string[]): readonly string[] =>
      impacted.items
        .filter(({ outcome }) => outcomes.includes(outcome))
        .filter(({ caller }) => caller.entity?.path.endsWith(sessions.get(caller.role?.name ?? '')?.entityId ?? '-'))
        .map(
          ({ caller, capability, namespace, path }) =>
            `${caller.role?.name} ${capability} ${namespace.slice(api.pathPrefix.length)}${path}`,
        );
    const now = listPredicted('denied');
    const later = listPredicted('denied', 'denied-at-next-login');
    const withOldTokens = await replay(world, allowed);
    await Promise.all(
      workloads.map(async (name) => {
        // Revoked tokens leave no earlier policies in effect, so the report must be exact.
        await api.call('POST', 'auth/token/revoke', { body: { token: sessions.get(name)?.token } });
        await logInWorkload(api, name).then(
          (session) => sessions.set(name, session),
          () => sessions.delete(name),
        );
      }),
    );
    const withNewTokens = await replay(world, allRequests);
    const message = JSON.stringify(change);
    expect(unevaluated, message).toEqual([]);
    expect(
      allowed.filter((one) => !now.includes(one)),
      message,
    ).toEqual(withOldTokens);
    const stillAllowed = withOldTokens.filter((one) => withNewTokens.includes(one));
    expect(
      allowed.filter((one) => !later.includes(one)),
      message,
    ).toEqual(stillAllowed);
    allowed = withNewTokens;
  }
}

async function checkTighten(world: World): Promise<void> {
  const { api, random, sessions } = world;
  const used = await replay(world, pickSome(allRequests, random));
  const paths = [
    ...probes.map((probe) => probe.split(' ')[1]),
    'kv/metadata/a/',
    'kv/data/a/z',
    'kv/data/c/x',
    'sub/kv/x',
  ];
  const listCapabilities = async (): Promise<readonly string[]> => {
    const lists = [...sessions].map(async ([name, { token }]) =>
      Object.entries(await api.write<Record<string, string[]>>('sys/capabilities', { token, paths })).flatMap(
        ([path, granted]) => granted.filter((one) => one !== 'deny').map((one) => `${name} ${one} ${path}`),
      ),
    );
    return (await Promise.all(lists)).flat();
  };
  for (const name of policies) {
    const before = await listCapabilities();
    const prefix = random() < 0.25 ? 'sub/' : '';
    const { policy } = await api.read<{ policy: string }>(`${prefix}sys/access/tighten?policy=${name}`);
    await api.write(`${prefix}sys/policies/acl/${name}`, { policy });
    expect(
      (await listCapabilities()).filter((one) => !before.includes(one)),
      policy,
    ).toEqual([]);
    expect(await replay(world, used), policy).toEqual(used);
  }
}
