// Invariant: a wrapping token returns its own response once, within its TTL, and does nothing else.
import { CredentialModel } from '../access-oracle.ts';
import type { Response } from '../client.ts';
import type { Operation, Workload } from '../workload.ts';
import { anonymous, pickRecent, RequestFailure } from '../world.ts';

export const workload: Workload = {
  setUp: async (world) => {
    const { call, fail, secrets } = world;
    const wrapped: { token: string; accessor: string; value: string; model: CredentialModel }[] = [];
    const wrap = async (value: string, ttlSeconds: number, send: () => Promise<Response>): Promise<void> => {
      const { wrap_info, body, model } = await CredentialModel.issue(world, 'wrapping', { ttlSeconds, uses: 1 }, send);
      secrets.add(value).add(wrap_info.token);
      wrapped.push({ ...wrap_info, value, model });
      const lookup = await call('write', 'sys/wrapping/lookup', { token: wrap_info.token }, anonymous);
      if (body.includes(value) || lookup.body.includes(value)) fail('wrapping/value-revealed');
    };
    const ways = [
      (token: string) => call('write', 'sys/wrapping/unwrap', {}, { token }),
      (token: string) => call('write', 'sys/wrapping/unwrap', { token }),
      (token: string) => call('read', 'cubbyhole/response', {}, { token }),
    ] as const;
    const unwrap = async ({ token, value, model }: (typeof wrapped)[number], send = ways[0]): Promise<boolean> => {
      const { ok, body } = await model.use(() => send(token));
      if (ok !== body.includes(value)) fail('wrapping/wrong-value', body.toString());
      return ok;
    };
    const create: Operation = (random, id) => {
      const [value, ttl] = [`wrapped-${id}-value`, random.pick([60, 900, 86_400])];
      return wrap(value, ttl, () => call('write', 'sys/wrapping/wrap', { value }, { wrapTtl: `${ttl}s` }));
    };
    return {
      operations: {
        wrap: create,
        unwrap: async (random) => {
          const [one, length] = [pickRecent(random, wrapped), random.pick([1, 3])];
          const outcomes = await Promise.all(Array.from({ length }, () => unwrap(one, random.pick(ways))));
          if (!outcomes.includes(true)) throw new RequestFailure('the wrapping token has ended');
        },
        rewrap: async (random, id) => {
          const isNew = random.chance(0.6);
          if (isNew) await create(random, id);
          const { token, value, model } = pickRecent(random, isNew ? wrapped.slice(-1) : wrapped);
          await wrap(value, model.limits.ttlSeconds, () =>
            model.use(() => call('write', 'sys/wrapping/rewrap', { token })),
          );
        },
        end: (random) => {
          const [{ token, accessor, model }, never] = [pickRecent(random, wrapped), () => [false]];
          if (random.chance(0.5)) return model.revoke(call('write', 'auth/token/revoke-accessor', { accessor }));
          const path = random.pick(['auth/token/renew-self', 'cubbyhole/other']);
          return model.use(() => call('write', path, { increment: 60 }, { token }), never);
        },
      },
      check: () => Promise.all(wrapped.slice(-30).map((one) => unwrap(one))),
    };
  },
};
