import { type Route, routesOf, unchanged } from '@lockstep/contract/engine';
import { booleanField, integerField } from '@lockstep/contract/fields';
import { LockstepError } from '@lockstep/contract/errors';
import type { TransitFact } from './facts.generated.ts';
import { mountSettingsKey } from './keys.ts';
import { readMountSettings } from './records.ts';

const route = routesOf<TransitFact>();

export const settingsRoutes: readonly Route<TransitFact>[] = [
  route({
    operation: 'read',
    path: 'config/keys',
    summary: "Read the mount's settings",
    fields: {},
    handle: (call) => ({ reply: { data: { disable_upsert: readMountSettings(call.state).disableUpsert } } }),
  }),
  route({
    operation: 'write',
    path: 'config/keys',
    summary: "Change the mount's settings",
    fields: { disable_upsert: booleanField({ description: 'Encrypting makes no keys' }) },
    handle: (call, asked) => {
      const refusesUpsert = asked.disable_upsert ?? readMountSettings(call.state).disableUpsert;
      return {
        facts: [{ type: 'mountConfigured', disableUpsert: refusesUpsert }],
        expects: [unchanged(call.state, mountSettingsKey)],
        reply: { data: { disable_upsert: refusesUpsert } },
      };
    },
  }),
];

/** Vault bounds its cache of keys here. This store has one cache for everything, with a bound of its own. */
export const cacheRoutes: readonly Route<TransitFact>[] = [
  route({
    operation: 'read',
    path: 'cache-config',
    summary: 'Keys are cached with everything else: always 0, which is no bound of their own',
    fields: {},
    handle: () => ({ reply: { data: { size: 0 } } }),
  }),
  route({
    operation: 'write',
    path: 'cache-config',
    summary: 'Takes 0 only',
    fields: { size: integerField({ description: '0: keys have no cache of their own', default: 0 }) },
    handle: (_call, { size }) => {
      if (size !== 0)
        throw new LockstepError(
          'invalid-input',
          'size must be 0: keys are cached with everything else, without a bound of their own',
        );
      return { reply: { data: { size: 0 } } };
    },
  }),
];
