import type { FieldChange } from '@lockstep/contract/secret-consumers';
import type { ServiceDefinition } from '@lockstep/reports/service-reports';
import type { TemplateFormat } from './delivery/file-spec.ts';
import { listTemplateFields } from './delivery/template-fields.ts';
import { toVariableName } from './delivery/variables.ts';
import type { ParsedService } from './parse-definition.ts';
import type { ServiceEnvironment } from './environment.ts';
import { createReservedFieldFinder } from './reserved-fields.ts';

/** What a service requires of one secret, besides the variables in `require`. */
export interface FieldRequirement {
  /** As it is written, such as `secret/shop/orders`. */
  readonly path: string;
  /** The fields that `#FIELD`, a file's `field` or a template needs. */
  readonly fields: readonly string[];
  /** The prefixes with which the whole secret becomes variables. `env_from` has the empty one. */
  readonly prefixes: readonly string[];
  /** True if the secret is delivered whole, and the definition has no `require`. */
  readonly requiresAll: boolean;
}

/** Returns one requirement for each path that a service reads. */
export function listFieldRequirements({
  definition,
  variables,
  files,
  sources,
}: ParsedService): readonly FieldRequirement[] {
  const named = sources.filter(({ source }) => source.kind === 'secret').map(({ path, field }) => ({ path, field }));
  const addTemplate = (format: TemplateFormat, paths: readonly string[]): void => {
    for (const [index, fields] of listTemplateFields(format).entries())
      for (const field of fields) if (paths[index]) named.push({ path: paths[index], field });
  };
  const mapped = variables.filter((one) => one.kind === 'secret');
  const whole = new Set(mapped.map(({ path }) => path));
  for (const one of variables) if (one.kind === 'template') addTemplate(one.format, one.paths);
  for (const file of files) {
    const paths = file.sources.map((one) => (one.kind === 'secret' ? one.path : ''));
    if (file.format.kind === 'template') addTemplate(file.format, paths);
    else if (file.format.kind !== 'field') for (const path of paths) whole.add(path);
  }
  return [...Map.groupBy(named, ({ path }) => path)].map(([path, entries]) => ({
    path,
    fields: [...new Set(entries.flatMap(({ field }) => field ?? []))].sort(),
    prefixes: mapped.flatMap((one) => (one.path === path ? [one.name ?? ''] : [])).sort(),
    requiresAll: whole.has(path) && definition.require === undefined,
  }));
}

/** Returns one requirement for each KV secret that a service uses. An entry of `allow` requires no field. */
export function listKvRequirements(
  service: ParsedService,
  { findMount }: Pick<ServiceEnvironment, 'findMount'>,
): readonly FieldRequirement[] {
  const delivered = listFieldRequirements(service).filter(({ path }) => findMount(path)?.type.startsWith('kv-'));
  const allowed = Object.keys(service.definition.allow ?? {}).flatMap((path) => {
    const mount = findMount(path);
    return mount?.type === 'kv-v2' && path.startsWith(`${mount.path}data/`)
      ? path.replace(`${mount.path}data/`, mount.path)
      : [];
  });
  const others = allowed.filter((path) => !delivered.some((one) => one.path === path));
  return [...delivered, ...others.map((path) => ({ path, fields: [], prefixes: [], requiresAll: false }))];
}

/**
 * Returns a function that lists the removed fields which a service requires.
 * It indexes the change once, for all services.
 */
export function createLostFieldFinder({
  removed,
  remaining,
  mistaken = new Set(),
  stored,
}: FieldChange): (
  requirement: FieldRequirement,
  definition: Pick<ServiceDefinition, 'env' | 'files' | 'require'>,
) => readonly string[] {
  const indexLostVariables = (prefix: '_' | undefined): ReadonlyMap<string, string> => {
    const lost = new Map([...removed].map((field) => [toVariableName(field, prefix), field]));
    for (const field of remaining) lost.delete(toVariableName(field, prefix));
    return lost;
  };
  const plain = indexLostVariables(undefined);
  const prefixed = indexLostVariables('_');
  const all = [...removed.difference(mistaken)];
  const findReserved = createReservedFieldFinder(stored);
  return (requirement, definition) => {
    const { fields, prefixes, requiresAll } = requirement;
    const { env = {}, require = [] } = definition;
    if (requiresAll && all.length > 0) {
      // The service cannot start with a reserved field, so it does not require one.
      const reserved = new Set(findReserved(requirement, definition).map(({ field }) => field));
      const lost = all.filter((field) => !reserved.has(field));
      if (lost.length > 0) return lost;
    }
    const variables = require.filter(
      (name) => !Object.hasOwn(env, name) || (typeof env[name] === 'string' && !env[name].includes('#')),
    );
    const supplying = prefixes.flatMap((prefix) => {
      if (prefix === '') return variables.flatMap((name) => plain.get(name) ?? []);
      const start = toVariableName('', prefix);
      return variables
        .filter((name) => name.startsWith(start))
        .flatMap((name) => prefixed.get(name.slice(start.length - 1)) ?? []);
    });
    return [...new Set([...fields.filter((field) => removed.has(field)), ...supplying])];
  };
}
