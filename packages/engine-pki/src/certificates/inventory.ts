// Searches stored certificates through indexes, so the cost of a page does not depend on the total number of
// certificates.
import type { Call } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { parseDuration } from '@lockstep/contract/duration';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import type { ReadableState } from '@lockstep/contract/state';
import { ipBytes, ipText } from '@lockstep/x509/general-names';
import { findIssuer } from '../issuers/load-issuer.ts';
import {
  certificateKey,
  certificatePrefix,
  endingFrom,
  foldedName,
  inventoryKey,
  inventoryOf,
  inventoryPrefix,
  namePrefix,
  tailOf,
} from '../keys.ts';
import { inventoryPage, nameLengthMax, uriLengthMax } from '../limits.ts';
import { type Certificate, certificateCodec } from '../facts.generated.ts';
import { parseTime } from './validity.ts';

export interface SearchValues {
  readonly name: string;
  readonly issuer: string;
  readonly role: string;
  readonly expires_before: string;
  readonly expires_after: string;
}
const text = (max: number, description: string): FieldSpec<string> => textField({ default: '', max, description });
export const searchFields: { readonly [K in keyof SearchValues]: FieldSpec<SearchValues[K]> } = {
  name: text(uriLengthMax, 'filter by name; a leading dot matches the domain and its subdomains'),
  issuer: text(nameLengthMax, 'filter by issuer: a name, an ID, or "default"'),
  role: text(nameLengthMax, 'filter by role; - matches certificates issued without a role'),
  expires_before: text(64, 'match certificates that expire before this time (RFC 3339) or duration from now, such as 24h'),
  expires_after: text(64, 'match certificates that expire after this time (RFC 3339) or duration from now'),
};

/** A parsed search query. Times are in Unix seconds. */
interface Search {
  /** Name in its index encoding, without a leading dot. */
  readonly name: string;
  readonly isBelow: boolean;
  /** Name as it appears in certificates, in lower case. */
  readonly whole: string;
  readonly issuerId: string | undefined;
  readonly role: string | undefined;
  readonly before: number;
  readonly after: number;
}

export interface Candidate {
  /** Serial number in lower-case hex. */
  readonly serial: string;
  /** Certificate record; undefined if it does not match the query. */
  readonly certificate: Certificate | undefined;
}

/** Yields candidates in the order of the most suitable index, starting after the serial number `after`. */
export async function* search(call: Call, values: SearchValues, after: string): AsyncGenerator<Candidate> {
  const { state } = call;
  const asked = searchOf(call, values);
  const last = after === '' ? undefined : recordOf(state, after);
  if (after !== '' && last === undefined && !isEverything(asked))
    throw fieldError('after', 'must be the serial of a certificate that is still stored');
  for await (const serial of serials(state, asked, last === undefined ? undefined : { serial: after, ...last })) {
    const certificate = recordOf(state, serial);
    yield { serial, certificate: certificate !== undefined && fits(certificate, asked) ? certificate : undefined };
  }
}

function searchOf(call: Call, values: SearchValues): Search {
  const found = values.issuer === '' ? undefined : findIssuer(call.state, values.issuer);
  if (values.issuer !== '' && found === undefined) throw fieldError('issuer', `${values.issuer} is not known`);
  const isBelow = values.name.startsWith('.');
  const name = isBelow ? values.name.slice(1) : values.name;
  const ip = ipBytes(name);
  const whole = (ip === undefined ? name : ipText(ip)).toLowerCase();
  return {
    name: whole === '' ? '' : foldedName(whole),
    isBelow,
    whole,
    issuerId: found?.id,
    role: values.role === '' ? undefined : values.role,
    before:
      values.expires_before === '' ? Number.MAX_SAFE_INTEGER : seconds(call, 'expires_before', values.expires_before),
    after: values.expires_after === '' ? 0 : seconds(call, 'expires_after', values.expires_after),
  };
}

function seconds(call: Call, field: string, text: string): number {
  const isTime = /^\d{4}-/.test(text);
  return Math.floor((isTime ? parseTime(field, text) : call.now + parseDuration(field, text) * 1000) / 1000);
}

function recordOf(state: ReadableState, serial: string): Certificate | undefined {
  const stored = state.get(certificateKey(serial));
  return stored === undefined ? undefined : certificateCodec.decode(stored);
}

