// Validators for the DNS-01, HTTP-01 and TLS-ALPN-01 challenges.
import { lookup, Resolver } from 'node:dns/promises';
import { isIP } from 'node:net';
import { connect } from 'node:tls';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { DerReader } from '@lockstep/x509/der-reader';
import { ipBytes, isWithin, type Network, networkOf } from '@lockstep/x509/general-names';
import { acmeIdentifier } from '@lockstep/x509/oids';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { challengeAnswerMax, challengeTimeoutMs, redirectsMax } from './limits.ts';
import type { AcmeConfig } from '../facts.generated.ts';

export interface Proof {
  /** Hostname or IP address to validate. */
  readonly name: string;
  readonly isAddress: boolean;
  readonly token: string;
  /** Expected key authorization (RFC 8555 §8.1). `digest` is its SHA-256 hash. */
  readonly wanted: string;
  readonly digest: Buffer;
  readonly config: AcmeConfig;
  /** Aborts when the validation attempt times out. */
  readonly signal: AbortSignal;
}

/** ACME error type and detail of a failed validation. */
export interface NoProof {
  readonly type: string;
  readonly detail: string;
}
const no = (type: string, detail: string): NoProof => ({ type, detail });

export async function lookAtDns({ name, digest, config }: Proof): Promise<NoProof | undefined> {
  const record = `_acme-challenge.${name}`;
  try {
    const found = await resolverOf(config).resolveTxt(record);
    const wanted = digest.toString('base64url');
    if (found.some((parts) => parts.join('') === wanted)) return undefined;
    return no('incorrectResponse', `the TXT records of ${record} do not have the expected value`);
  } catch (cause) {
    return no('dns', `${record} has no TXT record${codeOf(cause)}`);
  }
}

function resolverOf({ dnsResolver }: AcmeConfig): Resolver {
  const resolver = new Resolver({ timeout: challengeTimeoutMs / 4, tries: 2 });
  if (dnsResolver !== '') resolver.setServers([dnsResolver]);
  return resolver;
}

/** Formats the system error code. Omits the error message, which could reveal details of the internal network. */
function codeOf(cause: unknown): string {
  const isCoded = cause instanceof Error && 'code' in cause && typeof cause.code === 'string';
  return isCoded ? ` (${String(cause.code)})` : '';
}

export async function lookAtHttp(call: Call, proof: Proof): Promise<NoProof | undefined> {
  let url = new URL(`http://${hostOf(proof.name)}/.well-known/acme-challenge/${proof.token}`);
  for (let hop = 0; hop <= redirectsMax && !proof.signal.aborted; hop++) {
    // A redirect could target the node's internal network or another service's port.
    if (url.protocol !== 'http:' || url.port !== '')
      return no('connection', `${url.origin} does not use http on port 80`);
    const address = await addressOf(url.hostname.replaceAll(/[[\]]/g, ''), proof.config);
    if (typeof address !== 'string') return address;
    const pinned = `http://${hostOf(address)}${url.pathname}${url.search}`;
    try {
      const headers = { host: url.host, accept: '*/*' };
      const bounds = { answerBytesMax: challengeAnswerMax, timeoutMs: challengeTimeoutMs };
      const answer = await call.fetch(pinned, { headers, ...bounds });
      const location = answer.status >= 300 && answer.status < 400 ? answer.headers.get('location') : null;
      const next = location === null ? null : URL.parse(location, url.href);
      if (next === null) return await checkAnswer(answer, url, proof);
      url = next;
    } catch (cause) {
      if (!(cause instanceof LockstepError)) throw cause;
      return no('connection', `no response from ${url.host}`);
    }
  }
  return no('connection', `${proof.name} redirects more than ${redirectsMax} times`);
}

const hostOf = (address: string): string => (address.includes(':') ? `[${address}]` : address);

async function checkAnswer(answer: Response, url: URL, { wanted }: Proof): Promise<NoProof | undefined> {
  if (answer.status !== 200) return no('unauthorized', `${url.href} returned status ${answer.status}`);
  const isRight = (await answer.text()).trimEnd() === wanted;
  return isRight ? undefined : no('incorrectResponse', `${url.href} does not have the expected content`);
}

/** Resolves a name to an allowed IP address. Callers connect to that address, which prevents DNS rebinding. */
async function addressOf(name: string, config: AcmeConfig): Promise<string | NoProof> {
  let found: readonly string[];
  try {
    found = isIP(name) === 0 ? await resolved(name, config) : [name];
  } catch (cause) {
    return no('dns', `${name} has no address${codeOf(cause)}`);
  }
  const allowed = found.find((address) => mayLeadTo(address, config));
  return allowed ?? no('connection', `${name} resolves to an address that is not allowed for challenges`);
}

