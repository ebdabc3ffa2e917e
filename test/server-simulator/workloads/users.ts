// Invariants: an invitation works once, even across a rollback.
// A password works with line ends around it.
// A removal ends a user's password, tokens and invitation.
// A change or reset of a password ends the other logins, including concurrent ones. A reset ends with its author.
import { restoreAfter } from '../faults/rollbacks.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { anonymous, enterNamespace, pickRecent, RequestFailure, requireOk, type World } from '../world.ts';

const password = 'chosen-password';

export const workload: Workload = {
  setUp: async (world) => {
    const { call, write, fail } = enterNamespace(world, undefined);
    await write('sys/namespaces/people', {});
    await write('people/sys/auth/userpass', { type: 'userpass' });
    await write('people/sys/policy/orphans', {
      policy: 'path "auth/token/create-orphan" { capabilities = ["update"] }',
    });
    const secrets = new Array<string>();
    const used = new Set<string>();
    const send = (path: string, data: object) => call('write', `people/${path}`, data, anonymous);
    const invite = async (name: string) =>
      (await write<{ secret: string }>(`people/sys/users/${name}/invite`, { ttl: '10m', policies: ['orphans'] })).data
        .secret;
    const remove = (name: string) => write(`people/sys/users/${name}/remove`, {});
    const accept = async (name: string, secret: string) =>
      (await send(`sys/users/${name}/accept`, { secret, password })).ok &&
      (used.has(secret) ? fail('used-twice/user-invitation', name) : used.add(secret));
    return {
      operations: {
        inviteUser: async () => secrets.push(await invite('mia')),
        acceptInvitation: async (random) => {
          if (secrets.length === 0 || random.chance(0.3)) secrets.push(await invite('mia'));
          const secret = pickRecent(random, random.chance(0.7) ? secrets.slice(-1) : secrets);
          if ((await accept('mia', secret)) === false) throw new RequestFailure('the invitation was refused');
        },
        removeUser: () => remove('mia'),
      },
      betweenRounds: {
        restoreInvitation: async (random, id) => {
          const secret = await invite(`user${id}`);
          const use = () => accept(`user${id}`, secret);
          await restoreAfter(world, random, use).then(use);
        },
        replacePassword: (random, id) => replacePassword(enterNamespace(world, undefined), random, id),
      },
      finish: async () => {
        const name = 'lee@example.com';
        const login = `auth/userpass/login/${name}`;
        await accept(name, await invite(name));
        const changed = await send(`${login}/password`, {
          password: `\n${password}\r\n\r\n`,
          new_password: 'another-password',
        });
        if (changed.status === 400 && (await send(login, { password })).ok) fail('users/line-ends', 'lee');
        if (!changed.ok) return;
        if ((await send(login, { password })).ok) fail('users/former-password', 'lee');
        const orphan = await call('write', 'people/auth/token/create-orphan', {}, { token: changed.auth.client_token });
        await remove(name);
        if (
          orphan.ok &&
          (await call('read', 'people/auth/token/lookup-self', {}, { token: orphan.auth.client_token })).ok
        )
          fail('users/removed', 'the orphan token of lee');
        const lookup = await call('read', 'people/auth/token/lookup-self', {}, { token: changed.auth.client_token });
        if (lookup.ok || (await send(login, { password: 'another-password' })).ok) fail('users/removed', 'lee');
      },
    };
  },
};

/** Changes or resets a password while a thief logs in with it. */
async function replacePassword(world: World, ...[random, id]: Parameters<Operation>): Promise<void> {
  const { call, write, fail } = world;
  const name = `robbed${id}`;
  const login = `people/auth/userpass/login/${name}`;
  const replacement = 'another-password';
  const works = async (token: string) => (await call('read', 'people/auth/token/lookup-self', {}, { token })).ok;
  await write(`people/auth/userpass/users/${name}`, { password, token_policies: ['orphans'] });
  const first = (await write(login, { password }, anonymous)).auth.client_token;
  const stolen = [first, (await write('people/auth/token/create-orphan', {}, { token: first })).auth.client_token];

  const change = async (): Promise<void> => {
    const { auth } = await write(`${login}/password`, { password, new_password: replacement }, anonymous);
    if (!(await works(auth.client_token))) fail('users/own-login-ended', name);
  };
  const accept = (secret: string) =>
    call('write', `people/sys/users/${name}/accept`, { secret, password: replacement }, anonymous);
  const inviteReset = async (options = {}) =>
    (await write<{ secret: string }>(`people/sys/users/${name}/reset`, {}, options)).data.secret;
  const steal = async (): Promise<void> => {
    await sleep(random.between(0, 30));
    const response = await call('write', login, { password }, anonymous);
    if (response.ok) stolen.push(response.auth.client_token);
  };

  const author = (await write('auth/token/create', { ttl: '1h' })).auth.client_token;
  const withdrawn = await inviteReset({ token: author });
  await write('auth/token/revoke', { token: author });
  if ((await accept(withdrawn)).ok) return fail('users/reset-outlives-author', name);

  const secret = await inviteReset();
  const reset = async () => requireOk(await accept(secret), 'the reset');
  const race = async (): Promise<void> => {
    // A login can then start after a change, which needs two hashes, and commit before it.
    for (const machine of world.cluster.machines) machine.offloadMs = 20;
    try {
      await Promise.all([random.chance(0.5) ? change() : reset(), steal(), steal(), steal()]);
    } finally {
      for (const machine of world.cluster.machines) machine.offloadMs = 1;
    }
  };
  await (random.chance(0.3) ? restoreAfter(world, random, race) : race());
  for (const token of stolen) if (await works(token)) fail('users/earlier-login', name);
  if ((await accept(secret)).ok) fail('users/outdated-reset', name);
}
