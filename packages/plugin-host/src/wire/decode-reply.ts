// Validates what a plugin returns. No error message here quotes the reply, which may contain secrets.
import { isJsonObject, type JsonObject, parseExactJson } from '@lockstep/contract/json';
import { WireError } from '@lockstep/contract/wire';
import { truncateText } from '@lockstep/contract/truncate-text';
import type {
  PluginAlias,
  PluginAuth,
  PluginError,
  PluginLeaseOptions,
  PluginResponse,
  PluginResult,
  StringMap,
} from '../backend.ts';
import { responseJsonValuesMax } from '../limits.ts';
import {
  type AliasMessage,
  type AuthMessage,
  type ErrorMessage,
  errorTypes,
  type HandleRequestReply,
  type HeadersMessage,
  type MapMessage,
  type SecretMessage,
  tokenTypes,
} from './backend-messages.ts';

/** Maximum nesting depth of the JSON in a response. V8 can parse deeper than it can stringify. */
const responseJsonDepthMax = 64;
/** Maximum size of a lease's or login's internal data, which the log stores. */
const internalDataBytesMax = 64 * 1024;
/** Maximum items in a list or map of a response outside its data, such as policies, group aliases or special paths. */
const responseItemsMax = 2_048;
/** Maximum characters in such an item, or in a name. */
const responseItemLengthMax = 4_096;
/** Maximum characters of an error message from a secret or auth plugin. Longer ones are truncated. */
const backendErrorLengthMax = 4_096;

/** Converts the reply to a request. Throws `WireError` if it is invalid or exceeds a limit. */
export function decodeReply({ response, error }: HandleRequestReply): PluginResult {
  if (response === undefined) return error === undefined ? { kind: 'empty' } : decodeError(error, 500);
  const data = parseData(response.data, 'data');
  const responseError = findResponseError(data);
  if (error !== undefined || responseError !== undefined) {
    const decoded = decodeError(error ?? { type: 0, text: '', status: 0n }, 400);
    // Vault reports the response's text, with the status of the Go error.
    return responseError === undefined ? decoded : { ...decoded, message: truncate(responseError) };
  }
  if (response.redirect !== '') throw new WireError('redirects are not supported');
  const raw = data?.['http_status_code'] === undefined ? undefined : decodeRaw(data);
  return {
    kind: 'response',
    data: raw === undefined ? data : undefined,
    warnings: checkItems(response.warnings, 'warnings').map(truncate),
    secret: response.secret && decodeLease(response.secret),
    auth: response.auth && decodeAuth(response.auth),
    raw,
    headers: decodeHeaders(response.headers),
    wrapTtlSeconds: toSeconds(response.wrap?.ttl ?? 0n),
  };
}

const statusByType: ReadonlyMap<number, number> = new Map([
  [errorTypes.badRequest, 400],
  [errorTypes.unsupportedOperation, 405],
  [errorTypes.unsupportedPath, 404],
  [errorTypes.invalidRequest, 400],
  [errorTypes.permissionDenied, 403],
]);

/** The SDKs' errors that have no type on the wire. Vault recognizes them by their text. */
const statusByText: ReadonlyMap<string, number> = new Map([
  ['invalid credentials', 400],
  ['permission denied', 403],
  ['invalid request', 400],
  ['upstream rate limited', 502],
  ['functionality on this path has been removed', 404],
]);

/** Converts a Go error. `defaultStatus` applies if the error implies no status. */
export function decodeError({ type, text, status }: ErrorMessage, defaultStatus: number): PluginError {
  const coded = type === errorTypes.coded && status >= 400n && status <= 599n ? Number(status) : undefined;
  return {
    kind: 'error',
    status: coded ?? statusByType.get(type) ?? statusByText.get(text) ?? defaultStatus,
    message: text === '' ? 'the plugin returned an error without a message' : truncate(text),
    reason: classifyError(type, text),
  };
}

/** Returns `names` if their number and lengths are within the limits. Throws `WireError` otherwise. */
export function checkNames(names: readonly string[], what: string): readonly string[] {
  if (names.some((name) => name.length > responseItemLengthMax))
    throw new WireError(`an item of ${what} has more than ${responseItemLengthMax} characters`);
  return checkItems(names, what);
}

export function truncate(text: string): string {
  return truncateText(text, backendErrorLengthMax).toWellFormed();
}

function classifyError(type: number, text: string): PluginError['reason'] {
  if (type === errorTypes.unsupportedOperation || type === errorTypes.unsupportedPath) return 'unsupported';
  if (type === errorTypes.unrecoverable) return 'unrecoverable';
  return text === 'invalid credentials' ? 'invalid-credentials' : 'other';
}

/** Data is an error if it has `error` and nothing else, apart from details in `data`. */
function findResponseError(data: JsonObject | undefined): string | undefined {
  const text = data?.['error'];
  if (data === undefined || text === undefined || text === null) return undefined;
  if (Object.keys(data).some((name) => name !== 'error' && name !== 'data')) return undefined;
  return typeof text === 'string' ? text : 'the plugin returned an error without a message';
}

