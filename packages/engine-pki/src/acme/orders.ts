// Orders and authorizations (RFC 8555 §7.4, §7.5).
import { readTimedRecord } from '@lockstep/contract/cluster-time';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import type { ReadableState } from '@lockstep/contract/state';
import { parseIpAddress, formatIpAddress } from '@lockstep/x509/general-names';
import { parseHostOrEmail } from '@lockstep/x509/hostnames';
import { generateUuid } from '@lockstep/contract/uuid';
import { formatIsoTime } from '../iso-time.ts';
import { type RequestedNames, checkNames } from '../roles/name-rules.ts';
import type { ResolvedRole } from '../roles/role-profile.ts';
import type { AcmeResponse, AcmeRequest, StoredAcmeAccount } from './acme-request.ts';
import { reserveOrderCapacity } from './capacity.ts';
import type { AcmeDirectory } from './directory.ts';
import type { AcmeFact } from './facts.ts';
import { authorizationStorageKey, orderKey } from './keys.ts';
import { identifiersPerOrderMax, orderLifetimeMs } from './limits.ts';
import { AcmeProblem, formatProblemType } from './problem.ts';
import { type AcmeAuthorization, acmeAuthorizationCodec, type AcmeOrder, acmeOrderCodec } from '../facts.generated.ts';

export async function createOrder(request: AcmeRequest, { id: accountId }: StoredAcmeAccount): Promise<AcmeResponse> {
  const { call, directory, payload = {} } = request;
  if (payload['notBefore'] !== undefined || payload['notAfter'] !== undefined)
    throw new AcmeProblem(
      'malformed',
      'notBefore and notAfter are not supported: the role determines the validity period',
    );
  const identifiers = parseIdentifiers(payload['identifiers']);
  checkIdentifiersAllowed(identifiers, directory.role);
  const eviction = await reserveOrderCapacity(call, accountId);
  const expiresMs = call.now + orderLifetimeMs;
  const authorizations = identifiers.map((identifier) =>
    createAuthorization(call, identifier, { accountId, expiresMs }),
  );
  const id = generateUuid(call.random);
  const order: AcmeOrder = {
    accountId,
    identifiers,
    authorizationIds: authorizations.map((each) => each.id),
    expiresMs,
    serial: '',
    directory: directory.path,
    createdMs: call.now,
    deleteAtMs: 0,
  };
  return {
    status: 201,
    headers: { Location: `${directory.url}/order/${id}` },
    body: formatOrder(directory, { id, order, status: 'pending' }),
    facts: [...eviction, ...authorizations.map((each) => each.fact), { type: 'acmeOrderChanged', id, order }],
  };
}

/** Parses and deduplicates identifiers into canonical strings such as `dns:*.example.com` or `ip:10.0.0.1`. */
function parseIdentifiers(raw: unknown): readonly string[] {
  if (!Array.isArray(raw) || raw.length === 0 || raw.length > identifiersPerOrderMax)
    throw new AcmeProblem('malformed', `identifiers must be a list of 1 to ${identifiersPerOrderMax} entries`);
  return [...new Set(raw.map(parseIdentifier))];
}

function parseIdentifier(raw: unknown): string {
  const { type, value } = isObject(raw) ? raw : {};
  if (typeof value !== 'string') throw new AcmeProblem('malformed', 'an identifier must have a type and a value');
  if (type === 'ip') {
    const bytes = parseIpAddress(value);
    if (bytes === undefined) throw new AcmeProblem('malformed', `${value} is not an IP address`);
    return `ip:${formatIpAddress(bytes)}`;
  }
  if (type !== 'dns') throw new AcmeProblem('unsupportedIdentifier', 'identifiers must be of the type dns or ip');
  const name = parseHostOrEmail(value);
  if (name === undefined || name.kind === 'email') throw new AcmeProblem('malformed', `${value} is not a hostname`);
  return `dns:${name.name}`;
}

/** Converts order identifiers to the names to request in the certificate. */
export function identifiersToNames(identifiers: readonly string[], commonName: string | undefined): RequestedNames {
  const values = (type: string): readonly string[] =>
    identifiers.filter((each) => each.startsWith(type)).map((each) => each.slice(type.length));
  return {
    commonName,
    names: values('dns:'),
    ips: values('ip:').flatMap((text) => parseIpAddress(text) ?? []),
    uris: [],
    others: [],
    excludesCommonName: false,
  };
}

/** Rejects identifiers that the role forbids, before the client attempts a challenge. */
function checkIdentifiersAllowed(identifiers: readonly string[], { profile }: ResolvedRole): void {
  try {
    checkNames(identifiersToNames(identifiers, undefined), {
      ...profile.names,
      role: { ...profile.role, require_cn: false },
    });
  } catch (cause) {
    if (cause instanceof LockstepError) throw new AcmeProblem('rejectedIdentifier', cause.message);
    throw cause;
  }
}

function createAuthorization(
  call: Call,
  identifier: string,
  { accountId, expiresMs }: Pick<AcmeAuthorization, 'accountId' | 'expiresMs'>,
): { readonly id: string; readonly fact: AcmeFact } {
  const id = generateUuid(call.random);
  const isWildcard = identifier.startsWith('dns:*.');
  const authorization: AcmeAuthorization = {
    ...acmeAuthorizationCodec.initial,
    accountId,
    identifier: isWildcard ? `dns:${identifier.slice('dns:*.'.length)}` : identifier,
    isWildcard,
    status: 'pending',
    expiresMs,
    token: call.random(32).toString('base64url'),
  };
  return { id, fact: { type: 'acmeAuthorizationChanged', id, authorization, nextAttemptMs: 0 } };
}

