import { BlockList, isIP } from 'node:net';
import type { Address } from '@lockstep/client/addresses';
import type { SelectProxy } from '@lockstep/client/proxy-tunnel';
import { createLocalError } from '../program/failure.ts';
import type { Terminal } from '../program/terminal.ts';

type Environment = Terminal['environment'];

/**
 * Selects the proxy for a node as Vault's CLI does: its own variables override the standard ones, with their
 * exceptions.
 */
export function selectNodeProxy(own: Environment, standard: Environment = own): SelectProxy {
  return (address) =>
    parseProxy(own, ['LOCKSTEP_PROXY_ADDR', 'VAULT_PROXY_ADDR', 'VAULT_HTTP_PROXY']) ??
    selectStandardProxy(standard)(address);
}

/** Selects a proxy by `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, with the rules of golang.org/x/net/http/httpproxy. */
export function selectStandardProxy(environment: Environment): SelectProxy {
  const exceptions = `127.0.0.0/8,::1,${environment['NO_PROXY'] || environment['no_proxy'] || ''}`.toLowerCase();
  return (address) => {
    const host = address.host.toLowerCase();
    if (host === 'localhost' || exceptions.split(',').some((entry) => matches(entry.trim(), { ...address, host })))
      return undefined;
    return parseProxy(environment, address.isPlain ? ['HTTP_PROXY', 'http_proxy'] : ['HTTPS_PROXY', 'https_proxy']);
  };
}

function parseProxy(environment: Environment, names: readonly string[]): URL | undefined {
  const name = names.find((candidate) => Boolean(environment[candidate]));
  if (name === undefined) return undefined;
  const value = environment[name] ?? '';
  const text = value.includes('://') ? value : `http://${value}`;
  if (/^https?:/i.test(text) && URL.canParse(text)) return new URL(text);
  // The value may have a password.
  throw createLocalError(
    `${name} must be an http:// or https:// URL`,
    'To connect directly, unset it, or list the address in NO_PROXY.',
  );
}

/**
 * An entry is `*`, a network, or an address or domain with an optional port. `.example.com` matches only subdomains.
 */
function matches(entry: string, { host, port, isIp }: Address): boolean {
  if (entry === '*') return true;
  const [, name = entry, entryPort = port] = /^\[(.+)\]:(\d+)$/.exec(entry) ?? /^([^:]+):(\d+)$/.exec(entry) ?? [];
  if (name === '' || Number(entryPort) !== port) return false;
  if (isIp) return isInNetwork(host, name);
  const domain = name.replace(/^\*\./, '.');
  return domain.startsWith('.') ? host.endsWith(domain) : `.${host}`.endsWith(`.${domain}`);
}

function isInNetwork(host: string, network: string): boolean {
  const [family, bitsMax] = isIP(host) === 6 ? (['ipv6', 128] as const) : (['ipv4', 32] as const);
  const [, first = '', bits = bitsMax] = /^([^/]+)(?:\/(\d+))?$/.exec(network) ?? [];
  if (isIP(first) !== isIP(host) || Number(bits) > bitsMax) return false;
  const list = new BlockList();
  list.addSubnet(first, Number(bits), family);
  return list.check(host, family);
}
