import { type Call, type Decision, type Expect, type Route, routesOf, unchanged } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { memoise } from '@lockstep/contract/state';
import { readCrl } from '@lockstep/x509/crl';
import { canonicalName } from '@lockstep/x509/path/distinguished-name';
import type { PathCertificate } from '@lockstep/x509/path/path-certificate';
import { pemBlocks } from '@lockstep/x509/pem';
import { roleNameField } from '../roles/role-name.ts';
import { type CertFact, type StoredCrl, storedCrlCodec } from './facts.generated.ts';
import { crlEditionKey, crlKey, crlPrefix } from './keys.ts';
import { answerMsMax, crlBytesMax, crlRefreshMsMax, crlRefreshMsMin, crlsMax } from './limits.ts';
import { verifyCrl } from './verify-crl.ts';

const route = routesOf<CertFact>();

/** Parses a stored CRL into its issuer and set of serials. The result is cached until the CRL changes. */
const revokedIn = memoise((stored) => {
  const { issuer, entries } = readCrl(storedCrlCodec.decode(stored).der, 'crl');
  return { issuerName: canonicalName(issuer), serials: new Set(entries.map(({ serial }) => serial)) };
});

/** Loads the mount's CRLs. Returns a revocation check and the expectation that the CRLs are unchanged. */
export async function revocations(
  call: Call,
): Promise<{ readonly isRevoked: (one: PathCertificate) => boolean; readonly unchanged: Expect }> {
  // Capture the version first, so that a CRL written during the read invalidates the decision.
  const edition = unchanged(call.state, crlEditionKey);
  const keys = await call.state.keys({ prefix: crlPrefix, limit: crlsMax });
  const lists = keys.flatMap((key) => {
    const stored = call.state.get(key);
    return stored === undefined ? [] : [revokedIn(stored)];
  });
  return {
    isRevoked: ({ issuerName, serial }) =>
      lists.some((list) => list.issuerName === issuerName && list.serials.has(serial)),
    unchanged: edition,
  };
}

/** Returns the DER bytes of a CRL supplied as DER or as one PEM block. */
function crlDer(bytes: Uint8Array): Uint8Array {
  const text = Buffer.from(bytes).toString('latin1');
  const [block] = text.includes('-----BEGIN') ? pemBlocks(text, 'crl') : [];
  const der = block?.der ?? bytes;
  if (der.length > crlBytesMax) throw fieldError('crl', `must be at most ${crlBytesMax} bytes of DER`);
  return der;
}

async function fetched(call: Call, url: string): Promise<Uint8Array> {
  const answer = await call.fetch(url, {
    timeoutMs: answerMsMax,
    answerBytesMax: 2 * crlBytesMax,
    headers: { accept: 'application/pkix-crl' },
  });
  if (!answer.ok) throw new LockstepError('unavailable', `${url} returned status ${answer.status}`);
  return new Uint8Array(await answer.arrayBuffer());
}

function buildCrlFact(
  call: Call,
  of: Pick<StoredCrl, 'name' | 'url'> & { readonly bytes: Uint8Array },
): CertFact & StoredCrl {
  const der = crlDer(of.bytes);
  const { issuer, nextUpdateMs } = readCrl(der, 'crl');
  // Rejects a malformed name now, instead of at every login.
  canonicalName(issuer);
  const soonest = call.now + crlRefreshMsMin;
  const next = Math.min(Math.max(nextUpdateMs ?? soonest, soonest), call.now + crlRefreshMsMax);
  return { type: 'crlStored', name: of.name, url: of.url, der, refreshMs: of.url === '' ? 0 : next };
}

async function writeCrl(
  call: Call,
  fields: { readonly name: string; readonly crl: string; readonly url: string },
): Promise<Decision<CertFact>> {
  const { name, url } = fields;
  if (fields.crl === '' && url === '')
    throw new LockstepError('invalid-input', "one of 'crl' or 'url' must be provided");
  if (call.state.get(crlKey(name)) === undefined) {
    const others = await call.state.keys({ prefix: crlPrefix, limit: crlsMax });
    if (others.length >= crlsMax) throw new LockstepError('invalid-input', `a mount has at most ${crlsMax} CRLs`);
  }
  const bytes = fields.crl === '' ? await fetched(call, url) : Buffer.from(fields.crl, 'latin1');
  const fact = buildCrlFact(call, { name, url, bytes });
  const warnings = fields.crl === '' ? await verifyCrl(call, fact.der) : [];
  return {
    facts: [fact],
    expects: [unchanged(call.state, crlKey(name))],
    reply: warnings.length === 0 ? {} : { warnings },
  };
}

/** Refetches a CRL from its URL. The previous CRL stays in effect until the fetch succeeds. */
export async function refreshCrl(call: Call, key: string): Promise<Decision<CertFact>> {
  const present = call.state.get(key);
  if (present === undefined) return { reply: {} };
  const { name, url, der } = storedCrlCodec.decode(present);
  const expects = [unchanged(call.state, key)];
  const fact = buildCrlFact(call, { name, url, bytes: await fetched(call, url) });
  await verifyCrl(call, fact.der, der);
  return { facts: [fact], expects, reply: {} };
}

function requireCrl(call: Call, name: string): StoredCrl {
  const present = call.state.get(crlKey(name));
  if (present === undefined) throw new LockstepError('invalid-input', `no such CRL ${name}`);
  return storedCrlCodec.decode(present);
}

const named = { name: roleNameField };

export const crlRoutes: readonly Route<CertFact>[] = [
  route({
    operation: 'list',
    path: 'crls',
    summary: 'List CRLs',
    fields: {},
    handle: async (call) => {
      const keys = await call.state.keys({ prefix: crlPrefix, limit: crlsMax });
      if (keys.length === 0) throw new LockstepError('not-found', '');
      return { reply: { data: { keys: keys.map((key) => key.slice(crlPrefix.length)) } } };
    },
  }),
  route({
    operation: 'write',
    path: 'crls/:name',
    summary: 'Add or replace a CRL, inline or by URL',
    fields: {
      ...named,
      crl: textField({ description: 'PEM-encoded CRL', default: '', max: 2 * crlBytesMax }),
      url: textField({ description: 'URL from which the CRL is periodically fetched', default: '' }),
    },
    handle: writeCrl,
  }),
  route({
    operation: 'read',
    path: 'crls/:name',
    summary: 'Read the serial numbers in a CRL',
    fields: named,
    handle: (call, { name }) => {
      const { der, url, refreshMs } = requireCrl(call, name);
      const serials = readCrl(der, 'crl').entries.map(({ serial }) => [BigInt(`0x${serial}`).toString(), {}] as const);
      const cdp = url === '' ? {} : { cdp: { url, valid_until: new Date(refreshMs).toISOString() } };
      return { reply: { data: { ...(serials.length === 0 ? {} : { serials: Object.fromEntries(serials) }), ...cdp } } };
    },
  }),
  route({
    operation: 'delete',
    path: 'crls/:name',
    summary: 'Delete a CRL',
    fields: named,
    handle: (call, { name }) => {
      requireCrl(call, name);
      return { facts: [{ type: 'crlDeleted', name }], reply: {} };
    },
  }),
];
