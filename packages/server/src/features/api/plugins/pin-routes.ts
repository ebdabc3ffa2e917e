// A pin selects the version of a secret or auth plugin for new mounts. A reload moves the existing mounts to it.
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import type { SystemFact } from '@lockstep/engine-system/facts.generated';
import { findPinnedVersion, isSamePlugin, readPlugins } from '@lockstep/engine-system/plugin-catalog';
import { canonicalizeVersion } from './plugin-catalog.ts';

const route = createRouteFactory<SystemFact>();
const path = 'plugins/pins/:type/:name';
const fields = {
  type: textField({ description: 'Plugin type', required: true, oneOf: ['auth', 'database', 'secret'] }),
  name: textField({ description: 'Name of the plugin', required: true, max: 128 }),
};

export const pinRoutes: readonly Route<SystemFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'plugins/pins',
    summary: 'List the pinned versions of plugins',
    fields: {},
    handle: (call) => {
      const pins = readPlugins(call.state)
        .filter(({ isPinned }) => isPinned)
        .map(({ registered: { name, engineClass, version } }) => ({ name, type: engineClass, version }));
      return { reply: { data: { pinned_versions: pins } } };
    },
  }),
  route.harmless({
    operation: 'read',
    path,
    summary: "Read a plugin's pinned version",
    fields,
    handle: (call, { type, name }) => {
      const version = findPinnedVersion(call.state, type, name);
      if (version === undefined) throw new LockstepError('not-found', 'no pinned version for this plugin');
      return { reply: { data: { name, type, version } } };
    },
  }),
  route.reviewed({
    operation: 'write',
    path,
    summary: 'Pin the version of a plugin for new mounts, and for the others at their next reload',
    fields: {
      ...fields,
      version: textField({ description: 'A registered version, such as v1.2.3', required: true, max: 64 }),
    },
    handle: pinVersion,
  }),
  route.reviewed({
    operation: 'delete',
    path,
    summary: "Remove a plugin's pin; its mounts keep their version",
    fields,
    handle: (_call, { type, name }) => ({
      facts: [{ type: 'pluginPinned', name, engineClass: type, version: '' }],
      reply: {},
    }),
  }),
];

function pinVersion(
  call: Call,
  { type, name, version }: { readonly [field in 'type' | 'name' | 'version']: string },
): Decision<SystemFact> {
  if (type === 'database')
    throw fieldError('type', 'must be auth or secret; set plugin_version in each database connection');
  const pin = { name, engineClass: type, version: canonicalizeVersion(version) };
  if (version === '' || !readPlugins(call.state).some(({ registered }) => isSamePlugin(registered, pin)))
    throw fieldError('version', `must be a registered version of the ${type} plugin "${name}"`);
  return { facts: [{ type: 'pluginPinned', ...pin }], reply: {} };
}
