import { LockstepError } from '@lockstep/contract/errors';
import { checkedPath } from '../request-path.ts';

type Fields = { readonly [name: string]: unknown };

/**
 * Builds a path from a message's fields and returns it with the unused fields. Validates the path as the HTTP listener
 * does.
 */
export type PathTemplate = (fields: Fields) => { readonly path: string; readonly rest: { [name: string]: unknown } };

interface Hole {
  readonly field: string;
  readonly kind: 'one-segment' | 'several' | 'may-be-empty';
  readonly initial: string;
}

/** Compiles a path template. See `RpcRoute` in rpc-table.ts for the syntax. */
export function pathTemplate(template: string): PathTemplate {
  const parts: (string | Hole)[] = template
    .split(/(\{[^}]+\})/)
    .filter((part) => part !== '')
    .map((part) => (part.startsWith('{') ? holeOf(part.slice(1, -1)) : part));
  return (fields) => {
    const rest = { ...fields };
    let path = '';
    for (const part of parts) {
      if (typeof part === 'string') path += part;
      else {
        path += filled(part, fields[part.field]);
        delete rest[part.field];
      }
    }
    return { path: checkedPath(path), rest };
  };
}

function holeOf(spelled: string): Hole {
  const [field = '', initial] = spelled.split('=');
  if (initial !== undefined) return { field, kind: 'several', initial };
  if (field.endsWith('*')) return { field: field.slice(0, -1), kind: 'several', initial: '' };
  if (field.endsWith('?')) return { field: field.slice(0, -1), kind: 'may-be-empty', initial: '' };
  return { field, kind: 'one-segment', initial: '' };
}

function filled({ field, kind, initial }: Hole, sent: unknown): string {
  const value = typeof sent === 'string' && sent !== '' ? sent : initial;
  if (value.replaceAll('/', '') === '' && kind !== 'may-be-empty')
    throw new LockstepError('invalid-input', `${field} is required`);
  if (kind === 'one-segment' && value.includes('/'))
    throw new LockstepError('invalid-input', `${field} must not contain a slash`);
  return value;
}
