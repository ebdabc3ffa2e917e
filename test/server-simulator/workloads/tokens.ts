// Invariants: a token works until it or an ancestor ends, creates no stronger token, and has a cubbyhole of its own.
import type { SeededRandom } from '../../simulator/random.ts';
import { type CredentialLimits, CredentialModel } from '../access-oracle.ts';
import type { Response } from '../client.ts';
import { Register } from '../register.ts';
import { isAccepted, isDurable } from '../script.ts';
import type { Operations, Workload } from '../workload.ts';
import { minuteMs, pickRecent, requireOk, type World } from '../world.ts';

interface Token extends Readonly<Record<'token' | 'accessor' | 'path', string>> {
  readonly model: CredentialModel;
  readonly cubbyhole: Register<string>;
}

/** Never picks a batch token, which has no accessor, cubbyhole, renewal or revocation. */
type PickToken = (random: SeededRandom) => Promise<Token>;

const cidrs = '127.0.0.1/32';
const revocablePaths = ['token/create/tokens-short', 'tokens/login'];
const variants: readonly (readonly [path: string, body: object, limits: Partial<CredentialLimits>])[] = [
  ['token/create', {}, {}],
  ['token/create', { ttl: '2h' }, { ttlSeconds: 7_200 }],
  ['token/create', { type: 'batch' }, {}],
  ['token/create', { num_uses: 2 }, { uses: 2 }],
  ['token/create', { explicit_max_ttl: 600 }, { maxTtlSeconds: 600 }],
  ['token/create-orphan', {}, { parent: undefined }],
  ['token/create/tokens-short', { explicit_max_ttl: '9h' }, { maxTtlSeconds: 900 }],
  ['token/create/tokens-short', { explicit_max_ttl: 300 }, { maxTtlSeconds: 300 }],
  ['token/create/tokens-once', { num_uses: 9 }, { uses: 1, parent: undefined }],
  ['tokens/login', { role_id: 'web' }, { ttlSeconds: 600, maxTtlSeconds: 1_200, parent: undefined }],
];
const escalations: readonly (readonly [path: string, body: object])[] = [
  ...[{ policies: ['root'] }, { policies: ['tokens', 'other'] }, { entity_alias: 'other' }].flatMap((body) =>
    ['create', 'create-orphan', 'create/tokens-short', 'create/tokens-once'].map((path) => [path, body] as const),
  ),
  ['create', { policies: ['other'], type: 'batch' }],
  ['create', { no_parent: true }],
  ['create', { period: '1h' }],
  ['create', { id: 'chosen' }],
  ['create', { bound_cidrs: '127.0.0.0/8' }],
  ['revoke-orphan', { token: 'other' }],
];

export const workload: Workload = {
  setUp: async (world) => {
    const { call, write, remove } = world;
    const bound = { token_bound_cidrs: cidrs };
    const login = {
      role_id: 'web',
      bind_secret_id: false,
      token_policies: 'tokens',
      token_ttl: 600,
      token_max_ttl: 1_200,
    };
    const objects = {
      'sys/auth/tokens': { type: 'approle' },
      'sys/policies/acl/tokens': { policy: 'path "auth/token/*" { capabilities = ["update"] }' },
      'auth/token/roles/tokens-short': { ...bound, allowed_policies: 'tokens', token_explicit_max_ttl: 900 },
      'auth/token/roles/tokens-once': { ...bound, disallowed_policies_glob: 'oth*', token_num_uses: 1, orphan: true },
    };
    for (const [path, body] of Object.entries(objects)) await write(path, body);
    await write('auth/tokens/role/web', { ...bound, ...login });
    const tokens: Token[] = [];
    const lookUp = ({ token, model }: Token) => model.use(() => call('read', 'auth/token/lookup-self', {}, { token }));
    const create = async (random: SeededRandom): Promise<void> => {
      let parent = tokens.length > 0 && random.chance(0.3) ? pickRecent(random, tokens) : undefined;
      for (let depth = random.pick([1, 2, 3]); depth > 0; depth--) {
        parent = await createToken(world, random.pick(variants), parent);
        tokens.push(parent);
      }
    };
    const pick: PickToken = async (random) => {
      if (random.chance(0.4)) await create(random);
      const serviceTokens = tokens.filter(({ accessor }) => accessor !== '');
      return pickRecent(random, serviceTokens);
    };
    return {
      operations: {
        create,
        use: () => Promise.all(tokens.slice(-8).map(lookUp)),
        changeRole: (random, id) => changeRole(world, random, `tokens-${id}`),
        ...useTokens(world, pick),
        ...revokeTokens(world, tokens, pick),
      },
      check: async () => {
        // A renewed token must outlive its first expiry.
        const renewed = await createToken(world, ['token/create', { ttl: 60 }, { ttlSeconds: 60 }]);
        await renewed.model.renew(600, () =>
          call('write', 'auth/token/renew', { token: renewed.token, increment: 600 }),
        );
        await world.settle(2 * minuteMs);
        await Promise.all([renewed, ...tokens.slice(-30)].map(lookUp));
      },
      finish: async () => {
        for (const path of Object.keys(objects)) await remove(path);
      },
    };
  },
};

