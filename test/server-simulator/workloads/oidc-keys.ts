// Invariants: each signing key has a timer that matches its record, and rotates.
// An identity token verifies until it expires.
import { oidcSigningKeyStorageKey } from '@lockstep/auth/identity/keys';
import { findSigningKey } from '@lockstep/auth/identity/oidc/signing-keys';
import { NamespaceId } from '@lockstep/contract/ids';
import { getNamespaceMounts, internalMountId } from '@lockstep/storage/mounts';
import { getJobRunTime } from '@lockstep/storage/schedule-index';
import { startSequence } from '../model/oracle.ts';
import { checkJwt, createJwtLogin } from '../jwt.ts';
import type { Workload } from '../workload.ts';
import { allow, anonymous, inRoot, minuteMs, requireOk } from '../world.ts';

const oidc = 'identity/oidc';
const names = ['keys-a', 'keys-b', 'keys-c', 'keys-d', 'keys-e'];
const settings = { algorithm: 'ES256', allowed_client_ids: '*', rotation_period: '1m', verification_ttl: '3m' };
const changes = [{ rotation_period: '1m' }, { rotation_period: '5m' }, { algorithm: 'ES256' }, { algorithm: 'EdDSA' }];

export const workload: Workload = {
  setUp: async (world) => {
    const { read, write, fail, namespace } = world;
    const { logIn } = await createJwtLogin(world, 'oidc-keys');
    await write('sys/policies/acl/oidc-keys', allow(`${oidc}/token/keys-*`));
    for (const name of names) await write(`${oidc}/key/${name}`, settings);
    for (const name of names) await write(`${oidc}/role/${name}`, { key: name, client_id: name, ttl: '3m' });
    const id = namespace && (await read<{ id: string }>(`sys/namespaces/${namespace}`, {}, inRoot)).data.id;
    const mount = getNamespaceMounts(NamespaceId(id ?? 'root')).identity;
    const sign = async (name: string) => {
      const { client_token: token, entity_id: sub } = requireOk(await logIn('ann')).auth;
      return { sub, ...(await read<{ token: string }>(`${oidc}/token/${name}`, {}, { token })).data };
    };
    const listHeaders = () => Promise.all(names.map(async (name) => (await sign(name)).token.split('.')[0]));
    return {
      operations: {
        updateKey: (random) => write(`${oidc}/key/${random.pick(names)}`, random.pick(changes)),
        rotateKey: (random) => write(`${oidc}/key/${random.pick(names)}/rotate`),
        verifyToken: async (random) => {
          const expect = startSequence(world, 180);
          const name = random.pick(names);
          const client_id = random.pick(names);
          // A rotation that began before a suspend would date the key's expiry too early. This write makes it conflict.
          await write(`${oidc}/key/${name}`);
          const { sub, token } = await sign(name);
          await write(`${oidc}/key/${name}${random.pick(['', '/rotate'])}`, random.pick(changes));
          const jwks = await expect('jwks', true, read(`${oidc}/.well-known/keys`, {}, anonymous));
          checkJwt(world, token, jwks, { sub, aud: name, ttl: 180 });
          const { body } = await expect('introspection', true, write(`${oidc}/introspect`, { token, client_id }));
          if (body.includes('"active":true') !== (client_id === name)) fail('jwt/introspection', body.toString());
        },
      },
      // The next write repairs a wrong timer, so `check` alone misses most of them.
      watch: ({ runtime }) => {
        for (const name of names) {
          const dueMs = findSigningKey({ state: runtime.state(mount) }, name)?.nextRotationMs ?? Infinity;
          const timerMs = getJobRunTime(runtime.state(internalMountId), { mount, key: oidcSigningKeyStorageKey(name) });
          if ((timerMs ?? 0) < dueMs) fail(`oidc-timer/${timerMs === undefined ? 'lost' : 'early'}`, name);
        }
      },
      check: async () => {
        const before = await listHeaders();
        await world.settle(6 * minuteMs);
        const hasRotated = async () => (await listHeaders()).every((header) => !before.includes(header));
        if (!(await world.eventually(hasRotated, minuteMs))) fail('oidc-key-stops-rotating');
      },
    };
  },
};
