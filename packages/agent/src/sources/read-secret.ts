import type { AppliedOutcome, Client, JsonObject, RefusedOutcome } from '@lockstep/client/client';
import { RequestError } from '@lockstep/client/request-error';
import { isTransientFailure } from '@lockstep/client/rotation/responses';
import { fetchResponse } from '../workload/send-request.ts';

type Requester = Pick<Client, 'request'>;

/** The API path of a secret, and the kind of engine that serves it. */
export interface SecretLocation {
  /** The path as the user wrote it. */
  readonly path: string;
  /** The path that policies and events name, such as `secret/data/app` for `secret/app`. */
  readonly apiPath: string;
  /** The path that lists a KV folder, such as `secret/metadata/apps/` for `secret/apps/`. */
  readonly listPath?: string;
  /** `assumed-kv-v2` means that the token cannot see the mount, or that there is none. */
  readonly engine: 'kv-v1' | 'kv-v2' | 'assumed-kv-v2' | 'other';
  /** The type of the mount, if the lookup has found one other than KV. */
  readonly mountType?: string;
  /** Set if the lookup has found a KV mount. */
  readonly kvMount?: KvMount;
}

interface KvMount {
  /** It ends with a slash. */
  readonly path: string;
  readonly engine: 'kv-v1' | 'kv-v2';
}

export interface SecretResponse {
  readonly fields: JsonObject;
  readonly lease: AppliedOutcome['lease'];
  /** The version of a secret in KV version 2. */
  readonly version?: string | undefined;
  /** The creation time of that version, in milliseconds since the Unix epoch. */
  readonly writtenMs?: number;
  /** Set if the cluster can revalidate the read. */
  readonly etag?: string | undefined;
  /** Time until a static credential is rotated. */
  readonly rotationDelayMs: number | undefined;
}

/** Fields of a static credential that describe its rotation. `ttl` differs in every response. */
const rotationField = /^(ttl|last_vault_rotation|rotation_(period|schedule|window))$/;

/**
 * Looks up the mount of a secret. The lookup needs no capability other than one on a path in that mount.
 *
 * @throws {RequestError} If the cluster is unavailable.
 */
export async function locateSecret(client: Requester, path: string, signal?: AbortSignal): Promise<SecretLocation> {
  const outcome = await client.request('read', `sys/internal/ui/mounts/${path}`, {}, { signal });
  if (outcome.kind !== 'applied') {
    if (isTransientFailure(outcome) || outcome.kind === 'unknown' || outcome.code !== 'denied')
      throw new RequestError(outcome);
    // Read the secret anyway, because only that denial has an ID.
    if (/\/(static-)?creds\/|^[^/]*$/.test(path)) return { path, apiPath: path, engine: 'other' };
    return {
      path,
      apiPath: path.replace('/', '/data/'),
      listPath: path.replace('/', '/metadata/'),
      engine: 'assumed-kv-v2',
    };
  }
  const { path: mount, type, options } = outcome.data;
  // `auth/token/lookup-self` would hand the caller's token to whoever wrote the path.
  if (typeof mount === 'string' && /(^|\/)auth\/token\/$/.test(mount) && type !== 'kv')
    throw new RequestError({
      kind: 'refused',
      code: 'invalid-input',
      message: 'a token is not a secret that can be delivered',
    });
  if (typeof type === 'string' && type !== 'kv') return { path, apiPath: path, engine: 'other', mountType: type };
  if (typeof mount !== 'string' || type !== 'kv') return { path, apiPath: path, engine: 'other' };
  return locateInKvMount(
    { path: mount, engine: isObject(options) && options['version'] === '2' ? 'kv-v2' : 'kv-v1' },
    path,
  );
}

export function locateInKvMount(kvMount: KvMount, path: string): SecretLocation {
  const { path: mount, engine } = kvMount;
  if (engine === 'kv-v1') return { path, apiPath: path, listPath: path, engine, kvMount };
  const name = path.slice(mount.length);
  return { path, apiPath: `${mount}data/${name}`, listPath: `${mount}metadata/${name}`, engine, kvMount };
}

/** Separates the parameters of a read from a path such as `secret/app?version=1`. */
export function splitQuery(text: string): { readonly path: string; readonly query: JsonObject | undefined } {
  const [, path = text, query] = /^([^?]*[^?/])\?(\w+=.*[^/])$/.exec(text) ?? [];
  return { path, query: query === undefined ? undefined : Object.fromEntries(new URLSearchParams(query)) };
}

/** Reports whether a mount may return what a user has stored, so that the names of its fields mean nothing. */
export const isStored = ({ mountType }: SecretLocation): boolean => /^$|generic|cubbyhole/.test(mountType ?? '');

/**
 * Writes to a path that responds with a credential, such as `ssh/sign/host`.
 *
 * @throws {RequestError} Without sending the write, if it could replace a stored secret or change the cluster's
 *   settings.
 */
export async function writeSource(
  client: Requester,
  location: SecretLocation,
  data: JsonObject,
  idempotencyKey: string,
): Promise<SecretResponse> {
  const { path, mountType, kvMount } = location;
  if ((mountType ?? kvMount) === undefined) {
    const message = `the token needs the "update" capability on "${path}", or nothing is mounted there`;
    throw new RequestError({ kind: 'refused', code: 'denied', message });
  }
  if (isStored(location) || /^(ns_)?(system|identity)$/.test(mountType ?? ''))
    throw refuse('this source takes no parameters, because a write would change it');
  // With the key, the server revokes the lease of an earlier attempt.
  // It can refuse a repeated key for a secret without a lease.
  const options = /\/(creds|sts)\/[^/]+$/.test(path) ? { idempotencyKey } : {};
  const response = await fetchResponse(client, { operation: 'write', path, data }, options);
  const fields = mountType === 'aws' ? toAwsFields(response.data) : response.data;
  return { fields, lease: response.lease, rotationDelayMs: undefined };
}

