// Invariants: only an assigned entity gets tokens, a code or refresh token yields one set of tokens and only for its
// client, and ID tokens verify. A refresh can be repeated only within its grace period.
import { hash } from 'node:crypto';
import { listOutcomes, startSequence, type View } from '../model/oracle.ts';
import { type Limits, Validity } from '../model/validity.ts';
import type { Response } from '../client.ts';
import { checkJwt, createJwtLogin, type JwtLogin } from '../jwt.ts';
import { Register } from '../register.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { anonymous, ignoreFailure, pickRecent, RequestFailure, requireOk, type World } from '../world.ts';

/** A code, refresh token or access token. */
type Use = () => Promise<unknown>;
type Users = JwtLogin & { readonly assigned: Register<readonly string[]>; readonly uses: Use[] };

const provider = 'identity/oidc/provider/apps';
const redirect_uri = 'http://127.0.0.1/back';
const client_secret = 'client-secret-'.repeat(3);
const lifetimes = { id_token_ttl: 600, access_token_ttl: 900, refresh_token_ttl: 1_800 };
const client = { key: 'apps', assignments: 'apps', redirect_uris: redirect_uri, ...lifetimes };
const resources = Object.entries({
  'key/apps': { algorithm: 'ES256', allowed_client_ids: '*' },
  'assignment/apps': {},
  'scope/apps': { template: '{"entity": {{identity.entity.id}}}' },
  'provider/apps': { issuer: 'https://127.0.0.1', allowed_client_ids: 'web,native', scopes_supported: 'apps' },
  'client/web': { ...client, client_id: 'web', client_secret },
  'client/native': { ...client, client_id: 'native', client_type: 'public' },
  'client/unlisted': { ...client, client_id: 'unlisted' },
});
const wrongAuthorizations = [
  { redirect_uri: `${redirect_uri}/x` },
  { client_id: 'unlisted' },
  { client_id: 'native', code_challenge: '' },
];
const wrongClients = [{ client_id: 'native' }, { client_secret: 'wrong' }, { client_secret: '' }];
const wrongBindings = [{ code_verifier: 'x'.repeat(43) }, { code_verifier: '' }, { redirect_uri: `${redirect_uri}/x` }];

const parse = ({ body }: Response) => JSON.parse(body.toString());

export const workload: Workload = {
  setUp: async (world) => {
    const { call, write } = world;
    const users: Users = {
      ...(await createJwtLogin(world, 'oidc-users')),
      assigned: new Register<readonly string[]>(world, []),
      uses: [],
    };
    world.secrets.add(client_secret);
    for (const [path, body] of resources) await write(`identity/oidc/${path}`, body);
    const entities = await Promise.all(['ann', 'bob'].map(async (name) => (await users.logIn(name)).auth.entity_id));
    const assign = (entity_ids: readonly string[]) =>
      users.assigned.write(entity_ids, () => call('write', 'identity/oidc/assignment/apps', { entity_ids }));
    await assign(entities);
    return {
      operations: {
        assign: (random) => assign(entities.filter(() => random.chance(0.8))),
        authorize: authorize(world, users),
        endGrant: endGrant(world, users),
        repeatRefresh: repeatRefresh(world, users),
        // The last two are usually unused. An earlier one is often a replay, which ends its grant.
        use: (random) => pickRecent(random, users.uses.slice(random.pick([-2, -2, 0])))(),
      },
      check: () => Promise.all(users.uses.slice(-20).map((use) => use().catch(ignoreFailure))),
    };
  },
};

function readUser({ call }: World, path: string, accessToken: string): Promise<Response> {
  const headerValues = (name: string) => (name === 'authorization' ? [`Bearer ${accessToken}`] : []);
  return call('read', `${path}/userinfo`, {}, { token: accessToken, headerValues });
}

/** Identifies a response's tokens and their lifetime. The ID token's signature may differ. */
function describeTokens(response: Response): string {
  const { access_token, refresh_token, id_token } = parse(response);
  const { exp } = JSON.parse(Buffer.from(id_token.split('.')[1], 'base64url').toString());
  return [access_token, refresh_token, exp].join();
}

