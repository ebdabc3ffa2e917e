// Parses the signed request of a login. The client is unauthenticated and controls every byte, so only a
// GetCallerIdentity request passes, and only its validated parts are sent to STS (CVE-2020-16250). The request is a
// credential: no error quotes a value from it.
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { tryParseJson } from '@lockstep/contract/json';
import type { AwsClientConfig } from './facts.generated.ts';
import { signedRequestHeadersMax } from './limits.ts';
import { formatRegionalStsEndpoint, globalStsEndpoint, isRegion, isStsHost } from '@lockstep/aws-api/sts-hosts';

/** The login fields that describe the signed request. The URL and the body are in base64. */
export interface SignedRequestFields {
  readonly iam_http_request_method: string;
  readonly iam_request_url: string;
  readonly iam_request_body: string;
  /** A JSON object, as text or in base64. */
  readonly iam_request_headers: string;
}

/** A validated GetCallerIdentity request. The client cannot choose the origin or the path of `url`. */
export interface SignedRequest {
  readonly method: 'GET' | 'POST';
  readonly url: string;
  readonly headers: { readonly [name: string]: string };
  readonly body: string;
}

type RequestRules = Pick<AwsClientConfig, 'allowedHeaders' | 'serverId' | 'stsEndpoint' | 'usesClientRegion'>;
type NamedValues = ReadonlyMap<string, string>;

const serverIdHeader = 'x-vault-aws-iam-server-id';
const signatureNames = [
  'x-amz-algorithm',
  'x-amz-content-sha256',
  'x-amz-credential',
  'x-amz-date',
  'x-amz-security-token',
  'x-amz-signature',
  'x-amz-signedheaders',
  'x-amz-user-agent',
];
/** Headers that STS needs even if the signature does not cover them. All other unsigned headers are dropped. */
const requiredHeaders = ['authorization', 'content-type', 'date', 'x-amz-date', 'x-amz-security-token'];
/** Headers that would change how STS or a proxy frames, decodes or routes the request. */
const forbiddenHeader =
  /^(?:connection|content-encoding|expect|forwarded|keep-alive|te|trailer|transfer-encoding|upgrade|proxy-.*|x-(?:forwarded|http-method|original|rewrite).*)$/;
const bodyPattern =
  /^(?:Action=GetCallerIdentity(?:&Version=[\d-]{10})?|Version=[\d-]{10}&Action=GetCallerIdentity)&?$/;
const authorizationPattern =
  /^AWS4-[A-Z\d-]+ Credential=([\w/-]+), ?SignedHeaders=([a-z\d;_.-]+), ?Signature=[\da-f]+$/;

/**
 * Validates a request that is signed with AWS Signature Version 4, in its headers or its query. STS verifies the
 * signature itself.
 *
 * @throws {LockstepError} `invalid-input` if it is not a GetCallerIdentity request that the mount's rules allow.
 */
export function parseSignedRequest(fields: SignedRequestFields, rules: RequestRules): SignedRequest {
  const method = fields.iam_http_request_method;
  if (method !== 'GET' && method !== 'POST') throw fieldError('iam_http_request_method', 'must be GET or POST');
  const url = URL.parse(decodeBase64('iam_request_url', fields.iam_request_url));
  if (url?.pathname !== '/') throw fieldError('iam_request_url', 'must be a URL such as https://sts.amazonaws.com/');
  const allowedNames = [...signatureNames, ...rules.allowedHeaders.map((name) => name.toLowerCase())];
  const query = parseQuery(method, url, allowedNames);
  const body = decodeBase64('iam_request_body', fields.iam_request_body);
  if (method === 'POST' ? !bodyPattern.test(body) : body !== '')
    throw fieldError('iam_request_body', 'must be Action=GetCallerIdentity&Version=2011-06-15, or empty for GET');
  const headers = parseHeaders(fields.iam_request_headers);
  const { region, signedHeaders } = parseSignature(headers, query);
  const sent = new Map([...headers].filter(([name]) => signedHeaders.includes(name) || requiredHeaders.includes(name)));
  validateHeaders({ given: headers, sent }, allowedNames, body);
  validateServerId(rules.serverId, headers, signedHeaders);
  const endpoint = selectEndpoint(rules, region);
  // The signature covers the host for which the client signed, which can differ from the endpoint.
  const host = url.host.toLowerCase();
  if (!isStsHost(host) && host !== new URL(endpoint).host)
    throw fieldError('iam_request_url', "must name an STS host or the mount's sts_endpoint");
  const search = [...query].map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join('&');
  return {
    method,
    url: `${endpoint.replace(/\/?$/, '/')}${search === '' ? '' : `?${search}`}`,
    headers: { accept: 'text/xml', ...Object.fromEntries(sent), host },
    body,
  };
}

function decodeBase64(field: string, text: string): string {
  // Some clients wrap lines.
  if (!/^[A-Za-z\d+/\r\n]*(?:=[\r\n]*){0,2}$/.test(text)) throw fieldError(field, 'must be in base64');
  return Buffer.from(text, 'base64').toString();
}

