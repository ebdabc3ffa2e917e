// ACME request handling: resolves the directory, verifies the nonce and signature, and formats responses and errors.
import type { Call, Decision, Expect, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import { acmeConfigOf } from './acme-config.ts';
import { type Directory, openDirectory } from './directory.ts';
import { type DirectoryInPath } from './directory-path.ts';
import type { AcmeFact } from './facts.ts';
import { type AcmeKey, checkSignature, headerOf, type JwsHeader, type JwsValues, payloadOf, storedKey } from './jws.ts';
import { accountKey } from './keys.ts';
import { jwsTextMax } from './limits.ts';
import { newNonce, type SpentNonce, takeNonce } from './nonces.ts';
import { AcmeProblem, problemStatus, problemType } from './problem.ts';
import { type AcmeAccount, acmeAccountCodec, type PkiFact } from '../facts.generated.ts';

const part = (description: string): FieldSpec<string> => textField({ default: '', max: jwsTextMax, description });
export const jwsFields: { readonly [K in keyof JwsValues]: FieldSpec<JwsValues[K]> } = {
  protected: part('JWS protected header'),
  payload: part('JWS payload; empty for POST-as-GET'),
  signature: part('JWS signature'),
};

export interface AcmeAnswer {
  readonly status?: number;
  readonly body?: object;
  /** Non-JSON content to send instead of `body`. */
  readonly raw?: Reply['raw'];
  readonly headers?: { readonly [name: string]: string };
  readonly facts?: readonly (PkiFact | AcmeFact)[];
  readonly expects?: readonly Expect[];
}

/** A parsed ACME request. Handlers receive it after its signature has been verified. */
export interface AcmeAsked {
  readonly call: Call;
  readonly directory: Directory;
  readonly jws: JwsValues;
  readonly header: JwsHeader;
  /** Decoded JWS payload; undefined for a POST-as-GET request. */
  readonly payload: { readonly [name: string]: unknown } | undefined;
}

export interface KnownAccount {
  readonly id: string;
  readonly account: AcmeAccount;
}

type Values = JwsValues & DirectoryInPath;
type AcmeHandler<V> = (call: Call, values: V) => Promise<Decision<PkiFact>>;

/** Creates a handler that verifies the request with the key returned by `resolveKey`. */
export function bySomebody<V extends Values>(
  path: string,
  signerOf: (asked: AcmeAsked) => AcmeKey,
  handle: (asked: AcmeAsked, values: V) => AcmeAnswer | Promise<AcmeAnswer>,
): AcmeHandler<V> {
  return async (call, values) =>
    await answered(call, values, async (directory) => {
      const asked = openRequest(call, directory, { values, path });
      await checkSignature(values, asked.header, signerOf(asked));
      return await handle(asked, values);
    });
}

/** Creates a handler that verifies the request with the `jwk` in its header, as `new-account` requires. */
export function byKey<V extends Values>(
  path: string,
  handle: (asked: AcmeAsked) => Promise<AcmeAnswer>,
): AcmeHandler<V> {
  return bySomebody(path, keyInRequest, handle);
}

function keyInRequest({ header: { jwk } }: AcmeAsked): AcmeKey {
  if (jwk === undefined) throw new AcmeProblem('malformed', 'the request must be signed with the jwk in its header');
  return jwk;
}

/** Creates a handler that verifies the request with the key of the account named by `kid`. */
export function byAccount<V extends JwsValues>(
  path: string | ((values: V) => string),
  handle: (asked: AcmeAsked, account: KnownAccount, values: V) => AcmeAnswer | Promise<AcmeAnswer>,
): AcmeHandler<V & DirectoryInPath> {
  return async (call, values) =>
    await answered(call, values, async (directory) => {
      const asked = openRequest(call, directory, { values, path: typeof path === 'string' ? path : path(values) });
      const account = accountOf(asked);
      await checkSignature(values, asked.header, storedKey(account.account.jwk));
      return await handle(asked, account, values);
    });
}

/** Creates a handler for an endpoint that needs no signature: directory, nonces and renewal information. */
export function byAnybody<V extends object>(
  handle: (call: Call, directory: Directory, values: V) => AcmeAnswer,
): AcmeHandler<V & DirectoryInPath> {
  return async (call, values) =>
    await answered(call, values, (directory) => Promise.resolve(handle(call, directory, values)));
}

export function openRequest(
  call: Call,
  directory: Directory,
  { values, path }: { readonly values: JwsValues; readonly path: string },
): AcmeAsked {
  const header = headerOf(values);
  const url = `${directory.url}/${path}`;
  if (header.url !== url)
    throw new AcmeProblem('unauthorized', `the request is signed for ${header.url} but was sent to ${url}`);
  return { call, directory, jws: values, header, payload: payloadOf(values) };
}

/** Returns the account named by `kid`. Throws if it is missing, unusable or belongs to another directory. */
export function accountOf({ call, directory, header }: AcmeAsked): KnownAccount {
  const prefix = `${directory.url}/account/`;
  const id = header.kid?.startsWith(prefix) === true ? header.kid.slice(prefix.length) : undefined;
  const stored = id === undefined ? undefined : call.state.get(accountKey(id));
  if (id === undefined || stored === undefined)
    throw new AcmeProblem('accountDoesNotExist', 'the account that kid names does not exist in this directory');
  const account = acmeAccountCodec.decode(stored);
  if (account.directory !== directory.path)
    throw new AcmeProblem('accountDoesNotExist', 'the account that kid names does not exist in this directory');
  requireUsableAccount(directory, account);
  return { id, account };
}

/** Rejects an account that is deactivated or does not satisfy the current `eab_policy`. */
export function requireUsableAccount(directory: Directory, account: AcmeAccount): void {
  if (account.status !== 'valid') throw new AcmeProblem('unauthorized', 'the account is deactivated');
  if (directory.config.eabPolicy === 'always-required' && account.binding === '')
    throw new AcmeProblem(
      'externalAccountRequired',
      'the account was created without an external account binding, which is now required',
    );
}

async function answered(
  call: Call,
  values: DirectoryInPath & Partial<JwsValues>,
  handle: (directory: Directory) => Promise<AcmeAnswer>,
): Promise<Decision<PkiFact>> {
  const config = acmeConfigOf(call.state);
  const headers: { [name: string]: string } = { 'Replay-Nonce': newNonce(call, config) };
  try {
    const directory = openDirectory(call, values);
    headers['Link'] = `<${directory.url}/directory>;rel="index"`;
    const spent = values.protected === undefined ? undefined : takeNonce(call, config, headerNonce(values.protected));
    return decisionOf(await handle(directory), { directory, spent, headers });
  } catch (cause) {
    const { kind, message } = problemOf(cause);
    const body = Buffer.from(JSON.stringify({ type: problemType(kind), detail: message }));
    return {
      reply: { raw: { contentType: 'application/problem+json', body }, http: { status: problemStatus[kind], headers } },
    };
  }
}

const headerNonce = (encoded: string): string => headerOf({ protected: encoded }).nonce;

/** Converts validation errors to ACME problems. Rethrows other errors, such as `not-found` when ACME is disabled. */
function problemOf(cause: unknown): AcmeProblem {
  if (cause instanceof AcmeProblem) return cause;
  if (cause instanceof LockstepError && (cause.code === 'invalid-input' || cause.code === 'failed-precondition'))
    return new AcmeProblem('malformed', cause.message);
  throw cause;
}

interface Around {
  readonly directory: Directory;
  readonly spent: SpentNonce | undefined;
  readonly headers: { readonly [name: string]: string };
}

function decisionOf(answer: AcmeAnswer, { directory, spent, headers }: Around): Decision<PkiFact> {
  const facts = answer.facts ?? [];
  const json = { contentType: 'application/json', body: Buffer.from(JSON.stringify(answer.body ?? {})) };
  const changes = facts.length > 0 && spent !== undefined;
  return {
    facts: changes ? [spent.fact, ...facts] : facts,
    expects: [...directory.expects, ...(changes ? [spent.expect] : []), ...(answer.expects ?? [])],
    reply: {
      raw: answer.raw ?? json,
      http: { status: answer.status ?? 200, headers: { ...headers, ...answer.headers } },
    },
  };
}