/** Creates a client with a provider and a user of its own, and authorizes it. */
async function authorizeNewClient({ call, write }: World, { logIn }: Users, client_id: string) {
  const path = `identity/oidc/provider/${client_id}`;
  const clientPath = `identity/oidc/client/${client_id}`;
  const app = { client_id, client_secret, redirect_uri };
  const create = () => write(clientPath, { ...client, ...app, assignments: 'allow_all' });
  const [login] = await Promise.all([
    logIn(client_id),
    create(),
    write(path, { issuer: 'https://127.0.0.1', allowed_client_ids: client_id }),
  ]);
  const { client_token: token, entity_id } = requireOk(login).auth;
  const { code } = parse(
    await write(`${path}/authorize`, { client_id, redirect_uri, response_type: 'code', scope: 'openid' }, { token }),
  );
  const exchange = (body?: object) => call('write', `${path}/token`, { ...app, ...body }, anonymous);
  return { path, clientPath, create, entity_id, code, exchange };
}

/** Unlike `world.settle`, it waits for no node, because a fault may be removing one. */
async function skipTime({ cluster }: World, ms: number): Promise<void> {
  cluster.suspendedMs += ms;
  await sleep(1_000);
}

/** Repeats a refresh concurrently, within the grace period of ten seconds, and after it. */
function repeatRefresh(world: World, users: Users): Operation {
  return async (random, id) => {
    const expect = startSequence(world, 300);
    const { path, entity_id, code, exchange } = await authorizeNewClient(world, users, `app-${id}`);
    // The period is shorter than the clock error that the oracles accept.
    const readClusterTimeMs = async (): Promise<number> => {
      await world.write(`identity/entity/id/${entity_id}`, { metadata: {} });
      const { data } = await world.read<{ last_update_time: string }>(`identity/entity/id/${entity_id}`);
      return Date.parse(data.last_update_time);
    };
    const refresh = (tokens: Response) =>
      exchange({ grant_type: 'refresh_token', refresh_token: parse(tokens).refresh_token });
    const first = await expect('oidc/exchange', true, exchange({ grant_type: 'authorization_code', code }));
    const startMs = await readClusterTimeMs();
    const responses = await Promise.all(Array.from({ length: random.pick([1, 3]) }, () => refresh(first)));
    const refreshedMs = await readClusterTimeMs();
    await skipTime(world, random.pick([0, 5_000]));
    const last = await refresh(first);
    responses.push(last);
    if (new Set(responses.filter(({ ok }) => ok).map(describeTokens)).size > 1) world.fail('oidc/repeat-differs');
    if ((await readClusterTimeMs()) > startMs + 9_000) throw new RequestFailure('the grace period may have ended');
    for (const response of responses) await expect('oidc/repeat', true, Promise.resolve(response));
    await expect('oidc/access', true, readUser(world, path, parse(last).access_token));
    if (random.chance(0.3)) return await expect('oidc/exchange', true, refresh(last));
    await skipTime(world, random.pick([5_000, 10_000]));
    if ((await readClusterTimeMs()) < refreshedMs + 11_000) return undefined;
    await expect('oidc/late-repeat', false, refresh(first));
    return await expect('oidc/refresh-after-replay', false, refresh(last));
  };
}

/**
 * Refreshes a grant of a new client a few times. A replay or a change of the settings must then end its latest tokens.
 */
function endGrant(world: World, users: Users): Operation {
  const { write, remove } = world;
  return async (random, id) => {
    const expect = startSequence(world, 300);
    const { path, clientPath, create, entity_id, code, exchange } = await authorizeNewClient(world, users, `app-${id}`);
    const bodies: object[] = [{ grant_type: 'authorization_code', code }];
    let accessToken = '';
    for (let count = random.pick([1, 3, 4]); count > 0; count--) {
      const { access_token, refresh_token } = parse(await expect('oidc/exchange', true, exchange(bodies.at(-1))));
      bodies.push({ grant_type: 'refresh_token', refresh_token });
      accessToken = access_token;
    }
    await expect('oidc/access', true, readUser(world, path, accessToken));
    const changes = [
      () => remove(clientPath).then(create),
      () => write(clientPath, { assignments: 'apps' }),
      () => write(path, { allowed_client_ids: 'web' }),
      () => write(`identity/entity/id/${entity_id}`, { disabled: true }),
    ];
    // RFC 6749, section 4.1.2, and RFC 9700, section 4.14.2. Only the last refresh may be repeated.
    const replay = () =>
      expect('oidc/replay', false, exchange(random.pick(bodies.slice(0, Math.max(1, bodies.length - 2)))));
    const [cause, end] = random.chance(0.5) ? ['replay', replay] : ['change', random.pick(changes)];
    await end();
    await expect(`oidc/access-after-${cause}`, false, readUser(world, path, accessToken));
    await expect(`oidc/refresh-after-${cause}`, false, exchange(bodies.at(-1)));
  };
}

