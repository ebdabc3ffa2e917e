import type { JsonObject } from '@lockstep/client/client';
import { temporaryAccessOption } from '@lockstep/contract/access-requests';
import { diffFields, type FieldDifference } from '@lockstep/contract/diff-fields';
import type { ApiClient } from '../api.ts';
import { isPluginMount } from './kinds/plugins.ts';
import type { DeclaredResource } from './declared-resource.ts';
import { getNestedObject, readRouteSchema } from './writable-paths.ts';

/** Describes each difference that the cluster cannot apply to an existing resource. The texts contain no values. */
export async function listImpossibleChanges(
  api: ApiClient,
  { kind, path, data }: DeclaredResource,
  differences: readonly FieldDifference[],
  current: JsonObject,
): Promise<readonly string[]> {
  const names = differences.map(({ field }) => field);
  if (kind === 'audit') return [`${names.join(', ')} cannot be changed: disable the device first`];
  if (kind === 'mount') {
    if (names.includes('type')) return ['type cannot be changed: unmount it first, which deletes its data'];
    if (!names.includes('options') || isPluginMount(current)) return [];
    if (current['type'] !== 'aws')
      return ['options cannot be changed: to upgrade to version 2, run lockstep kv enable-versioning'];
    const changed = diffFields(getNestedObject(current, 'options'), getNestedObject(data, 'options'));
    return changed.some(({ field }) => field !== temporaryAccessOption)
      ? [`options cannot be changed, except ${temporaryAccessOption}`]
      : [];
  }
  const schema = kind === 'object' || kind === 'identity' ? await readRouteSchema(api, path) : undefined;
  if (schema === undefined) return [];
  if (!schema.isEditable) return [`${names.join(', ')} cannot be changed, because a write would replace the resource`];
  return differences.flatMap(({ field, now }) => {
    const rule = getNestedObject(schema.fields, field)['x-lockstep-immutable'];
    if (rule === 'always') return [`${field} cannot be changed after creation`];
    return rule === 'once-true' && now === true ? [`${field} cannot be turned off`] : [];
  });
}
