import { type Route, createRouteFactory } from '@lockstep/contract/engine';
import { booleanField, integerField } from '@lockstep/contract/fields';
import { LockstepError } from '@lockstep/contract/errors';
import type { TransitFact } from './facts.generated.ts';
import { readMountSettings } from './records.ts';

const route = createRouteFactory<TransitFact>();

export const settingsRoutes: readonly Route<TransitFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'config/keys',
    summary: "Read the mount's settings",
    fields: {},
    handle: (call) => ({ reply: { data: { disable_upsert: readMountSettings(call.state).disableUpsert } } }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/keys',
    summary: "Change the mount's settings",
    fields: { disable_upsert: booleanField({ description: 'Prevent the encrypt endpoint from creating keys' }) },
    handle: (call, request) => {
      const refusesUpsert = request.disable_upsert ?? readMountSettings(call.state).disableUpsert;
      return {
        facts: [{ type: 'mountConfigured', disableUpsert: refusesUpsert }],
        reply: { data: { disable_upsert: refusesUpsert } },
      };
    },
  }),
];

/** Compatibility routes for Vault's key cache size. Lockstep uses one shared, bounded state cache instead. */
export const cacheConfigRoutes: readonly Route<TransitFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'cache-config',
    summary: 'Read the key cache size (always 0)',
    fields: {},
    handle: () => ({ reply: { data: { size: 0 } } }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'cache-config',
    summary: 'Set the key cache size (only 0 is accepted)',
    fields: { size: integerField({ description: 'Must be 0; there is no separate key cache', default: 0 }) },
    handle: (_call, { size }) => {
      if (size !== 0) throw new LockstepError('invalid-input', 'size must be 0: there is no separate key cache');
      return { reply: { data: { size: 0 } } };
    },
  }),
];
