// Validates the responses of an ACME server. A tenant chooses the server, so nothing in them is trusted.
import { LockstepError } from '@lockstep/contract/errors';
import { getObjectArrayField, getObjectField, getStringArrayField, type JsonObject } from '@lockstep/contract/json';
import { truncateText } from '@lockstep/contract/truncate-text';
import { errorLengthMax, namesPerCertificateMax, urlLengthMax } from '../limits.ts';

const problemTypePrefix = 'urn:ietf:params:acme:error:';

/** A response with an error status (RFC 8555, section 6.7). */
export class AcmeError extends LockstepError {
  readonly status: number;
  /** The problem's type without its namespace, such as `badNonce`, or an empty string. */
  readonly problemType: string;
  /** The time in the header Retry-After, in milliseconds since the Unix epoch. */
  readonly retryAfterMs: number | undefined;

  /** @param action - Completes "the CA refused to …". */
  constructor(action: string, status: number, problem: JsonObject, retryAfterMs: number | undefined) {
    super('unavailable', `the CA refused to ${action}: ${describeProblem(problem) ?? `HTTP status ${status}`}`);
    this.status = status;
    this.problemType = getProblemType(problem);
    this.retryAfterMs = retryAfterMs;
  }

  /** True if the CA has judged the request itself, so that repeating it would not help. */
  get isFinal(): boolean {
    const isTemporary = ['badNonce', 'rateLimited', 'orderNotReady'].includes(this.problemType);
    return this.status >= 400 && this.status < 500 && ![408, 429].includes(this.status) && !isTemporary;
  }
}

/** RFC 8555, section 7.1.1. */
export interface Directory {
  readonly newNonce: string;
  readonly newAccount: string;
  readonly newOrder: string;
  readonly revokeCert: string;
  /** RFC 9773, section 3. */
  readonly renewalInfo: string | undefined;
}

/** RFC 8555, section 7.1.3. */
export type RemoteOrder = { readonly authorizations: readonly string[] } & (
  | { readonly status: 'pending' | 'processing' }
  | { readonly status: 'ready'; readonly finalizeUrl: string }
  | { readonly status: 'valid'; readonly certificateUrl: string }
  | { readonly status: 'invalid'; readonly problem: string | undefined }
);

/** RFC 8555, section 7.1.4. */
export interface RemoteAuthorization {
  /** Without `*.`. */
  readonly domain: string;
  readonly isPending: boolean;
  /** The dns-01 challenge, if the CA offers one. */
  readonly challenge: { readonly url: string; readonly token: string; readonly isPending: boolean } | undefined;
  readonly problem: string | undefined;
}

export function parseDirectory(body: JsonObject): Directory {
  return {
    newNonce: requireUrl(body['newNonce'], 'newNonce'),
    newAccount: requireUrl(body['newAccount'], 'newAccount'),
    newOrder: requireUrl(body['newOrder'], 'newOrder'),
    revokeCert: requireUrl(body['revokeCert'], 'revokeCert'),
    renewalInfo: body['renewalInfo'] === undefined ? undefined : requireUrl(body['renewalInfo'], 'renewalInfo'),
  };
}

export function parseOrder(body: JsonObject): RemoteOrder {
  const urls = getStringArrayField(body, 'authorizations');
  if (urls.length > namesPerCertificateMax) throw createResponseError('an order with too many authorizations');
  const authorizations = urls.map((url) => requireUrl(url, 'authorizations'));
  const { status } = body;
  if (status === 'pending' || status === 'processing') return { status, authorizations };
  if (status === 'ready') return { status, authorizations, finalizeUrl: requireUrl(body['finalize'], 'finalize') };
  if (status === 'valid')
    return { status, authorizations, certificateUrl: requireUrl(body['certificate'], 'certificate') };
  if (status === 'invalid') return { status, authorizations, problem: describeProblem(getObjectField(body, 'error')) };
  throw createResponseError('an order without a valid status');
}

export function parseAuthorization(body: JsonObject): RemoteAuthorization {
  const domain = getObjectField(body, 'identifier')?.['value'];
  if (typeof domain !== 'string') throw createResponseError('an authorization without an identifier');
  const offered = getObjectArrayField(body, 'challenges').find(({ type }) => type === 'dns-01');
  const problem = offered && describeProblem(getObjectField(offered, 'error'));
  const isPending = body['status'] === 'pending';
  const authorization = { domain: domain.toLowerCase().replace(/^\*\./, ''), isPending, problem };
  if (offered === undefined || !isPending) return { ...authorization, challenge: undefined };
  const { url, token, status } = offered;
  if (typeof token !== 'string' || !/^[\w-]{1,256}$/.test(token))
    throw createResponseError('a challenge without a valid token');
  return { ...authorization, challenge: { url: requireUrl(url, 'url'), token, isPending: status === 'pending' } };
}

/** Parses a date or a number of seconds (RFC 9110, section 10.2.3), and returns milliseconds since the Unix epoch. */
export function parseRetryAfter(header: string | null, nowMs: number): number | undefined {
  if (header === null) return undefined;
  const timeMs = /^\d{1,10}$/.test(header) ? nowMs + 1_000 * Number(header) : Date.parse(header);
  return timeMs > nowMs ? timeMs : undefined;
}

/** ACME runs only over HTTPS (RFC 8555, section 6.1). */
export function isHttpsUrl(text: string): boolean {
  return text.length <= urlLengthMax && /^https:\/\/[^/?#@\\]+(?:\/|$)/.test(text) && isPlainUrl(text);
}

const isPlainUrl = (text: string): boolean => /^[!-~]+$/.test(text) && URL.canParse(text);

export function requireUrl(value: unknown, member: string): string {
  if (typeof value === 'string' && isHttpsUrl(value)) return value;
  throw createResponseError(`no HTTPS URL in "${member}"`);
}

/** @param what - Completes "the CA returned …". */
export function createResponseError(what: string): LockstepError {
  return new LockstepError('unavailable', `the CA returned ${what}; check the account's directory_url`);
}

function getProblemType({ type }: JsonObject): string {
  const name =
    typeof type === 'string' && type.startsWith(problemTypePrefix) ? type.slice(problemTypePrefix.length) : '';
  return /^\w{1,64}$/.test(name) ? name : '';
}

/** Quotes only ACME's problem documents, so that a directory's URL cannot serve to read other servers' responses. */
function describeProblem(problem: JsonObject | undefined): string | undefined {
  if (problem === undefined || getProblemType(problem) === '') return undefined;
  const details = [problem, ...getObjectArrayField(problem, 'subproblems')].map(({ detail }) => detail);
  const text = details.filter((detail) => typeof detail === 'string').join('; ');
  return `${truncateText(text, errorLengthMax).replaceAll(/\p{C}/gu, ' ')} (${getProblemType(problem)})`.trim();
}
