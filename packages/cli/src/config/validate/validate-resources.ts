import * as deviceTypes from '@lockstep/audit/device-types';
import { type WriteProblem, WriteValidator } from '@lockstep/server/node/write-validator';
import { isJsonObject } from '@lockstep/contract/json';
import { getRoutePath } from '../cluster-file/identity-names.ts';
import { getKeySource } from '../cluster-file/kinds/certificate-authorities.ts';
import { declaresPluginMount } from '../cluster-file/kinds/plugins.ts';
import { getFullPath } from '../cluster-file/plan.ts';
import type { DeclaredResource } from '../cluster-file/declared-resource.ts';
import { defaultQuotasPath } from '../../api/namespace/namespaces.ts';

/** Messages that start with a file and line. */
export interface Findings {
  readonly problems: readonly string[];
  /** What could not be checked on this machine, or without a cluster. */
  readonly unchecked: readonly string[];
  /** Replaces the statement that the files are valid, if only some kinds of checks ran. */
  readonly summary?: string;
}

/** Checks declared resources against the engines of this build, without a cluster. */
export async function validateResources(declared: readonly DeclaredResource[]): Promise<Findings> {
  const problems: string[] = [];
  const unchecked: string[] = [];
  const plugins = declared.filter(({ kind }) => kind === 'plugin').map(({ path }) => path);
  for (const resources of Map.groupBy(declared, ({ namespace = '' }) => namespace).values()) {
    const validator = new WriteValidator();
    for (const resource of resources) {
      const { place, fieldPlaces, unresolved, team } = resource;
      const path = getFullPath(resource);
      const found = declaresPluginMount(resource, plugins) ? undefined : await validateResource(validator, resource);
      if (found === undefined)
        unchecked.push(`${place}: ${path}: the files do not declare its mount, or it needs a node`);
      if (team?.isTemplate === false)
        unchecked.push(
          `${place}: ${path}: without ${team.defaulted.join(' and ')}, it needs the team "${team.name}" with the environment "${team.environment}"`,
        );
      for (const { field = '', message } of found ?? [])
        problems.push(`${fieldPlaces?.get(field) ?? place}: ${path}: ${message}`);
      for (const { message } of unresolved?.values() ?? []) unchecked.push(message);
    }
  }
  return { problems, unchecked };
}

async function validateResource(
  validator: WriteValidator,
  { kind, path, data, hidden }: DeclaredResource,
): Promise<readonly WriteProblem[] | undefined> {
  if (kind === 'quotas' || path === defaultQuotasPath)
    return Object.keys(data)
      .filter((field) => !hidden.has(field) && !/^("?)\d+\1$/.test(JSON.stringify(data[field])))
      .map((field) => ({ field, message: `${field} must be a whole number` }));
  switch (kind) {
    case 'mount':
    case 'policy':
    case 'object':
    case 'external-key':
    case 'mfa-method':
      return await validator.validate(path, data, hidden);
    case 'authority': {
      const { issuer: _, certificate, ...fields } = data;
      const route = certificate === undefined ? `root/generate/${getKeySource(fields)}` : 'keys/generate/kms';
      return await validator.validate(`${path}/${route}`, fields, hidden);
    }
    case 'identity': {
      const { aliases = {}, ...fields } = data;
      if (!isJsonObject(aliases)) return [{ field: 'aliases', message: 'aliases must map auth methods to names' }];
      const { members: _, member_groups: __, ...groupFields } = fields;
      const given = path.startsWith('identity/group/') ? groupFields : fields;
      return await validator.validate(getRoutePath(path), given, hidden);
    }
    case 'secret': {
      const [mount, engine] = validator.findMount(path) ?? [];
      return engine && (engine.kind.startsWith('kv') ? [] : [{ message: `${mount} is not a KV mount` }]);
    }
    case 'audit': {
      const types = Object.values(deviceTypes).map((type) => type.kind);
      const isKnown = types.some((type) => type === data['type']);
      return isKnown ? [] : [{ field: 'type', message: `type must be one of ${types.join(', ')}` }];
    }
    // The parser has checked the names of their fields.
    case 'plugin':
    case 'key-grants':
    case 'service':
    case 'mfa-enforcement':
    case 'namespace':
    case 'access':
      return [];
    default:
      return kind satisfies never;
  }
}
