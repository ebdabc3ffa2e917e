import { entityPrefix } from '@lockstep/auth/identity/keys';
import type { Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import type { ReadableState } from '@lockstep/contract/state';
import { createBuiltInRouteFactory } from '@lockstep/contract/built-in-route';
import { clusterMounts } from '@lockstep/storage/mounts';
import { accessorPrefix } from '@lockstep/auth/token/keys';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { type Scope, getCallScope } from '../../../request/scope.ts';

/** Number of storage keys that `sys/internal/counters` reads before it yields to other requests. */
const keysPerUsageCountBatch = 1_000;

const route = createBuiltInRouteFactory<never>();

const counters = [
  {
    path: 'tokens',
    name: 'service_tokens',
    locate: (scope: Scope) => ({ mount: clusterMounts.token, prefix: accessorPrefix(scope.id) }),
  },
  {
    path: 'entities',
    name: 'entities',
    locate: (scope: Scope) => ({ mount: scope.mounts.identity, prefix: entityPrefix }),
  },
] as const;

/** Returns read-only `sys/` routes that metrics exporters, consoles and operator scripts call. */
export function readOnlySysRoutes(runtime: StateReader): readonly Route<never>[] {
  return [
    ...counters.map(({ path, name, locate }) =>
      route.harmless({
        operation: 'read',
        path: `internal/counters/${path}`,
        summary: `Count the stored ${path}`,
        isNamespaced: true,
        fields: {},
        handle: async (call) => {
          const { mount, prefix } = locate(getCallScope(call));
          const total = await countKeys(runtime.state(mount), prefix, call.signal);
          return { reply: { data: { counters: { [name]: { total } } } } };
        },
      }),
    ),
    route.reviewed({
      operation: 'write',
      path: 'decode-token',
      summary: 'Decode the root token that generate-root returned',
      fields: {
        encoded_token: textField({ description: 'The encoded token', required: true }),
        otp: textField({ description: 'The one-time password of the attempt', required: true }),
      },
      handle: (_call, fields) => ({
        reply: { data: { token: decodeToken(fields.encoded_token, fields.otp) } },
        isSecret: true,
      }),
    }),
    route.harmless({
      operation: 'read',
      path: 'config/cors',
      summary: 'Report that CORS is off; only OIDC providers allow other origins',
      needsSudo: true,
      fields: {},
      handle: () => ({ reply: { data: { enabled: false } } }),
    }),
  ];
}

async function countKeys(state: ReadableState, prefix: string, signal: AbortSignal): Promise<number> {
  let total = 0;
  let from = prefix;
  while (!signal.aborted) {
    const keys = await state.keys({ prefix, from, limit: keysPerUsageCountBatch });
    const last = keys.at(-1);
    if (last === undefined) return total;
    total += keys.length;
    from = `${last}\0`;
  }
  throw new LockstepError('deadline-exceeded', 'the count did not finish in time');
}

function decodeToken(encoded: string, otp: string): string {
  const bytes = Buffer.from(encoded, 'base64');
  const pad = Buffer.from(otp);
  if (bytes.length === 0) throw fieldError('encoded_token', 'must be base64 and not empty');
  if (bytes.length !== pad.length) throw fieldError('otp', `must be ${bytes.length} characters long, like the token`);
  return Buffer.from(bytes.map((byte, at) => byte ^ pad.readUInt8(at))).toString();
}
