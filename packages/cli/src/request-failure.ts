import { CliConnectionError, CliEmptyResultError, CliError, CliTlsError, remoteErrorExitCode } from './failure.ts';
import type { ClientSettings } from './settings.ts';
import { describeTokenSource } from './token-source.ts';

interface FailedRequest {
  readonly request: string;
  readonly status: number;
  readonly code: string;
  readonly field: string;
  readonly subcode: string;
}

/** Builds the error for a request that a node rejected, with a hint for the next step. */
export function buildRequestFailure(
  { request, status, code, field, subcode }: FailedRequest,
  errors: readonly unknown[],
  settings: ClientSettings,
): CliError {
  const lines = errors.length === 0 ? [notFoundText(status)] : errors.map((item) => `* ${String(item)}`);
  const namespace = settings.namespace === '' ? '' : `Namespace: ${settings.namespace}\n`;
  const message = `${namespace}${request}\nCode: ${status}${code === '' ? '' : ` (${code}${field === '' ? '' : `, field ${field}`})`}. Errors:\n\n${lines.join('\n')}`;
  return new (status === 404 && errors.length === 0 ? CliEmptyResultError : CliError)(
    remoteErrorExitCode,
    message,
    loginHint(request, status) ?? namespaceHint(subcode) ?? refusalHint(status, code, settings),
    { status, field: field === '' ? undefined : field },
  );
}

function notFoundText(status: number): string {
  return status === 404 ? '* not found' : '* no reason given';
}

/** Returns a troubleshooting hint for a login request that failed with status 403. */
function loginHint(request: string, status: number): string | undefined {
  const [, mount] = /\/v1\/auth\/(.+?)\/login(?:\/|$)/.exec(request) ?? [];
  return mount === undefined || status !== 403
    ? undefined
    : `Is the method mounted at auth/${mount}/? Use -path for another mount path.`;
}

function namespaceHint(subcode: string): string | undefined {
  return subcode === 'unknown-namespace'
    ? 'Check -namespace and LOCKSTEP_NAMESPACE, BAO_NAMESPACE or VAULT_NAMESPACE. lockstep namespace scan lists the namespaces.'
    : undefined;
}

function refusalHint(status: number, code: string, settings: ClientSettings): string | undefined {
  if (status === 403) return denialHint(settings);
  if (code === 'sealed') return 'Unseal the node: lockstep unseal.';
  if (code === 'namespace-locked') return 'Unlock it with its key: lockstep namespace unlock.';
  if (code === 'not-initialized') return 'Initialize the cluster once: lockstep init.';
  if (code === 'no-leader') return 'The cluster has no quorum: run lockstep status on each node.';
  if (code === 'disk-full') return 'See docs/operations/disk.md. Reads, deletes and revocations still work.';
  if (code === 'outcome-unknown') return 'The request may or may not have been applied: read before you try again.';
  if (status === 404) return 'Run lockstep list to see the existing paths.';
  return undefined;
}

function denialHint(settings: ClientSettings): string {
  const source = describeTokenSource(settings);
  if (settings.token === undefined) return source;
  return settings.namespace === ''
    ? `${source}\nThe token's policies do not allow it, it has expired, or it belongs to another namespace: lockstep token lookup shows which.`
    : `${source}\nA token works only in its own namespace and below: lockstep token lookup shows it, and the token's policies.`;
}

export function createConnectionError(message: string, { address }: ClientSettings): CliError {
  const tlsHint = /ECONNREFUSED|ENOTFOUND/.test(message) ? undefined : findTlsHint(message);
  if (tlsHint !== undefined) return new CliTlsError(remoteErrorExitCode, message, tlsHint);
  const hint = /ECONNREFUSED/.test(message)
    ? `Is a node running at ${address}? Set LOCKSTEP_ADDR or --address for another.`
    : 'Set LOCKSTEP_ADDR or --address to a node that can be reached.';
  return new CliConnectionError(remoteErrorExitCode, message, hint);
}

function findTlsHint(message: string): string | undefined {
  if (/EPROTO|wrong version number|packet length/i.test(message))
    return 'The node may speak plain HTTP: try an address with http://.';
  if (/self.signed|unable to (get|verify)|issuer|SELF_SIGNED/i.test(message))
    return "The node's certificate is signed by an authority that is not known here: set LOCKSTEP_CACERT or --ca-cert to its certificate.";
  if (/altnames|Hostname\/IP/i.test(message))
    return 'The certificate is for another name: use that name in the address, or set LOCKSTEP_TLS_SERVER_NAME.';
  if (/has.expired|not.yet.valid/i.test(message))
    return "Renew the node's certificate, or correct this machine's clock.";
  return /certificate|CERT_|ERR_SSL|SSL routines/.test(message)
    ? "Check the node's TLS settings and LOCKSTEP_CACERT."
    : undefined;
}