function parseQuery(method: SignedRequest['method'], url: URL, allowedNames: readonly string[]): NamedValues {
  const parameters = [...url.searchParams];
  if (method === 'POST') {
    if (parameters.length > 0) throw fieldError('iam_request_url', 'must have no query if the method is POST');
    return new Map();
  }
  const names = parameters.map(([name]) => name.toLowerCase());
  if (new Set(names).size < names.length) throw fieldError('iam_request_url', 'must not repeat a parameter');
  const allowed = ['action', 'version', 'x-amz-expires', ...allowedNames.filter((name) => name.startsWith('x-amz-'))];
  if (parameters.some(([name]) => !/^[\w-]+$/.test(name) || !allowed.includes(name.toLowerCase())))
    throw fieldError('iam_request_url', 'must have no parameters except Action, Version and those of the signature');
  const query = new Map(parameters);
  if (query.get('Action') !== 'GetCallerIdentity')
    throw fieldError('iam_request_url', 'must have Action=GetCallerIdentity if the method is GET');
  return query;
}

/** Returns the headers by lower-case name. A repeated header is rejected, because STS might read another value. */
function parseHeaders(text: string): NamedValues {
  const field = 'iam_request_headers';
  const given = tryParseJson(text.trimStart().startsWith('{') ? text : decodeBase64(field, text));
  if (!isObject(given)) throw fieldError(field, 'must be a JSON object, as text or in base64');
  const entries = Object.entries(given);
  if (entries.length > signedRequestHeadersMax)
    throw fieldError(field, `must have at most ${signedRequestHeadersMax} headers`);
  const headers = new Map<string, string>();
  for (const [name, values] of entries) {
    const [value, ...others]: readonly unknown[] = Array.isArray(values) ? values : [values];
    if (others.length > 0 || headers.has(name.toLowerCase())) throw fieldError(field, 'must not repeat a header');
    const content = typeof value === 'number' ? String(value) : value;
    if (!/^[\w.-]{1,128}$/.test(name) || typeof content !== 'string' || /[^ -~]/.test(content))
      throw fieldError(field, 'must have names and values in printable ASCII');
    headers.set(name.toLowerCase(), content.trim());
  }
  return headers;
}

/** Reads the one signature of the request. With two, STS could verify another one than this code inspects. */
function parseSignature(
  headers: NamedValues,
  query: NamedValues,
): { readonly region: string; readonly signedHeaders: readonly string[] } {
  const authorization = headers.get('authorization');
  const isPresigned = [...query.keys()].some((name) => /^x-amz-(?:algorithm|credential|sign)/i.test(name));
  const [, credential, signed] = isPresigned
    ? ['', query.get('X-Amz-Credential'), query.get('X-Amz-SignedHeaders')]
    : (authorizationPattern.exec(authorization ?? '') ?? []);
  if (credential === undefined || signed === undefined || (isPresigned && authorization !== undefined))
    throw new LockstepError(
      'invalid-input',
      'the request must have exactly one AWS Signature Version 4, in the Authorization header or in the query',
    );
  return { region: credential.split('/')[2] ?? '', signedHeaders: signed.split(';') };
}

function validateHeaders(
  { given, sent }: { readonly given: NamedValues; readonly sent: NamedValues },
  allowedNames: readonly string[],
  body: string,
): void {
  const field = 'iam_request_headers';
  const unlisted = [...given.keys()].find((name) => name.startsWith('x-amz-') && !allowedNames.includes(name));
  if (unlisted !== undefined)
    throw fieldError(field, `must not contain ${unlisted}, unless allowed_sts_header_values lists it`);
  const forbidden = [...sent.keys()].find((name) => forbiddenHeader.test(name));
  if (forbidden !== undefined) throw fieldError(field, `must not contain ${forbidden}`);
  if (Number(sent.get('content-length') ?? body.length) !== body.length || /\D/.test(sent.get('content-length') ?? ''))
    throw fieldError(field, 'must have the Content-Length of the body');
  const type = sent.get('content-type');
  if (type !== undefined && !/^application\/x-www-form-urlencoded(?:; ?charset=utf-8)?$/i.test(type))
    throw fieldError(field, 'must have the Content-Type application/x-www-form-urlencoded');
}

/** Rejects a request that was signed for another server, which could otherwise replay it here. */
function validateServerId(serverId: string, headers: NamedValues, signedHeaders: readonly string[]): void {
  if (serverId === '') return;
  const fail = (problem: string): never => {
    throw new LockstepError('invalid-input', `error validating X-Vault-AWS-IAM-Server-ID header: ${problem}`);
  };
  if (!headers.has(serverIdHeader)) fail('the header is missing');
  if (headers.get(serverIdHeader) !== serverId) fail("the value differs from the mount's iam_server_id_header_value");
  if (!signedHeaders.includes(serverIdHeader)) fail('the signature does not cover the header');
}

function selectEndpoint({ stsEndpoint, usesClientRegion }: RequestRules, region: string): string {
  if (!usesClientRegion) return stsEndpoint || globalStsEndpoint;
  if (!isRegion(region)) throw new LockstepError('invalid-input', 'the signature does not name a valid AWS region');
  return formatRegionalStsEndpoint(region);
}
