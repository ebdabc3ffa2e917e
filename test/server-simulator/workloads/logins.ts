// Invariant: a login succeeds only with a valid credential, within the limits of its role, and after MFA if that is
// enforced.
import { createHmac, generateKeyPairSync } from 'node:crypto';
import type { SeededRandom } from '../../simulator/random.ts';
import { restoreAfter } from '../faults/rollbacks.ts';
import { startChecks, startSequence } from '../model/oracle.ts';
import { Validity } from '../model/validity.ts';
import { createJwtLogin, type JwtLogin } from '../jwt.ts';
import type { Operations, Workload, WorkloadRun } from '../workload.ts';
import { anonymous, pickRecent, type World } from '../world.ts';

const roles = 'auth/logins-approle/role';
const totp = 'identity/mfa/method/totp';
/** The key of RFC 6238, appendix B. */
const totpKey = 'GEZDGNBVGY3TQOJQ'.repeat(2);

export const workload: Workload = {
  weight: 4,
  setUp: async (world) => {
    const { read, write, cluster } = world;
    const jwt = await createJwtLogin(world, 'logins-jwt');
    for (const type of ['approle', 'userpass']) await write(`sys/auth/logins-${type}`, { type });
    const lockout = { lockout_threshold: 3, lockout_duration: '24h', lockout_counter_reset_duration: '24h' };
    await write('sys/auth/logins-userpass/tune', { user_lockout_config: lockout });
    const { accessor } = (await read<{ accessor: string }>('sys/auth/logins-userpass')).data;
    const method = { issuer: 'logins', period: '1h', qr_size: 0, max_validation_attempts: 3 };
    const { method_id } = (await write<{ method_id: string }>(totp, method)).data;
    const appRole = await setUpAppRole(world);
    return {
      ...appRole,
      operations: {
        ...appRole.operations,
        usePassword: (random, id) => usePassword(world, random, `user-${id}`, accessor),
        useMfa: (random, id) => useMfa(world, random, `logins-${id}`, { ...jwt, method_id }),
        changeRoleDuringMfa: (random, id) => changeRoleDuringMfa(world, random, `pending-${id}`, method_id),
        useJwt: async (random) => {
          const expect = startSequence(world, 3_000);
          const now = Math.floor(cluster.wallMs / 1_000);
          const wrong = { exp: now - 120, nbf: now + 3_600, iss: 'issuer2', aud: 'api2', team: 'web2', ref: 'mai' };
          const absent = ['iss', 'aud', 'ref'].map((name) => [name, undefined] as const);
          for (const [name, value] of [...Object.entries(wrong), ...absent].filter(() => random.chance(0.3)))
            await expect(`jwt/${name}`, false, jwt.logIn('ann', { [name]: value }));
          await expect('jwt/signature', false, jwt.logIn('ann', {}, generateKeyPairSync('ed25519').privateKey));
          await expect('jwt', true, jwt.logIn('ann'));
        },
      },
    };
  },
};

type SecretId = { secret_id: string; secret_id_accessor: string };
const roleLimits = { secret_id_num_uses: 3, secret_id_ttl: 1_800, secret_id_bound_cidrs: '127.0.0.0/24' };

const presentSecretId = (
  { call }: World,
  role_id: string,
  { secret_id }: Partial<SecretId>,
  remoteAddress = '127.0.0.1',
) => call('write', 'auth/logins-approle/login', { role_id, secret_id }, { ...anonymous, remoteAddress });

