import { hash } from 'node:crypto';
import { statSync } from 'node:fs';
import { parseAddress } from '@lockstep/client/addresses';
import type { Operation } from '@lockstep/client/client';
import { quoteWord, shell } from '@lockstep/contract/command-line';
import { selectGatewayHeaders } from './gateway-headers.ts';
import type { ClientSettings } from './settings.ts';
import { sudoPaths } from './sudo-paths.generated.ts';
import { defaultPort } from './token-source.ts';

/** A request that is described instead of sent. */
export interface PreviewedRequest {
  readonly operation: Operation;
  /** The API path, without `/v1/`. */
  readonly path: string;
  readonly method: string;
  /** The URL's path and query. */
  readonly target: string;
  readonly headers: { readonly [name: string]: string };
  readonly body: string | undefined;
}

/** Formats the output of `--output-curl-string` or `--output-policy`. */
export function formatRequestPreview(request: PreviewedRequest, settings: ClientSettings): string {
  return settings.preview === 'policy' ? formatPolicy(request) : formatCurlCommand(request, settings);
}

function formatPolicy({ operation, path }: PreviewedRequest): string {
  const bare = path.replace(/\/+$/, '');
  const needsSudo = sudoPaths.some(([candidate, template]) => candidate === operation && matches(template, bare));
  const capabilities = [
    ...(operation === 'write' ? ['create', 'update'] : [operation]),
    ...(needsSudo ? ['sudo'] : []),
  ];
  return `path ${JSON.stringify(bare)} {\n  capabilities = [${capabilities.map((name) => `"${name}"`).join(', ')}]\n}\n`;
}

/** Matches a path against an OpenAPI template. A parameter may span segments. */
function matches(template: string, path: string): boolean {
  return new RegExp(`^${template.replaceAll(/\{\w+\}/g, '.+')}$`).test(path);
}

function formatCurlCommand({ method, target, headers, body }: PreviewedRequest, settings: ClientSettings): string {
  const { address, caFile, certFile, keyFile, skipVerify, serverName } = settings;
  const pin = settings.pinnedKey?.export({ type: 'spki', format: 'der' });
  const { isPlain, host, port, pathPrefix } = parseAddress(address, defaultPort);
  const ownHost = host.includes(':') ? `[${host}]` : host;
  const urlHost = isPlain ? ownHost : (serverName ?? ownHost);
  const option = (name: string, value: string | undefined): readonly string[] =>
    value === undefined ? [] : [name, quoteWord(value)];
  const words = [
    'curl',
    ...option('-X', method === 'GET' ? undefined : method),
    ...(skipVerify ? ['--insecure'] : []),
    ...(pin === undefined ? [] : [`--insecure --pinnedpubkey sha256//${hash('sha256', pin, 'base64')}`]),
    ...option(caFile !== undefined && statSync(caFile).isDirectory() ? '--capath' : '--cacert', caFile),
    ...option('--proxy', settings.selectProxy(parseAddress(address, defaultPort))?.origin),
    ...option('--cert', certFile),
    ...option('--key', keyFile),
    ...option('--connect-to', urlHost === ownHost ? undefined : `::${ownHost}:${port}`),
    ...Object.entries(headers).flatMap(([name, value]) => {
      if (name === 'X-Vault-Token') return ['-H', formatTokenHeader(value, settings)];
      return name === 'X-Lockstep-Timeout' ? [] : option('-H', `${name}: ${value}`);
    }),
    ...Object.keys(selectGatewayHeaders(settings) ?? {}).flatMap((name) => ['-H', formatGatewayHeader(name)]),
    ...option('-d', body),
    quoteWord(`${isPlain ? 'http' : 'https'}://${urlHost}:${port}${pathPrefix}${target}`),
  ];
  return `${words.join(' ')}\n`;
}

/** Leaves the secret value to a variable that is named after the header. */
function formatGatewayHeader(name: string): string {
  return `"${name}: $${name.toUpperCase().replaceAll('-', '_')}"`;
}

/** Lets the shell look up the token, so that the command can be shared. */
function formatTokenHeader(token: string, { tokenSource: source, address }: ClientSettings): string {
  if (source.kind === 'variable') return `"X-Vault-Token: $${source.name}"`;
  if (source.kind !== 'stored') return quoteWord(`X-Vault-Token: ${token}`);
  // With both options, the command prints no token if the context has since been given another address.
  const command = shell`lockstep print token --context=${source.context ?? ''} --address=${address}`;
  return `"X-Vault-Token: $(${command})"`;
}
