// The engines of plugin mounts. They apply facts and describe routes. `features/api/plugins` runs the plugins.
import { failedLoginsPrefix } from '@lockstep/auth/lockout/failures';
import { createRouteFactory, defineEngine, type Engine, type EngineClass } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { bodyField, textField, withExactNumbers } from '@lockstep/contract/fields';
import { pluginMountKind } from '@lockstep/engine-system/mount-plugin';
import { matchesSpecialPath } from '@lockstep/plugin-host/special-paths';
import { applyPluginFact } from './apply.ts';
import { type PluginFact, pluginFacts, type RunningPlugin } from './facts.generated.ts';

/** What a path of a plugin requires: nothing, a token, or also the `sudo` capability. */
export type PathAccess = 'public' | 'token' | 'sudo';

const route = createRouteFactory<PluginFact>();

const fields = {
  plugin_path: textField({ description: 'A path of the plugin', default: '' }),
  data: withExactNumbers(bodyField({ description: 'The fields that the plugin defines' })),
};

/** The engine for each class of mount and kind of path. They differ only in the flags of their routes. */
export const pluginEngines: { readonly [C in EngineClass]: { readonly [A in PathAccess]: Engine } } = {
  secret: definePluginEngines('secret'),
  auth: definePluginEngines('auth'),
};

/**
 * Classifies a request by the plugin's special paths. Until the plugin has declared them, every path requires a token.
 *
 * @param path - Relative to the mount. The path of a list ends with a slash.
 */
export function getPathAccess(
  declared: Pick<RunningPlugin, 'publicPaths' | 'sudoPaths'> | undefined,
  path: string,
): PathAccess {
  if (matchesSpecialPath(declared?.sudoPaths ?? [], path)) return 'sudo';
  return matchesSpecialPath(declared?.publicPaths ?? [], path) ? 'public' : 'token';
}

function definePluginEngines(engineClass: EngineClass): { readonly [A in PathAccess]: Engine } {
  return {
    public: definePluginEngine(engineClass, 'public'),
    token: definePluginEngine(engineClass, 'token'),
    sudo: definePluginEngine(engineClass, 'sudo'),
  };
}

function definePluginEngine(engineClass: EngineClass, access: PathAccess): Engine {
  return defineEngine<PluginFact>({
    class: engineClass,
    kind: pluginMountKind,
    description: 'An external plugin',
    facts: pluginFacts,
    // A plugin marks no field as secret.
    hasSecretBodies: true,
    routes: (['read', 'list', 'write', 'patch', 'delete'] as const).map((operation) =>
      route({
        operation,
        path: ':plugin_path*',
        summary: 'Send a request to the plugin',
        fields,
        isPublic: access === 'public',
        needsSudo: access === 'sudo',
        isPathHint: true,
        // Only the plugin knows the role, so a login counts toward the role's quota once it is verified.
        ...(engineClass === 'auth' && operation === 'write' ? { findLoginRole: () => '' } : {}),
        handle: refuseWithoutInstance,
      }),
    ),
    apply: applyPluginFact,
    ...(engineClass === 'secret'
      ? { revoke: refuseWithoutInstance }
      : {
          buildUnlockFact: (name) => ({ type: 'failuresReset', name }),
          due: (call, key) => {
            // Keep the count if another login fails meanwhile.
            call.state.version(key);
            const name = key.slice(failedLoginsPrefix.length);
            return Promise.resolve({ facts: [{ type: 'failuresReset', name }], reply: {} });
          },
        }),
  });
}

/** Reports and simulations run handlers to learn what they would do. A plugin would really do it. */
function refuseWithoutInstance(): never {
  throw new LockstepError('failed-precondition', 'a plugin serves this path, so the request cannot be simulated');
}