async function setUpAppRole(world: World): Promise<WorkloadRun> {
  const { call, write } = world;
  for (const role_id of ['web', 'other']) await write(`${roles}/${role_id}`, { role_id, ...roleLimits });
  const issued: { data: SecretId; model: Validity }[] = [];
  const use = ({ data, model }: (typeof issued)[number]) => model.use(() => presentSecretId(world, 'web', data));
  world.afterRollback.push(() => Promise.all(issued.map(use)));
  const issue = async (body: { ttl?: number; num_uses?: number }) => {
    const expected = { ttlSeconds: body.ttl ?? 1_800, uses: body.num_uses ?? 3 };
    const one = await Validity.issue(world, 'secret-id', expected, () =>
      write<SecretId>(`${roles}/web/secret-id`, body),
    );
    issued.push(one);
    return one;
  };
  // For each limit, one secret ID stays unused, and the restore loses a use of another.
  const restoreUses = async (random: SeededRandom): Promise<void> => {
    const all = await Promise.all([1, 2, 3, 1, 2, 3].map((num_uses) => issue({ num_uses })));
    await restoreAfter(world, random, () => Promise.all(all.slice(3).map(use)));
  };
  const operations: Operations = {
    issueSecretId: (random) => issue(random.pick([{}, { ttl: 120 }, { num_uses: 1 }])),
    useSecretId: async (random) => {
      const { data, model } = pickRecent(random, issued);
      const way = random.pick(['secret-id', 'secret-id-accessor']);
      if (random.chance(0.2))
        await model.isRevoked.write(true, () =>
          call(random.pick(['write', 'delete']), `${roles}/web/${way}/destroy`, data),
        );
      await Promise.all(Array.from({ length: random.pick([1, 1, 4]) }, () => use({ data, model })));
    },
    misuseSecretId: (random, id) => misuseSecretId(world, random, `role-${id}`),
  };
  return { operations, betweenRounds: { restoreUses } };
}

async function misuseSecretId(world: World, random: SeededRandom, role_id: string): Promise<void> {
  const { call, write, remove } = world;
  const expect = startSequence(world);
  const path = `${roles}/${role_id}`;
  const cidr_list = random.pick(['', '127.0.0.1/32']);
  const create = () => write(path, { role_id, ...roleLimits });
  await create();
  const { data } = await write<SecretId>(`${path}/secret-id`, { cidr_list });
  const wider = random.pick([
    { ttl: 1_801 },
    { ttl: 0 },
    { num_uses: 4 },
    { num_uses: 0 },
    { cidr_list: '127.0.0.0/8' },
  ]);
  await expect('secret-id/wider-than-role', false, call('write', `${path}/secret-id`, wider));
  await expect(
    'secret-id/address',
    false,
    presentSecretId(world, role_id, data, cidr_list === '' ? '127.0.1.1' : '127.0.0.2'),
  );
  await expect('secret-id/other-role', false, presentSecretId(world, 'other', random.pick([data, { secret_id: '' }])));
  await presentSecretId(world, role_id, data);
  await random.pick([
    () => remove(path).then(create),
    () => write(path + random.pick(['', '/role-id']), { role_id: `new-${role_id}` }),
    () => write(path, { secret_id_bound_cidrs: '127.0.1.0/24' }),
  ])();
  await expect('secret-id/former-role', false, presentSecretId(world, role_id, data));
}

async function usePassword(world: World, random: SeededRandom, name: string, accessor: string): Promise<void> {
  const { call, write, remove } = world;
  const expect = startSequence(world, 86_400);
  const path = `auth/logins-userpass/users/${name}`;
  const logIn = (password: string) =>
    call('write', `auth/logins-userpass/login/${random.pick([name, name.toUpperCase()])}`, { password }, anonymous);
  const password = `password-of-${name}`;
  const length = random.pick([0, 2, 3]);
  world.secrets.add(password);
  await write(path, { password });
  await Promise.all(Array.from({ length }, () => expect('password/wrong', false, logIn('wrong'))));
  if (length === 3) {
    await expect('password/locked', false, logIn(password));
    await write(`sys/locked-users/${accessor}/unlock/${name}`);
  }
  const token = (await expect('password', true, logIn(password))).auth.client_token;
  const isDeleted = random.chance(0.5);
  await (isDeleted ? remove(path) : write(`${path}/password`, { password: 'changed' }));
  await expect('password/former', false, logIn(password));
  const renew = () => call('write', 'auth/token/renew-self', {}, { token });
  await expect(isDeleted ? 'password/renewal' : 'password/changed', !isDeleted, isDeleted ? renew() : logIn('changed'));
}

