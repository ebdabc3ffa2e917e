import type { JsonObject } from '@lockstep/client/client';

/** Settings and roles of one kind of mount that are read at the path that they are written to. */
export interface ObjectKind {
  /** Below the mount: the list itself for `many`, the object for `one`. */
  readonly path: string;
  readonly is: 'one' | 'many';
  /** As it is written, where that differs from how it is read. */
  readonly written?: (read: JsonObject) => JsonObject;
  /** A field that no Vault tells, where this object has one. */
  readonly hidden?: (read: JsonObject) => string | undefined;
  /** Not written as long as the hidden field isn't given. */
  readonly needsHidden?: boolean;
  /** Why it stays where it is. */
  readonly stays?: string;
  /** Read and written below the object itself (`role-id`). */
  readonly below?: string;
  /** A list below the object of what only the old Vault can check. */
  readonly kept?: { readonly path: string; readonly why: string };
}

const has = (field: string, hidden: string) => (read: JsonObject) => ((read[field] ?? '') === '' ? undefined : hidden);

/** By the types of `sys/auth`. */
export const loginKinds: { readonly [type: string]: readonly ObjectKind[] } = {
  approle: [
    {
      path: 'role',
      is: 'many',
      below: 'role-id',
      kept: {
        path: 'secret-id',
        why: 'secret ids that were given out are known there alone: leave the mount forwarded until there are new ones',
      },
    },
  ],
  userpass: [{ path: 'users', is: 'many', hidden: () => 'password', needsHidden: true }],
  kubernetes: [
    { path: 'config', is: 'one', hidden: has('token_reviewer_jwt_set', 'token_reviewer_jwt') },
    { path: 'role', is: 'many' },
  ],
  jwt: [
    { path: 'config', is: 'one', hidden: has('oidc_client_id', 'oidc_client_secret') },
    { path: 'role', is: 'many' },
  ],
  cert: [
    { path: 'certs', is: 'many' },
    { path: 'crls', is: 'many', stays: 'Vault does not return a CRL, and the certificates on it could log in here' },
  ],
  ldap: [
    { path: 'config', is: 'one', hidden: has('binddn', 'bindpass') },
    { path: 'groups', is: 'many' },
    { path: 'users', is: 'many' },
  ],
};

/** By the types of `sys/mounts`, beside what has a way of its own: kv, transit, and issuers of pki. */
export const secretKinds: { readonly [type: string]: readonly ObjectKind[] } = {
  pki: [
    { path: 'config/urls', is: 'one' },
    { path: 'config/cluster', is: 'one' },
    { path: 'roles', is: 'many' },
  ],
  database: [
    { path: 'config', is: 'many', written: connection, hidden: has('username', 'password'), needsHidden: true },
    { path: 'roles', is: 'many' },
    {
      path: 'static-roles',
      is: 'many',
      stays: 'its password changes as soon as it is made here: make it when the mount moves',
    },
  ],
  ssh: [{ path: 'roles', is: 'many' }],
};

/** What is asked of a database, beside what is known of it. */
function connection({ connection_details, root_credentials_rotate_statements, ...read }: JsonObject): JsonObject {
  return {
    ...read,
    ...(connection_details as JsonObject | undefined),
    root_rotation_statements: root_credentials_rotate_statements ?? [],
    verify_connection: false,
  };
}