export interface OrderWithStatus {
  readonly id: string;
  readonly order: AcmeOrder;
  readonly status: string;
}

/** Loads an order of the account. Another account's order is reported as missing. */
export function requireOrder({ call }: AcmeRequest, account: StoredAcmeAccount, id: string): OrderWithStatus {
  const order = readTimedRecord(call.state, orderKey(id), acmeOrderCodec.decode, [
    'createdMs',
    'expiresMs',
    'deleteAtMs',
  ]);
  if (order?.accountId !== account.id) throw new AcmeProblem('malformed', 'there is no such order');
  return { id, order, status: getOrderStatus(call, order) };
}

/** Derives the order's status from its authorizations (RFC 8555 §7.1.6), so the status is never stored. */
function getOrderStatus(call: Pick<Call, 'state' | 'now'>, order: AcmeOrder): string {
  if (order.serial !== '') return 'valid';
  const statuses = order.authorizationIds.map((id) => findAuthorization(call.state, id)?.status);
  if (order.expiresMs <= call.now || statuses.some((status) => status !== 'pending' && status !== 'valid'))
    return 'invalid';
  return statuses.every((status) => status === 'valid') ? 'ready' : 'pending';
}

export function findAuthorization(
  state: Pick<ReadableState, 'get' | 'rewoundMs'>,
  id: string,
): AcmeAuthorization | undefined {
  return readTimedRecord(state, authorizationStorageKey(id), acmeAuthorizationCodec.decode, ['expiresMs']);
}

const formatIdentifier = (identifier: string): object => ({
  type: identifier.slice(0, identifier.indexOf(':')),
  value: identifier.slice(identifier.indexOf(':') + 1),
});

export function formatOrder({ url }: AcmeDirectory, { id, order, status }: OrderWithStatus): object {
  return {
    status,
    expires: formatIsoTime(order.expiresMs),
    identifiers: order.identifiers.map(formatIdentifier),
    authorizations: order.authorizationIds.map((each) => `${url}/authorization/${each}`),
    finalize: `${url}/order/${id}/finalize`,
    ...(order.serial === '' ? {} : { certificate: `${url}/order/${id}/cert` }),
  };
}

export function readOrder(
  request: AcmeRequest,
  account: StoredAcmeAccount,
  { order_id }: { readonly order_id: string },
): AcmeResponse {
  return { body: formatOrder(request.directory, requireOrder(request, account, order_id)) };
}

export interface AuthorizationPathParams {
  readonly auth_id: string;
}

export function requireAuthorization({ call }: AcmeRequest, account: StoredAcmeAccount, id: string): AcmeAuthorization {
  const authorization = findAuthorization(call.state, id);
  if (authorization?.accountId !== account.id) throw new AcmeProblem('malformed', 'there is no such authorization');
  return authorization;
}

/** Reads or deactivates an authorization. */
export function updateAuthorization(
  request: AcmeRequest,
  account: StoredAcmeAccount,
  { auth_id: id }: AuthorizationPathParams,
): AcmeResponse {
  const { directory, payload } = request;
  const authorization = requireAuthorization(request, account, id);
  if (payload?.['status'] !== 'deactivated') return { body: formatAuthorization(directory, id, authorization) };
  const changed = { ...authorization, status: 'deactivated' };
  return {
    body: formatAuthorization(directory, id, changed),
    facts: [{ type: 'acmeAuthorizationChanged', id, authorization: changed, nextAttemptMs: 0 }],
  };
}

/**
 * Returns the allowed challenge types. Wildcards require DNS-01 (RFC 8555 §7.1.3), and IP addresses cannot use it (RFC
 * 8738).
 */
export function listChallengeTypes({ identifier, isWildcard }: AcmeAuthorization): readonly string[] {
  if (isWildcard) return ['dns-01'];
  return identifier.startsWith('ip:') ? ['http-01', 'tls-alpn-01'] : ['http-01', 'dns-01', 'tls-alpn-01'];
}

export function formatAuthorization(directory: AcmeDirectory, id: string, authorization: AcmeAuthorization): object {
  const { status, identifier, isWildcard, expiresMs, challenge } = authorization;
  // Once the authorization is no longer pending, list only the attempted challenge.
  const kinds = listChallengeTypes(authorization).filter((kind) => status === 'pending' || kind === challenge);
  return {
    status,
    expires: formatIsoTime(expiresMs),
    identifier: formatIdentifier(identifier),
    ...(isWildcard ? { wildcard: true } : {}),
    challenges: kinds.map((kind) => formatChallenge(directory, { id, kind }, authorization)),
  };
}

export function formatChallenge(
  { url }: AcmeDirectory,
  { id, kind }: { readonly id: string; readonly kind: string },
  { status, challenge, token, validatedMs, errorType, errorDetail }: AcmeAuthorization,
): object {
  const isSelected = kind === challenge;
  const isFinal = status === 'valid' || status === 'invalid';
  return {
    type: kind,
    url: `${url}/challenge/${id}/${kind}`,
    status: isSelected ? (isFinal ? status : 'processing') : 'pending',
    token,
    ...(isSelected && validatedMs !== undefined ? { validated: formatIsoTime(validatedMs) } : {}),
    ...(isSelected && errorType !== '' ? { error: { type: formatProblemType(errorType), detail: errorDetail } } : {}),
  };
}