const isEverything = ({ name, issuerId, role, before, after }: Search): boolean =>
  name === '' && issuerId === undefined && role === undefined && after === 0 && before === Number.MAX_SAFE_INTEGER;

type Last = Certificate & { readonly serial: string };

function serials(state: ReadableState, asked: Search, last: Last | undefined): AsyncGenerator<string> {
  if (isEverything(asked)) return bySerial(state, last?.serial ?? '');
  return asked.name === '' ? byIssuerAndRole(state, asked, last) : byName(state, asked, last);
}

async function* bySerial(state: ReadableState, after: string): AsyncGenerator<string> {
  const from = after === '' ? certificatePrefix : `${certificateKey(after)}\0`;
  for await (const key of keysFrom(state, certificatePrefix, from)) yield key.slice(certificatePrefix.length);
}

async function* keysFrom(state: ReadableState, prefix: string, from: string): AsyncGenerator<string> {
  let at = from;
  for (;;) {
    const keys = await state.keys({ prefix, from: at, limit: inventoryPage });
    yield* keys;
    const end = keys.at(-1);
    if (end === undefined || keys.length < inventoryPage) return;
    at = `${end}\0`;
  }
}

/** Scans the name index. A certificate with several matching names is yielded once, at the first of them. */
async function* byName(state: ReadableState, asked: Search, last: Last | undefined): AsyncGenerator<string> {
  const prefixes = asked.isBelow
    ? [`${namePrefix}${asked.name}/`, `${namePrefix}${asked.name}.`]
    : [`${namePrefix}${asked.name}/`];
  const at = last === undefined ? undefined : `${namePrefix}${firstName(last, asked) ?? ''}/${last.serial}`;
  for (const prefix of prefixes.toSorted()) {
    if (at !== undefined && at > prefix && !at.startsWith(prefix)) continue;
    const from = at?.startsWith(prefix) === true ? `${at}\0` : prefix;
    for await (const key of keysFrom(state, prefix, from)) {
      const { serial } = tailOf(key);
      const record = asked.isBelow ? recordOf(state, serial) : undefined;
      const folded = key.slice(namePrefix.length, key.lastIndexOf('/'));
      if (record === undefined || firstName(record, asked) === folded) yield serial;
    }
  }
}

function firstName({ names }: Certificate, { name, isBelow }: Search): string | undefined {
  const folded = names.map(foldedName).filter((own) => own === name || (isBelow && own.startsWith(`${name}.`)));
  return folded.toSorted()[0];
}

/** Scans the inventory by issuer, then role, then expiry time. */
async function* byIssuerAndRole(state: ReadableState, asked: Search, last: Last | undefined): AsyncGenerator<string> {
  const prefix = asked.issuerId === undefined ? inventoryPrefix : `${inventoryPrefix}${asked.issuerId}/`;
  let from = last === undefined ? prefix : `${inventoryKey(last.issuerId, last.role, last)}\0`;
  for (;;) {
    const [key] = await state.keys({ prefix, from, limit: 1 });
    if (key === undefined) return;
    const [, issuerId = '', role = ''] = key.split('/');
    const group = inventoryOf(issuerId, role);
    const begin = `${inventoryOf(issuerId, asked.role ?? role)}${endingFrom(asked.after)}`;
    if (asked.role !== undefined && role !== asked.role) {
      // Seek forward to the requested role, or to the next issuer if the scan has passed it.
      from = key < begin ? begin : `${inventoryPrefix}${issuerId}0`;
      continue;
    }
    for await (const found of keysFrom(state, group, key < begin ? begin : key)) {
      const { serial, notAfterSeconds } = tailOf(found);
      if (notAfterSeconds >= asked.before) break;
      yield serial;
    }
    from = `${group.slice(0, -1)}0`;
  }
}

function fits(certificate: Certificate, asked: Search): boolean {
  const { issuerId, role, notAfterSeconds, names } = certificate;
  if (asked.issuerId !== undefined && issuerId !== asked.issuerId) return false;
  if (asked.role !== undefined && role !== asked.role) return false;
  if (notAfterSeconds >= asked.before || notAfterSeconds < asked.after) return false;
  if (asked.name === '') return true;
  // Compare the full names, because the index truncates long ones.
  return names.some((name) => {
    const own = name.toLowerCase();
    return own === asked.whole || (asked.isBelow && own.endsWith(`.${asked.whole}`));
  });
}
