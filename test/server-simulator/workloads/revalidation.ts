// Invariant: `sys/revalidate` confirms a read while, and only while, the same token would read the same version.
import type { Revalidation } from '@lockstep/contract/revalidation';
import type { Response } from '../client.ts';
import { isDurable } from '../script.ts';
import type { Workload } from '../workload.ts';

export const workload: Workload = {
  setUp: async (world) => {
    const { call, read, write, remove, fail } = world;
    await write('sys/mounts/revalidated', { type: 'kv-v2' });
    return {
      operations: {
        changeHeldSecret: async (random, id) => {
          const [name, path] = [`revalidated-${id}`, `revalidated/data/${id}`];
          const policy = await write(`sys/policies/acl/${name}`, {
            policy: `path "${path}" { capabilities = ["read"] }`,
          });
          await write(path, { data: { value: 'first' } });
          const token = (await write('auth/token/create', { policies: [name] })).auth.client_token;
          const { headers } = await read(path, {}, { token });
          const etag = headers[headers.findIndex((name) => name.toLowerCase() === 'etag') + 1];
          const holders = [{ token, reads: { [path]: etag } }];
          const ask = async (): Promise<Response & { isConfirmed: boolean }> => {
            const response = await write<{ holders: Revalidation[] }>('sys/revalidate', { holders });
            return { ...response, isConfirmed: response.data.holders[0]?.changed.length === 0 };
          };
          const isReliable = (last: Response): boolean => isDurable(world, { ...last, sentMs: policy.sentMs });
          const before = await ask();
          const again = await call('read', path, {}, { token });
          if (!before.isConfirmed && again.ok && isReliable(again) && world.rewindsMs.length === 0)
            fail('revalidation/unconfirmed', path);
          await random.pick([
            () => write(path, { data: { value: 'second' } }),
            () => remove(path),
            () => remove(`revalidated/metadata/${id}`).then(() => write(path, { data: { value: 'second' } })),
            () => remove(`sys/policies/acl/${name}`),
            () => write('auth/token/revoke', { token }),
          ])();
          const after = await ask();
          if (after.isConfirmed && isReliable(after)) fail('revalidation/stale', path);
        },
      },
      finish: () => remove('sys/mounts/revalidated'),
    };
  },
};