function authorize(world: World, { logIn, assigned, uses }: Users): Operation {
  const { call, read, secrets } = world;
  const results = new Map<Validity, string>();
  return async (random, id) => {
    const { client_token: token, entity_id: sub } = requireOk(await logIn(random.pick(['ann', 'bob']))).auth;
    const code_verifier = `${id}`.padEnd(43, 'v');
    const nonce = `nonce-${id}`;
    const scope = random.pick(['openid', 'openid apps']);
    const pkce = { code_challenge: hash('sha256', code_verifier, 'base64url'), code_challenge_method: 'S256' };
    const request = { ...pkce, client_id: 'web', redirect_uri, response_type: 'code', scope, nonce };
    const send = (changes = {}) =>
      call(random.pick(['read', 'write']), `${provider}/authorize`, { ...request, ...changes }, { token });
    const exchange = (body: object) =>
      call(
        'write',
        `${provider}/token`,
        { client_id: 'web', client_secret, redirect_uri, code_verifier, ...body },
        anonymous,
      );
    const refuses = ({ get }: View) => !get(assigned).includes(sub) && 'unassigned';
    // Any refused request may end the whole grant.
    const issue = (kind: string, limits: Limits, pending: Promise<Response>) =>
      Validity.issue(world, `oidc-${kind}`, { ...limits, mayEndEarly: true }, () => pending);
    const redeem = async (model: Validity, body: object, grant?: Validity): Promise<void> => {
      const expect = startSequence(world, 600);
      const wrong = random.pick<object>(grant || random.chance(0.3) ? wrongClients : wrongBindings);
      if (random.chance(0.35))
        await expect(`oidc/${Object.keys(wrong).join()}`, false, exchange({ ...body, ...wrong }));
      const pending = model.use(() => exchange(body), refuses);
      const refresh = await issue('refresh', { ttlSeconds: 1_800, parent: grant }, pending);
      const access = await issue('access', { ttlSeconds: 900 }, pending);
      const { id_token, access_token, refresh_token } = parse(refresh);
      if (results.has(model) && results.get(model) !== describeTokens(refresh)) world.fail('oidc/repeat-differs');
      results.set(model, describeTokens(refresh));
      secrets.add(access_token).add(refresh_token);
      uses.push(async () => requireOk(await access.model.use(() => readUser(world, provider, access_token), refuses)));
      uses.push(() => redeem(refresh.model, { grant_type: 'refresh_token', refresh_token }, grant ?? refresh.model));
      const claims = {
        sub,
        aud: 'web',
        ttl: 600,
        nonce: grant ? undefined : nonce,
        entity: scope === 'openid' ? undefined : sub,
      };
      checkJwt(world, id_token, await expect('jwks', true, read(`${provider}/.well-known/keys`)), claims);
    };
    await startSequence(world)('oidc/authorization', false, send(random.pick(wrongAuthorizations)));
    const code = await issue('code', { ttlSeconds: 300, uses: 1 }, send());
    if (listOutcomes(code, refuses).every(Boolean)) world.fail('wrongly-allowed/oidc/unassigned');
    const use = () => redeem(code.model, { grant_type: 'authorization_code', code: parse(code).code });
    uses.push(use);
    await Promise.all(Array.from({ length: random.pick([0, 1, 1, 2]) }, () => use().catch(ignoreFailure)));
  };
}
