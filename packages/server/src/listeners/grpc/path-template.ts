import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { normalizeRequestPath } from '../../request/routing/normalize-path.ts';

type Fields = { readonly [name: string]: unknown };

/**
 * Builds a request path from a message's fields, prefixed with `parent` if given. Also returns the fields that the path
 * did not use. Validates the path as the HTTP listener does.
 */
export type PathTemplate = (
  fields: Fields,
  parent?: string,
) => { readonly path: string; readonly rest: { [name: string]: unknown } };

interface Placeholder {
  readonly field: string;
  readonly kind: 'one-segment' | 'several' | 'may-be-empty';
  readonly defaultValue: string;
}

/** Compiles a path template. See `RpcRoute` in rpc-table.ts for the syntax and for `reservedSegment`. */
export function compilePathTemplate(template: string, reservedSegment?: string): PathTemplate {
  const parts: (string | Placeholder)[] = template
    .split(/(\{[^}]+\})/)
    .filter((part) => part !== '')
    .map((part) => (part.startsWith('{') ? parsePlaceholder(part.slice(1, -1)) : part));
  return (fields, parent = '') => {
    const rest = { ...fields };
    let path = `${parent}/`;
    for (const part of parts) {
      if (typeof part === 'string') path += part;
      else {
        path = normalizePathFromField(part.field, path + fillPlaceholder(part, fields[part.field]));
        if (reservedSegment !== undefined && path.endsWith(`/${reservedSegment}`))
          throw fieldError(part.field, `must not end with "${reservedSegment}"`);
        delete rest[part.field];
      }
    }
    return { path: normalizeRequestPath(path), rest };
  };
}

/** Normalizes a partly built path. If it is invalid, the error names `field`, whose value was just appended. */
export function normalizePathFromField(field: string, path: string): string {
  try {
    return normalizeRequestPath(path);
  } catch (cause) {
    if (!(cause instanceof LockstepError)) throw cause;
    const message = field === 'path' ? cause.message : `${field} is invalid: ${cause.message}`;
    throw new LockstepError(cause.code, message, { cause, field });
  }
}

function parsePlaceholder(text: string): Placeholder {
  const [field = '', defaultValue] = text.split('=');
  if (defaultValue !== undefined) return { field, kind: 'several', defaultValue };
  if (field.endsWith('*')) return { field: field.slice(0, -1), kind: 'several', defaultValue: '' };
  if (field.endsWith('?')) return { field: field.slice(0, -1), kind: 'may-be-empty', defaultValue: '' };
  return { field, kind: 'one-segment', defaultValue: '' };
}

function fillPlaceholder({ field, kind, defaultValue }: Placeholder, sent: unknown): string {
  const value = typeof sent === 'string' && sent !== '' ? sent : defaultValue;
  if (value.replaceAll('/', '') === '' && kind !== 'may-be-empty') throw fieldError(field, 'is required');
  if (kind === 'one-segment' && value.includes('/')) throw fieldError(field, 'must not contain a slash');
  return value;
}
