// Recognizes a response that a login proxy, a firewall or another virtual host has sent in place of a node.
// A node sends its epoch with each response. Vault does not, and a proxy may remove the header, so a response without
// it counts as the server's if it has the form that the API has at that path.
import type { IncomingHttpHeaders } from 'node:http';
import { parseObject } from './endpoints/endpoint-list.ts';
import { epochHeader } from './epoch-tracker.ts';

interface Response {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** A JSON response has one of these fields, except at `bareJsonPaths`. */
const envelopeFields = ['request_id', 'data', 'auth', 'wrap_info', 'warnings', 'errors', 'help'];
/** The responses of `sys/init`, `sys/seal-status` and `sys/unseal` have one of these fields instead. */
const sealFields = ['initialized', 'sealed', 'root_token'];
const bareJsonPaths =
  /(^|\/)(sys\/(health|leader|generate-root|rekey|rotate|metrics|internal\/specs|storage\/raft\/join)|\.well-known|acme\/directory|oidc\/provider|oidc\/introspect|trust_bundle)\b/;
/** The paths that return certificates, CRLs, keys, metrics, logs and snapshots as they are. */
const rawPaths =
  /\/(ca|ca_chain|crl|unified-crl|delta|pem|der|raw|public_key)$|(^|\/)(ocsp|trust_bundle|sys\/(metrics|monitor|pprof|storage\/raft\/snapshot))\b/;

/**
 * Reports whether a response cannot come from the API.
 *
 * @param path - The request's API path, without `/v1/`.
 */
export function isForeignResponse({ status, headers, body }: Response, path: string): boolean {
  if (epochHeader in headers || 'x-lockstep-error' in headers || status === 204 || status === 304) return false;
  if (!hasJsonType(headers)) return status !== 200 || isForeignContent(headers) || !rawPaths.test(path);
  const fields = parseObject(body.toString('utf8'));
  if ([...envelopeFields, ...sealFields].some((name) => name in fields)) return false;
  // sys/health reports the node's state with its status.
  return status === 200 ? !bareJsonPaths.test(path) : path !== 'sys/health';
}

/** Reports whether the headers alone show that a body is a web page of another server. */
export function isForeignContent(headers: IncomingHttpHeaders): boolean {
  return !(epochHeader in headers) && /html/i.test(headers['content-type'] ?? '');
}

/** A gateway may add a charset to the type. */
export function hasJsonType(headers: IncomingHttpHeaders): boolean {
  return /^application\/json(;|$)/.test(headers['content-type'] ?? '');
}