async function resolved(name: string, config: AcmeConfig): Promise<readonly string[]> {
  if (config.dnsResolver === '') return (await lookup(name, { all: true })).map(({ address }) => address);
  const resolver = resolverOf(config);
  const [four, six] = await Promise.allSettled([resolver.resolve4(name), resolver.resolve6(name)]);
  const found = [four, six].flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
  if (found.length === 0 && four.status === 'rejected') throw four.reason;
  return found;
}

/**
 * Networks blocked by default to prevent SSRF: loopback, link-local, cloud metadata, multicast and reserved addresses.
 */
const forbidden: readonly Network[] = [
  '0.0.0.0/8',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '224.0.0.0/3',
  'fe80::/10',
  'ff00::/8',
  // Azure, Alibaba, AWS and Google metadata services outside the link-local ranges.
  '168.63.129.16/32',
  '100.100.100.200/32',
  'fd00:ec2::/32',
  'fd20:ce::/32',
  // IPv6 ranges that embed an IPv4 address: IPv4-compatible (RFC 4291, also covers ::1), NAT64 (RFC 6052, 8215) and
  // 6to4 (RFC 3056).
  '::/96',
  '64:ff9b::/96',
  '64:ff9b:1::/48',
  '2002::/16',
]
  .map(networkOf)
  .filter((network) => network !== undefined);

function mayLeadTo(address: string, { challengeNetworks }: AcmeConfig): boolean {
  const bytes = ipBytes(address);
  if (bytes === undefined) return false;
  if (challengeNetworks.length === 0) return !forbidden.some((network) => isWithin(bytes, network));
  return challengeNetworks.some((text) => {
    const network = networkOf(text);
    return network !== undefined && isWithin(bytes, network);
  });
}

/**
 * Checks that the certificate served for the `acme-tls/1` protocol contains the key authorization digest (RFC 8737).
 */
export async function lookAtTls(proof: Proof): Promise<NoProof | undefined> {
  const address = await addressOf(proof.name, proof.config);
  if (typeof address !== 'string') return address;
  const servername = proof.isAddress ? arpaName(address) : proof.name;
  const shown = await shownCertificate({ host: address, servername }, proof.signal);
  if (shown === undefined) return no('tls', `${proof.name} presented no certificate for acme-tls/1 on port 443`);
  return hasDigest(shown, proof) ? undefined : no('incorrectResponse', `${proof.name} presented an incorrect challenge certificate`);
}

function shownCertificate(
  to: { readonly host: string; readonly servername: string },
  signal: AbortSignal,
): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    // The challenge certificate is self-signed, so only its content is checked.
    const socket = connect({ ...to, port: 443, ALPNProtocols: ['acme-tls/1'], rejectUnauthorized: false });
    const end = (certificate?: Buffer): void => {
      resolve(certificate);
      socket.destroy();
    };
    socket.setTimeout(challengeTimeoutMs, () => end());
    // The idle timeout alone would not stop a peer that sends bytes slowly.
    signal.addEventListener('abort', () => end(), { once: true });
    socket.on('error', () => end());
    socket.on('close', () => end());
    socket.on('secureConnect', () =>
      end(socket.alpnProtocol === 'acme-tls/1' ? socket.getPeerCertificate().raw : undefined),
    );
  });
}

function hasDigest(der: Buffer, { name, isAddress, digest }: Proof): boolean {
  try {
    const { extensions, names } = parseCertificate(der, 'certificate');
    const extension = extensions.find(({ id }) => acmeIdentifier.equals(id));
    if (extension === undefined || names.length !== 1 || names[0]?.toLowerCase() !== name) return false;
    const reader = new DerReader(extension.der, 'certificate').enter(0x30);
    reader.next(0x06);
    const isCritical = reader.optional(0x01)?.content[0] === 0xff;
    return isCritical && digest.equals(reader.enter(0x04).next(0x04).content) && (isAddress || names.length === 1);
  } catch (cause) {
    if (cause instanceof LockstepError) return false;
    throw cause;
  }
}

/** Converts an IP address to its reverse DNS name, for use in SNI (RFC 8738 §6). */
function arpaName(address: string): string {
  const bytes = ipBytes(address) ?? new Uint8Array(0);
  if (bytes.length === 4) return `${[...bytes].toReversed().join('.')}.in-addr.arpa`;
  return `${Buffer.from(bytes).toString('hex').split('').toReversed().join('.')}.ip6.arpa`;
}
