// ACME request handling: resolves the directory, verifies the nonce and signature, and formats responses and errors.
import type { Call, Decision, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import { getAcmeConfig } from './acme-config.ts';
import { type AcmeDirectory, resolveAcmeDirectory } from './directory.ts';
import { type DirectoryPathParams } from './directory-path.ts';
import type { AcmeFact } from './facts.ts';
import {
  type AcmeKey,
  verifyJwsSignature,
  parseJwsHeader,
  type JwsHeader,
  type JwsRequestBody,
  parseJwsPayload,
  parseStoredJwk,
} from './jws.ts';
import { accountStorageKey } from './keys.ts';
import { generateNonce, consumeNonce } from './nonces.ts';
import { AcmeProblem, httpStatusByProblemKind, formatProblemType } from './problem.ts';
import { type AcmeAccount, acmeAccountCodec, type PkiFact } from '../facts.generated.ts';

/** Maximum characters in each JWS part, enough for a base64url CSR with 100 names. */
const jwsPartLengthMax = 65_536;

const jwsField = (description: string): FieldSpec<string> =>
  textField({ default: '', max: jwsPartLengthMax, description });
export const jwsFields: { readonly [K in keyof JwsRequestBody]: FieldSpec<JwsRequestBody[K]> } = {
  protected: jwsField('JWS protected header'),
  payload: jwsField('JWS payload; empty for POST-as-GET'),
  signature: jwsField('JWS signature'),
};

export interface AcmeResponse {
  readonly status?: number;
  readonly body?: object;
  /** Non-JSON content to send instead of `body`. */
  readonly raw?: Reply['raw'];
  readonly headers?: { readonly [name: string]: string };
  readonly facts?: readonly (PkiFact | AcmeFact)[];
}

/** A parsed ACME request. Handlers receive it after its signature has been verified. */
export interface AcmeRequest {
  readonly call: Call;
  readonly directory: AcmeDirectory;
  readonly jws: JwsRequestBody;
  readonly header: JwsHeader;
  /** Decoded JWS payload; undefined for a POST-as-GET request. */
  readonly payload: { readonly [name: string]: unknown } | undefined;
}

export interface StoredAcmeAccount {
  readonly id: string;
  readonly account: AcmeAccount;
}

type Values = JwsRequestBody & DirectoryPathParams;
type AcmeHandler<V> = (call: Call, values: V) => Promise<Decision<PkiFact>>;

/** Creates a handler that verifies the request with the key returned by `resolveKey`. */
export function createSignedRequestHandler<V extends Values>(
  path: string,
  resolveKey: (request: AcmeRequest) => AcmeKey,
  handle: (request: AcmeRequest, values: V) => AcmeResponse | Promise<AcmeResponse>,
): AcmeHandler<V> {
  return async (call, values) =>
    await handleAcmeRequest(call, values, async (directory) => {
      const request = parseAcmeRequest(call, directory, { values, path });
      await verifyJwsSignature(values, request.header, resolveKey(request));
      return await handle(request, values);
    });
}

/** Creates a handler that verifies the request with the `jwk` in its header, as `new-account` requires. */
export function createJwkSignedRequestHandler<V extends Values>(
  path: string,
  handle: (request: AcmeRequest) => Promise<AcmeResponse>,
): AcmeHandler<V> {
  return createSignedRequestHandler(path, requireJwk, handle);
}

function requireJwk({ header: { jwk } }: AcmeRequest): AcmeKey {
  if (jwk === undefined) throw new AcmeProblem('malformed', 'the request must be signed with the jwk in its header');
  return jwk;
}

/** Creates a handler that verifies the request with the key of the account named by `kid`. */
export function createAccountSignedRequestHandler<V extends JwsRequestBody>(
  path: string | ((values: V) => string),
  handle: (request: AcmeRequest, account: StoredAcmeAccount, values: V) => AcmeResponse | Promise<AcmeResponse>,
): AcmeHandler<V & DirectoryPathParams> {
  return async (call, values) =>
    await handleAcmeRequest(call, values, async (directory) => {
      const request = parseAcmeRequest(call, directory, {
        values,
        path: typeof path === 'string' ? path : path(values),
      });
      const account = requireAccount(request);
      await verifyJwsSignature(values, request.header, parseStoredJwk(account.account.jwk));
      return await handle(request, account, values);
    });
}

/** Creates a handler for an endpoint that needs no signature: directory, nonces and renewal information. */
export function createUnsignedAcmeHandler<V extends object>(
  handle: (call: Call, directory: AcmeDirectory, values: V) => AcmeResponse,
): AcmeHandler<V & DirectoryPathParams> {
  return async (call, values) =>
    await handleAcmeRequest(call, values, (directory) => Promise.resolve(handle(call, directory, values)));
}

export function parseAcmeRequest(
  call: Call,
  directory: AcmeDirectory,
  { values, path }: { readonly values: JwsRequestBody; readonly path: string },
): AcmeRequest {
  const header = parseJwsHeader(values);
  const url = `${directory.url}/${path}`;
  if (header.url !== url)
    throw new AcmeProblem('unauthorized', `the request is signed for ${header.url} but was sent to ${url}`);
  return { call, directory, jws: values, header, payload: parseJwsPayload(values) };
}

/** Returns the account named by `kid`. Throws if it is missing, unusable or belongs to another directory. */
export function requireAccount({ call, directory, header }: AcmeRequest): StoredAcmeAccount {
  const prefix = `${directory.url}/account/`;
  const id = header.kid?.startsWith(prefix) === true ? header.kid.slice(prefix.length) : undefined;
  const stored = id === undefined ? undefined : call.state.get(accountStorageKey(id));
  if (id === undefined || stored === undefined)
    throw new AcmeProblem('accountDoesNotExist', 'the account that kid names does not exist in this directory');
  const account = acmeAccountCodec.decode(stored);
  if (account.directory !== directory.path)
    throw new AcmeProblem('accountDoesNotExist', 'the account that kid names does not exist in this directory');
  requireUsableAccount(directory, account);
  if (call.cluster.isContained(account.links)) throw new AcmeProblem('unauthorized', 'the account is deactivated');
  return { id, account };
}

/** Rejects an account that is deactivated or does not satisfy the current `eab_policy`. */
export function requireUsableAccount(directory: AcmeDirectory, account: AcmeAccount): void {
  if (account.status !== 'valid') throw new AcmeProblem('unauthorized', 'the account is deactivated');
  if (directory.config.eabPolicy === 'always-required' && account.binding === '')
    throw new AcmeProblem(
      'externalAccountRequired',
      'the account was created without an external account binding, which is now required',
    );
}

async function handleAcmeRequest(
  call: Call,
  values: DirectoryPathParams & Partial<JwsRequestBody>,
  handle: (directory: AcmeDirectory) => Promise<AcmeResponse>,
): Promise<Decision<PkiFact>> {
  const config = getAcmeConfig(call.state);
  const headers: { [name: string]: string } = { 'Replay-Nonce': generateNonce(call, config) };
  try {
    const directory = resolveAcmeDirectory(call, values);
    headers['Link'] = `<${directory.url}/directory>;rel="index"`;
    const spent =
      values.protected === undefined ? undefined : consumeNonce(call, config, headerNonce(values.protected));
    return buildDecision(await handle(directory), { spent, headers });
  } catch (cause) {
    const { kind, message } = toAcmeProblem(cause);
    const body = Buffer.from(JSON.stringify({ type: formatProblemType(kind), detail: message }));
    return {
      reply: {
        raw: { contentType: 'application/problem+json', body },
        http: { status: httpStatusByProblemKind[kind], headers },
      },
    };
  }
}

const headerNonce = (encoded: string): string => parseJwsHeader({ protected: encoded }).nonce;

/** Converts validation errors to ACME problems. Rethrows other errors, such as `not-found` when ACME is disabled. */
function toAcmeProblem(cause: unknown): AcmeProblem {
  if (cause instanceof AcmeProblem) return cause;
  if (cause instanceof LockstepError && (cause.code === 'invalid-input' || cause.code === 'failed-precondition'))
    return new AcmeProblem('malformed', cause.message);
  throw cause;
}

interface ResponseContext {
  /** The fact that marks the request's nonce as used. */
  readonly spent: PkiFact | undefined;
  readonly headers: { readonly [name: string]: string };
}

function buildDecision(response: AcmeResponse, { spent, headers }: ResponseContext): Decision<PkiFact> {
  const facts = response.facts ?? [];
  const json = { contentType: 'application/json', body: Buffer.from(JSON.stringify(response.body ?? {})) };
  const changes = facts.length > 0 && spent !== undefined;
  return {
    facts: changes ? [spent, ...facts] : facts,
    reply: {
      raw: response.raw ?? json,
      http: { status: response.status ?? 200, headers: { ...headers, ...response.headers } },
    },
  };
}
