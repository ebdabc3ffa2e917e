// Looking at what a client shows to prove a name: in the DNS, over HTTP, in a TLS handshake.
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
  /** A host's name or an address. */
  readonly name: string;
  readonly isAddress: boolean;
  readonly token: string;
  /** The key authorization (RFC 8555 §8.1), and its SHA-256. */
  readonly wanted: string;
  readonly digest: Buffer;
  readonly config: AcmeConfig;
  /** Aborts when the look has taken its time. */
  readonly signal: AbortSignal;
}

/** Why it is no proof: an ACME error's type and detail. */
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

/** A system's code for what failed, never its text: that may tell of the network here. */
function codeOf(cause: unknown): string {
  const isCoded = cause instanceof Error && 'code' in cause && typeof cause.code === 'string';
  return isCoded ? ` (${String(cause.code)})` : '';
}

export async function lookAtHttp(call: Call, proof: Proof): Promise<NoProof | undefined> {
  let url = new URL(`http://${hostOf(proof.name)}/.well-known/acme-challenge/${proof.token}`);
  for (let hop = 0; hop <= redirectsMax && !proof.signal.aborted; hop++) {
    // A redirect could lead into this node's own network, or to another service's port.
    if (url.protocol !== 'http:' || url.port !== '')
      return no('connection', `${url.origin} is not at port 80 over http`);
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
      return no('connection', `no answer from ${url.host}`);
    }
  }
  return no('connection', `${proof.name} redirects more than ${redirectsMax} times`);
}

const hostOf = (address: string): string => (address.includes(':') ? `[${address}]` : address);

async function checkAnswer(answer: Response, url: URL, { wanted }: Proof): Promise<NoProof | undefined> {
  if (answer.status !== 200) return no('unauthorized', `${url.href} answers with status ${answer.status}`);
  const isRight = (await answer.text()).trimEnd() === wanted;
  return isRight ? undefined : no('incorrectResponse', `${url.href} does not have the expected content`);
}

/** Where the name leads: the address that is then connected to, so that nothing resolves otherwise in between. */
async function addressOf(name: string, config: AcmeConfig): Promise<string | NoProof> {
  let found: readonly string[];
  try {
    found = isIP(name) === 0 ? await resolved(name, config) : [name];
  } catch (cause) {
    return no('dns', `${name} has no address${codeOf(cause)}`);
  }
  const allowed = found.find((address) => mayLeadTo(address, config));
  return allowed ?? no('connection', `${name} leads to an address that challenges may not lead to`);
}

async function resolved(name: string, config: AcmeConfig): Promise<readonly string[]> {
  if (config.dnsResolver === '') return (await lookup(name, { all: true })).map(({ address }) => address);
  const resolver = resolverOf(config);
  const [four, six] = await Promise.allSettled([resolver.resolve4(name), resolver.resolve6(name)]);
  const found = [four, six].flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
  if (found.length === 0 && four.status === 'rejected') throw four.reason;
  return found;
}

/** This machine, its link, where clouds keep their metadata, and what is no host: no stranger's name may lead a node there. */
const forbidden: readonly Network[] = [
  '0.0.0.0/8',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '224.0.0.0/3',
  'fe80::/10',
  'ff00::/8',
  // Metadata of Azure, Alibaba, AWS and Google at addresses that are not of the link.
  '168.63.129.16/32',
  '100.100.100.200/32',
  'fd00:ec2::/32',
  'fd20:ce::/32',
  // IPv6 that stands for an IPv4 address: compatible (RFC 4291), NAT64 (RFC 6052, 8215), 6to4 (RFC 3056). ::1 is among the first.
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

/** RFC 8737: a certificate that says the digest, shown to who asks for `acme-tls/1`. */
export async function lookAtTls(proof: Proof): Promise<NoProof | undefined> {
  const address = await addressOf(proof.name, proof.config);
  if (typeof address !== 'string') return address;
  const servername = proof.isAddress ? arpaName(address) : proof.name;
  const shown = await shownCertificate({ host: address, servername }, proof.signal);
  if (shown === undefined) return no('tls', `${proof.name} shows no certificate for acme-tls/1 at port 443`);
  return hasDigest(shown, proof) ? undefined : no('incorrectResponse', `${proof.name} shows another certificate`);
}

function shownCertificate(
  to: { readonly host: string; readonly servername: string },
  signal: AbortSignal,
): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    // It proves a name by what it says, not by who signed it.
    const socket = connect({ ...to, port: 443, ALPNProtocols: ['acme-tls/1'], rejectUnauthorized: false });
    const end = (certificate?: Buffer): void => {
      resolve(certificate);
      socket.destroy();
    };
    socket.setTimeout(challengeTimeoutMs, () => end());
    // A byte now and then is no silence.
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

/** An address as a name that SNI can carry (RFC 8738 §6). */
function arpaName(address: string): string {
  const bytes = ipBytes(address) ?? new Uint8Array(0);
  if (bytes.length === 4) return `${[...bytes].toReversed().join('.')}.in-addr.arpa`;
  return `${Buffer.from(bytes).toString('hex').split('').toReversed().join('.')}.ip6.arpa`;
}
