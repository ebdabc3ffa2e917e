import { getJsonField } from '../migration/client.ts';

type Fields = { readonly [name: string]: unknown };
export type Send = (method: string, path: string, body?: Fields) => Promise<unknown>;

/** A mount as a set of named objects, each of which holds one number. */
export interface ModelMount {
  readonly path: string;
  readonly type: string;
  readonly write: (send: Send, name: string, value: number) => Promise<unknown>;
  readonly remove: (send: Send, name: string) => Promise<unknown>;
  readonly getReadPath: (name: string) => string;
  /** Extracts the number from a response's `data`. */
  readonly getValue: (data: unknown) => unknown;
}

function defineMount(path: string, type: string, folder: string, field: string): ModelMount {
  const more = type === 'userpass' ? { password: 'correct-horse' } : {};
  const getReadPath = (name: string): string => `${path}/${folder}${name}`;
  return {
    path,
    type,
    getReadPath,
    write: (send, name, value) => send('POST', getReadPath(name), { ...more, [field]: value }),
    remove: (send, name) => send('DELETE', getReadPath(name)),
    getValue: (data) => getJsonField(data, field),
  };
}

export const modelMounts: readonly ModelMount[] = [
  defineMount('plain', 'kv', '', 'n'),
  {
    ...defineMount('versioned', 'kv-v2', 'data/', 'n'),
    write: (send, name, n) => send('POST', `versioned/data/${name}`, { data: { n } }),
    remove: (send, name) => send('DELETE', `versioned/metadata/${name}`),
    getValue: (data) => getJsonField(data, 'data', 'n'),
  },
  {
    ...defineMount('transit', 'transit', 'keys/', 'latest_version'),
    write: async (send, name) => {
      await send('POST', `transit/keys/${name}`, {});
      await send('POST', `transit/keys/${name}/config`, { deletion_allowed: true });
    },
  },
  defineMount('auth/approle', 'approle', 'role/', 'token_ttl'),
  defineMount('auth/userpass', 'userpass', 'users/', 'token_ttl'),
];