async function createToken(
  world: World,
  [path, body, limits]: (typeof variants)[number],
  parent?: Token,
): Promise<Token> {
  const data = { ttl: 1_200, policies: ['tokens'], ...body };
  const send = (): Promise<Response> => {
    if (parent === undefined || path === 'tokens/login')
      return world.call('write', `auth/${path}`, { ...data, bound_cidrs: cidrs });
    const { token, accessor, model } = parent;
    const listOutcomes = () => [accessor !== '' && model.limits.uses === undefined];
    return model.use(() => world.call('write', `auth/${path}`, data, { token }), listOutcomes);
  };
  const expected = { ttlSeconds: 1_200, mayEndEarly: revocablePaths.includes(path), parent: parent?.model, ...limits };
  const { auth, model } = await CredentialModel.issue(world, 'token', expected, send);
  if (auth.policies.join() !== 'default,tokens') world.fail('token-policies', `${path}: ${auth.policies.join()}`);
  world.secrets.add(auth.client_token);
  return { token: auth.client_token, accessor: auth.accessor, path, model, cubbyhole: new Register(world, '') };
}

/** A token cannot be renewed once its role is deleted, or no longer grants its policies. */
async function changeRole(world: World, random: SeededRandom, name: string): Promise<void> {
  const { call, write, remove, fail } = world;
  const [role, field, issuer] = random.pick([
    [`auth/token/roles/${name}`, 'allowed_policies', `auth/token/create/${name}`],
    [`auth/tokens/role/${name}`, 'token_policies', 'auth/tokens/login'],
  ] as const);
  await write(role, { role_id: name, bind_secret_id: false, token_bound_cidrs: cidrs, [field]: 'tokens' });
  const token = (await write(issuer, { role_id: name })).auth.client_token;
  await write('auth/token/renew', { token });
  const change = await (random.chance(0.5) ? remove(role) : write(role, { [field]: 'other' }));
  if (isAccepted(await call('write', 'auth/token/renew', { token })) && isDurable(world, change))
    fail('wrongly-allowed/token/former-role', role);
}

function useTokens({ call, fail, secrets }: World, pick: PickToken): Operations {
  return {
    renew: async (random) => {
      const { token, accessor, model } = await pick(random);
      // Only a token's own requests count as its uses.
      const way = model.limits.uses === undefined ? random.pick(['', '-self', '-accessor']) : '-self';
      const [increment, options] = [random.pick([60, 3_600, 3_600]), way === '-self' ? { token } : {}];
      await model.renew(increment, () =>
        call('write', `auth/token/renew${way}`, { token, accessor, increment }, options),
      );
    },
    useWithoutCapability: async (random) => {
      const { token, model } = await pick(random);
      const [operation, path] = random.pick([
        ['list', 'sys/services'],
        ['list', 'sys/access-requests'],
        ['read', 'sys/service-health'],
      ] as const);
      for (let count = 0; count < 3; count++) await model.use(() => call(operation, path, {}, { token }));
    },
    escalate: async (random) => {
      const [{ token, model }, never] = [await pick(random), () => [false]];
      await model.use(() => call('read', 'auth/token/lookup-self', {}, { token, remoteAddress: '127.0.0.2' }), never);
      for (const [path, body] of escalations.filter(() => random.chance(0.2)))
        await model.use(() => call('write', `auth/token/${path}`, body, { token }), never);
    },
    useCubbyhole: async (random, id) => {
      const { token, model, cubbyhole } = await pick(random);
      const send = (operation: 'read' | 'write' | 'delete', data = {}) =>
        model.use(() => call<{ value: string }>(operation, 'cubbyhole/a', data, { token }));
      const value = `cubbyhole-value-${id}`;
      secrets.add(value);
      if (random.chance(0.6)) await cubbyhole.write(value, () => send('write', { value }));
      if (random.chance(0.4)) await cubbyhole.write('', () => send('delete'));
      const response = await send('read');
      const found = response.status === 404 ? '' : requireOk(response).data.value;
      if (!cubbyhole.listPossible(response).includes(found)) fail('lost-write/cubbyhole', `read "${found}"`);
    },
  };
}

function revokeTokens(world: World, tokens: readonly Token[], pick: PickToken): Operations {
  const { call, write, addToken, credentials, revoke } = world;
  return {
    revoke: async (random) => {
      const { token, accessor, model } = await pick(random);
      const way = random.pick(['', '-self', '-accessor', '-orphan']);
      const pending = call('write', `auth/token/revoke${way}`, { token, accessor }, way === '-self' ? { token } : {});
      await model.revoke(pending, { orphansChildren: way === '-orphan' });
    },
    revokePrefix: (random) => {
      const prefix = random.pick(revocablePaths);
      const pending = write(`sys/leases/revoke-prefix/auth/${prefix}`);
      return Promise.all([
        pending,
        ...tokens.filter(({ path }) => path === prefix).map(({ model }) => model.revoke(pending)),
      ]);
    },
    // These tokens have no model, because other workloads may use and revoke them.
    revokeShared: async (random) => {
      addToken('token', (await write('auth/token/create', { policies: ['default'], ttl: '1h' })).auth.client_token, []);
      const token = pickRecent(
        random,
        credentials.flatMap((one) => one.token ?? []),
      );
      await revoke(token, { kind: 'token', survivesRestore: false }, () => write('auth/token/revoke', { token }));
    },
  };
}
