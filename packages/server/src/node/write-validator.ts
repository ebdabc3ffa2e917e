import { randomBytes } from 'node:crypto';
import { identity } from '@lockstep/auth/identity/engine';
import { totpMethodFields } from '@lockstep/auth/identity/mfa/method-routes';
import { tokenRoleFields } from '@lockstep/auth/token/roles';
import type { Engine, Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type Fields, isObject, parseFields } from '@lockstep/contract/fields';
import { RouteTable } from '@lockstep/contract/route-table';
import { tryEngine } from '@lockstep/contract/try-engine';
import { createSystemEngine } from '@lockstep/engine-system/engine';
import { policyEngine } from '@lockstep/policy/engine';
import { findEngine, registeredEngines } from '../apply/mount-engines.ts';
import { webhookFields } from '../features/api/events/webhooks/write-webhook.ts';
import { createConfigRoutes, createRegionRoutes } from '../features/api/external-keys/config-routes.ts';
import { createKeyRoutes } from '../features/api/external-keys/key-routes.ts';

type Data = { readonly [name: string]: unknown };
type WriteRoute = Pick<Route<unknown>, 'operation' | 'path' | 'fields'>;

export interface WriteProblem {
  readonly field?: string | undefined;
  readonly message: string;
}

const systemEngine = createSystemEngine(registeredEngines);

/** The routes of built-in mounts. Those whose engines need a running node are represented by their fields. */
const builtInRoutes: { readonly [mount: string]: readonly WriteRoute[] } = {
  'sys/': [
    ...systemEngine.routes,
    ...policyEngine.routes,
    { operation: 'write', path: 'events/webhooks/:name', fields: webhookFields },
    ...[createConfigRoutes, createRegionRoutes, createKeyRoutes].flatMap((create) => create(async () => [])),
  ],
  'identity/': [
    ...identity.routes,
    { operation: 'write', path: 'mfa/method/totp/:method_name', fields: totpMethodFields },
  ],
  'auth/token/': [{ operation: 'write', path: 'roles/:role_name', fields: tokenRoleFields }],
};

/**
 * Validates the writes to one namespace without a node. It remembers the mounts that they enable. It runs only the
 * handlers of mounts and policies, because others may connect to an external system.
 */
export class WriteValidator {
  readonly #mounts = new Map<string, Engine>();
  readonly #system = tryEngine(systemEngine, { random: randomBytes });
  readonly #policies = tryEngine(policyEngine, { random: randomBytes });

  /**
   * @param opaque - Fields whose values are unknown or secret. Only their names are checked.
   * @returns The problems, or undefined if the route's fields are unknown, for example because its mount is.
   */
  async validate(path: string, data: Data, opaque: ReadonlySet<string>): Promise<readonly WriteProblem[] | undefined> {
    const [mount, engine] = this.findMount(path) ?? [];
    const prefix = mount ?? Object.keys(builtInRoutes).find((name) => path.startsWith(name));
    if (prefix === undefined) return undefined;
    const table = new RouteTable<WriteRoute>(engine?.routes ?? builtInRoutes[prefix] ?? []);
    const lookup = table.find('write', path.slice(prefix.length));
    if (lookup.kind !== 'found')
      return engine && [{ message: `the ${engine.kind} engine at ${prefix} has no such path` }];
    const { route, parameters } = lookup.match;
    // A transit key's settings are written to its `config` path, and a mount's may be given next to its `config` field.
    const settings = table.routes.find((other) => other.path === `${route.path}/config`)?.fields;
    const fields = { ...settings, ...route.fields['config']?.memberFields, ...route.fields };
    const problems = listFieldProblems(fields, { ...data, ...parameters }, opaque);
    this.#addMount(path, data);
    if (problems.length > 0 || opaque.size > 0) return problems;
    return await this.#runHandler(path, data);
  }

  /** Returns the path, with a trailing slash, and the engine of the enabled mount that serves a path. */
  findMount(path: string): readonly [string, Engine] | undefined {
    return [...this.#mounts].find(([mount]) => path.startsWith(mount));
  }

  #addMount(path: string, { type, options }: Data): void {
    const [, table, name] = /^sys\/(mounts|auth)\/(.+)/.exec(path) ?? [];
    if (name === undefined || typeof type !== 'string') return;
    const isVersioned =
      type === 'kv-v2' || (isObject(options) && [2, '2'].some((version) => version === options['version']));
    const kind = /^(kv(-v[12])?|generic)$/.test(type) ? (isVersioned ? 'kv' : 'kv-v1') : type;
    const engine = findEngine({ class: table === 'auth' ? 'auth' : 'secret', kind });
    if (engine !== undefined) this.#mounts.set(table === 'auth' ? `auth/${name}/` : `${name}/`, engine);
  }

  async #runHandler(path: string, data: Data): Promise<readonly WriteProblem[]> {
    const isMount = /^sys\/(mounts|auth)\//.test(path) && !/^sys\/auth\/token$|\/tune$/.test(path);
    if (!isMount && !/^sys\/polic(y|ies)\//.test(path)) return [];
    try {
      await (isMount ? this.#system : this.#policies).request('write', path.slice('sys/'.length), data);
      return [];
    } catch (error) {
      return [toProblem(error)];
    }
  }
}

function listFieldProblems(fields: Fields, data: Data, opaque: ReadonlySet<string>): readonly WriteProblem[] {
  const takesAnyField = Object.values(fields).some(({ type }) => type === 'body');
  const unknown = takesAnyField ? [] : Object.keys(data).filter((name) => !Object.hasOwn(fields, name));
  const invalid = Object.entries(fields).flatMap(([name, spec]) => {
    try {
      if (!opaque.has(name)) parseFields({ [name]: spec }, data);
      return [];
    } catch (error) {
      return [{ ...toProblem(error), field: name }];
    }
  });
  return [...unknown.map((field) => ({ field, message: `there is no field ${field}` })), ...invalid];
}

function toProblem(error: unknown): WriteProblem {
  if (!(error instanceof LockstepError)) throw error;
  return { field: error.field, message: error.message };
}
