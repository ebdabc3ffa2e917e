import { parseDuration } from './base/duration.ts';
import { fieldError } from './errors.ts';
import { parseIdentityTemplate, type TemplateIdentity } from './identity-template.ts';
import type { Json } from './base/json.ts';

/**
 * Returns the JSON value of a placeholder in a token's claims template, such as `identity.entity.groups.names` or
 * `time.now`. As in Vault, a missing value becomes an empty string, list or object.
 *
 * @throws {LockstepError} `invalid-input`, naming the field `template`, if the placeholder is unknown.
 */
export function resolveClaimPlaceholder(
  name: string,
  { identity, nowMs }: { readonly identity: TemplateIdentity; readonly nowMs: number },
): Json {
  const [, sign, duration = ''] = /^time\.now(?:\.(plus|minus)\.(.+))?$/.exec(name) ?? [undefined, 'none'];
  if (sign !== 'none') {
    const shift = sign === undefined ? 0 : parseDuration('template', duration);
    return Math.floor(nowMs / 1000) + (sign === 'minus' ? -shift : shift);
  }
  if (name === 'identity.entity.groups.ids') return identity.groups.map(({ id }) => id);
  if (name === 'identity.entity.groups.names') return identity.groups.map((group) => group.name);
  if (name === 'identity.entity.metadata') return Object.fromEntries(identity.entity?.metadata ?? []);
  const [, accessor, kind] = /^identity\.entity\.aliases\.([^.]+)\.(metadata|custom_metadata)$/.exec(name) ?? [];
  if (kind !== undefined) {
    const alias = identity.entity?.aliases.find(({ mountAccessor }) => mountAccessor === accessor);
    return Object.fromEntries((kind === 'metadata' ? alias?.metadata : alias?.customMetadata) ?? []);
  }
  const refuse = (rule: string): never => {
    throw fieldError('template', rule);
  };
  const [lookup] = (parseIdentityTemplate(`{{${name}}}`, refuse) ?? []).filter((part) => typeof part === 'function');
  return lookup?.(identity) ?? '';
}