export const refuse = (message: string): RequestError =>
  new RequestError({ kind: 'refused', code: 'invalid-input', message });

function checkRead(location: SecretLocation, query: JsonObject | undefined): void {
  const { path, engine, mountType } = location;
  if (mountType === 'pki' && /\/(issue|sign)\/[^/]+$/.test(path))
    throw refuse(
      'a PKI role cannot be read; to get a certificate, set common_name or alt_names in a file of the agent',
    );
  if (query === undefined || engine === 'other') return;
  if (engine === 'kv-v1') throw refuse('KV version 1 has no versions; remove the query from the path');
  if (Object.keys(query).join() !== 'version') throw refuse('the only parameter of a KV secret is version');
}

/**
 * Reads the fields of a secret.
 *
 * @param options.idempotencyKey - Makes the server revoke the lease of an earlier attempt with the same key.
 * @param options.signal - Cancels only the read of a KV secret. Cancelling another could lose the ID of its lease.
 * @throws {RequestError} With a message that names the API path and, for a denial, the capability and the denial ID.
 */
export async function readSecret(
  client: Requester,
  location: SecretLocation,
  {
    idempotencyKey,
    signal,
    query,
  }: {
    readonly query?: JsonObject | undefined;
    readonly idempotencyKey: string;
    readonly signal: AbortSignal | undefined;
  },
): Promise<SecretResponse> {
  const { apiPath, engine } = location;
  checkRead(location, query);
  const outcome = await client.request(
    'read',
    apiPath,
    query ?? {},
    engine === 'other' ? { idempotencyKey } : { signal },
  );
  if (outcome.kind === 'unknown') throw new RequestError(outcome);
  if (outcome.kind === 'refused') throw new RequestError({ ...outcome, message: explainRefusal(outcome, location) });
  const { data, lease, raw } = outcome;
  // The cluster revalidates only the latest version.
  const etag = query === undefined ? outcome.etag : undefined;
  if (raw !== undefined) {
    const message = 'the response is not JSON; use a path that returns fields, such as pki/cert/ca';
    throw new RequestError({ kind: 'refused', code: 'invalid-input', message });
  }
  if (engine === 'kv-v1') return { fields: data, etag, lease: undefined, rotationDelayMs: undefined };
  if (engine !== 'other') {
    const version = isObject(data['metadata']) ? JSON.stringify(data['metadata']['version']) : undefined;
    const created = isObject(data['metadata']) ? data['metadata']['created_time'] : undefined;
    const writtenMs = typeof created === 'string' ? Date.parse(created) : 0;
    if (isObject(data['data']))
      return { fields: data['data'], version, writtenMs, etag, lease: undefined, rotationDelayMs: undefined };
    const message = `${query === undefined ? 'its latest' : 'that'} version is deleted; restore it with lockstep kv undelete`;
    throw new RequestError({ kind: 'refused', code: 'not-found', message });
  }
  const all = location.mountType === 'aws' ? toAwsFields(data) : data;
  if (!/\/static-creds?\//.test(apiPath)) return { fields: all, lease, rotationDelayMs: undefined };
  return {
    fields: Object.fromEntries(Object.entries(all).filter(([name]) => !rotationField.test(name))),
    lease,
    rotationDelayMs: typeof data['ttl'] === 'number' ? Math.max(0, data['ttl']) * 1_000 : undefined,
  };
}

export function explainRefusal(
  { code, subcode, message }: Pick<RefusedOutcome, 'code' | 'message'> & { readonly subcode?: string | undefined },
  { path, apiPath, engine }: SecretLocation,
): string {
  if (code === 'not-found' && engine === 'assumed-kv-v2') return 'no secrets engine is mounted at this path';
  const hint = apiPath.includes('/data/data/') ? '; write the path without "data/"' : '';
  if (code === 'not-found' && engine !== 'other')
    return `the secret at "${apiPath}" does not exist or is deleted${hint}`;
  if (code !== 'denied') return message;
  if (subcode !== 'policy')
    return `${message}; check that the token has not expired or been revoked, and is valid in this namespace`;
  const alternative = engine === 'assumed-kv-v2' ? ` (or on "${path}", if the mount is not KV version 2)` : '';
  return `the token needs the "read" capability on "${apiPath}"${alternative}${hint}; ${message}`;
}

function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Adds the names that AWS's SDKs use to the response of an AWS mount, so that the prefix `AWS` gives their variables.
 * Removes `ttl`, which differs in every response.
 */
function toAwsFields(data: JsonObject): JsonObject {
  const { access_key: id, secret_key: secret, session_token: token, ttl: _, rotation_period: __, ...others } = data;
  if (typeof id !== 'string' || typeof secret !== 'string') return data;
  // An empty token replaces an inherited one, with which AWS would refuse the key.
  const sessionToken = typeof token === 'string' ? token : '';
  return {
    ...others,
    ...findStaticExpiry(data),
    access_key: id,
    secret_key: secret,
    access_key_id: id,
    secret_access_key: secret,
    session_token: sessionToken,
    security_token: sessionToken,
  };
}

/** A static role's `expiration` is its next rotation. The key stays valid for one more period. */
function findStaticExpiry({ expiration, rotation_period: seconds }: JsonObject): JsonObject {
  if (typeof expiration !== 'string' || typeof seconds !== 'number') return {};
  const expiry = new Date(Date.parse(expiration) + seconds * 1_000);
  return Number.isNaN(expiry.getTime()) ? {} : { expiration: expiry.toISOString() };
}