function decodeRaw(data: JsonObject): PluginResponse['raw'] {
  const { http_status_code: status, http_content_type: contentType = '', http_raw_body: body = '' } = data;
  if (typeof status !== 'number' || !Number.isInteger(status) || status < 200 || status > 599)
    throw new WireError('http_status_code must be from 200 to 599');
  if (typeof contentType !== 'string' || !/^[ -~]{0,256}$/.test(contentType))
    throw new WireError('http_content_type must be a short line of text');
  if (body !== null && typeof body !== 'string') throw new WireError('http_raw_body must be text');
  // Go encodes bytes as base64 and leaves a string as it is, so only their form distinguishes the two.
  const text = body ?? '';
  const decoded = Buffer.from(text, 'base64');
  const isBase64 = data['http_raw_body_already_json_decoded'] === undefined && decoded.toString('base64') === text;
  return { status, contentType, body: isBase64 ? decoded : Buffer.from(text) };
}

/** Validates names and values as in RFC 9110, section 5, without its obsolete characters. */
function decodeHeaders(headers: HeadersMessage): PluginResponse['headers'] {
  const entries = checkItems(headers, 'headers').map(({ key, value }) => [key, value?.values ?? []] as const);
  const isValid = entries.every(
    ([name, values]) => /^[\w!#$%&'*+.^`|~-]+$/.test(name) && values.every((value) => /^[\t -~]*$/.test(value)),
  );
  if (!isValid) throw new WireError('a header has an invalid name or value');
  return Object.fromEntries(entries);
}

function decodeLease({ lease, internalData }: Omit<SecretMessage, 'leaseId'>): PluginLeaseOptions {
  if (Buffer.byteLength(internalData) > internalDataBytesMax)
    throw new WireError(`internal data has more than ${internalDataBytesMax} bytes`);
  return {
    ttlSeconds: toSeconds(lease?.ttl ?? 0n),
    maxTtlSeconds: toSeconds(lease?.maxTtl ?? 0n),
    isRenewable: lease?.isRenewable ?? false,
    internalData: parseData(internalData, 'internal data') ?? {},
  };
}

function decodeAuth(auth: AuthMessage): PluginAuth {
  const tokenType = tokenTypes[auth.tokenType];
  if (tokenType === undefined) throw new WireError('the token type is unknown');
  if (auth.numUses < 0n || auth.numUses >= 2n ** 31n) throw new WireError('the number of uses is out of range');
  checkNames([auth.displayName], 'the display name');
  return {
    ...decodeLease(auth),
    displayName: auth.displayName,
    policies: checkNames(auth.policies, 'policies'),
    hasNoDefaultPolicy: auth.hasNoDefaultPolicy,
    metadata: decodeMap(auth.metadata),
    periodSeconds: toSeconds(auth.period),
    explicitMaxTtlSeconds: toSeconds(auth.explicitMaxTtl),
    numUses: Number(auth.numUses),
    boundCidrs: checkNames(auth.boundCidrs, 'bound CIDRs'),
    tokenType,
    alias: auth.alias && decodeAlias(auth.alias),
    groupAliases: checkItems(auth.groupAliases, 'group aliases').map(decodeAlias),
  };
}

function decodeAlias({ name, metadata, customMetadata }: AliasMessage): PluginAlias {
  checkNames([name], 'an alias');
  return { name, metadata: decodeMap(metadata), customMetadata: decodeMap(customMetadata) };
}

function decodeMap(entries: MapMessage): StringMap {
  checkNames(
    entries.flatMap(({ key, value }) => [key, value]),
    'metadata',
  );
  if (entries.some(({ key }) => key === '__proto__')) throw new WireError('metadata has the key __proto__');
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
}

function checkItems<T>(items: readonly T[], what: string): readonly T[] {
  if (items.length > responseItemsMax) throw new WireError(`${what} has more than ${responseItemsMax} items`);
  return items;
}

/** Rounds up, because 0 would select the mount's TTL. Vault treats a negative duration like 0. */
function toSeconds(nanoseconds: bigint): number {
  return nanoseconds <= 0n ? 0 : Number((nanoseconds + 999_999_999n) / 1_000_000_000n);
}

function parseData(text: string, what: string): JsonObject | undefined {
  if (text === '' || text === 'null') return undefined;
  checkJsonSize(text, what);
  let parsed: unknown;
  try {
    parsed = parseExactJson(text);
  } catch {
    throw new WireError(`${what} is not JSON`);
  }
  if (!isJsonObject(parsed)) throw new WireError(`${what} is not a JSON object`);
  return parsed;
}

/** Checks the depth and the number of values in one pass, before the text is parsed. */
function checkJsonSize(text: string, what: string): void {
  let depth = 0;
  let values = 0;
  let isInString = false;
  for (let index = 0; index < text.length; index++) {
    const character = text[index];
    if (character === '"') isInString = !isInString;
    else if (isInString) index += character === '\\' ? 1 : 0;
    else if (character === '}' || character === ']') depth -= 1;
    else if (character === ',' || character === '{' || character === '[') {
      depth += character === ',' ? 0 : 1;
      values += 1;
      if (depth > responseJsonDepthMax) throw new WireError(`${what} nests deeper than ${responseJsonDepthMax} levels`);
      if (values > responseJsonValuesMax) throw new WireError(`${what} has more than ${responseJsonValuesMax} values`);
    }
  }
}