async function useMfa(
  world: World,
  random: SeededRandom,
  name: string,
  { logIn, method_id }: JwtLogin & { method_id: string },
): Promise<void> {
  const { call, write, remove, fail, cluster } = world;
  const expect = startSequence(world, 3_000);
  const check = startChecks(world, 'wrongly-denied');
  const enforcement = `identity/mfa/login-enforcement/${name}`;
  const { entity_id } = (await expect('jwt', true, logIn(name))).auth;
  await write(`${totp}/admin-import`, { method_id, entity_id, key: totpKey });
  const enrolled = await expect('mfa/enrollments', true, call('list', `${totp}/${method_id}/enrollments`));
  check(enrolled.body.toString().includes(entity_id), 'mfa/enrollments');
  const createGroup = () => write<{ id: string }>('identity/group', { name, member_entity_ids: entity_id });
  const target = random.chance(0.5)
    ? { identity_entity_ids: entity_id }
    : { identity_group_ids: (await createGroup()).data.id };
  await write(enforcement, { mfa_method_ids: method_id, ...target });
  const begin = async () => {
    const limits = { ttlSeconds: 300, uses: 1, mayEndEarly: true };
    const { auth, body, model } = await Validity.issue(world, 'mfa', limits, () => expect('jwt', true, logIn(name)));
    if (auth.client_token !== '') fail('wrongly-allowed/mfa/skipped');
    const mfa_request_id = JSON.parse(body.toString()).auth.mfa_requirement?.mfa_request_id;
    return (step: number) => {
      const data = { mfa_request_id, mfa_payload: { [method_id]: [computePasscode(step)] } };
      return model.use(() => call('write', 'sys/mfa/validate', data, anonymous));
    };
  };
  const pending = await Promise.all([begin(), begin()]);
  const step = Math.floor(cluster.wallMs / 3_600_000);
  if (random.chance(0.3)) {
    await Promise.all([3, 4, 5].map((age) => expect('mfa/old-passcode', false, pending[1](step - age))));
    // If the login has expired, the failures did not count, but this request must fail as well.
    await expect('mfa/locked', false, pending[1](step));
  } else {
    const responses = await Promise.all(pending.map((validate) => validate(step)));
    if (responses.every(({ ok }) => ok)) fail('wrongly-allowed/mfa/used-passcode');
    await pending[0](step + 1);
  }
  await Promise.all([remove(enforcement), write(`${totp}/admin-destroy`, { method_id, entity_id })]);
}

async function changeRoleDuringMfa(
  world: World,
  random: SeededRandom,
  role_id: string,
  method_id: string,
): Promise<void> {
  const { call, write, remove, cluster } = world;
  const expect = startSequence(world, 1_800);
  const path = `${roles}/${role_id}`;
  const enforcement = `identity/mfa/login-enforcement/${role_id}`;
  await write(path, { role_id });
  const { data } = await write<SecretId>(`${path}/secret-id`, {});
  const logIn = () => expect('secret-id/unlimited', true, presentSecretId(world, role_id, data));
  const { entity_id } = (await logIn()).auth;
  await write(`${totp}/admin-import`, { method_id, entity_id, key: totpKey });
  await write(enforcement, { mfa_method_ids: method_id, identity_entity_ids: entity_id });
  const mfa_request_id = JSON.parse((await logIn()).body.toString()).auth.mfa_requirement?.mfa_request_id;
  await (random.chance(0.5) ? remove(path) : write(path, { token_policies: 'other' }));
  const mfa_payload = { [method_id]: [computePasscode(Math.floor(cluster.wallMs / 3_600_000))] };
  await expect('mfa/former-role', false, call('write', 'sys/mfa/validate', { mfa_request_id, mfa_payload }, anonymous));
  await Promise.all([remove(enforcement), write(`${totp}/admin-destroy`, { method_id, entity_id })]);
}

/** RFC 4226, section 5.3. */
function computePasscode(step: number): string {
  const mac = createHmac('sha1', '12345678901234567890').update(step.toString(16).padStart(16, '0'), 'hex').digest();
  return String((mac.readUInt32BE(mac.readUInt8(19) & 15) & 0x7fff_ffff) % 1e6).padStart(6, '0');
}
