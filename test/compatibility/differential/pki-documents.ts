// Describes the certificates, CRLs, CSRs and keys in a response, without the parts that are random or depend on the
// time.
import { hash } from 'node:crypto';
import { isObject } from '@lockstep/contract/fields';
import { decodeOid } from '@lockstep/x509/der';
import { DerReader } from '@lockstep/x509/der-reader';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const pemBlock = /-----BEGIN ([A-Z0-9 ]+)-----\n((?:[A-Za-z0-9+/]{64}\n)*[A-Za-z0-9+/=]{1,64}\n)-----END \1-----/g;

/** Returns one line for each property of each document in `value`, and for the text around the PEM blocks. */
export function describeDocuments(name: string, value: unknown): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item, at) => describeDocuments(`${name}[${at}]`, item));
  if (isObject(value)) return Object.entries(value).flatMap(([key, item]) => describeDocuments(`${name}.${key}`, item));
  if (typeof value !== 'string') return [];
  if (/^M[A-Za-z0-9+/]{60,}=*$/.test(value)) return describeDer(name, Buffer.from(value, 'base64'));
  if (!value.includes('-----BEGIN')) return [];
  return [
    `${name} is ${JSON.stringify(value.replaceAll(pemBlock, '<$1>'))}`,
    ...[...value.matchAll(pemBlock)].flatMap(([, , base64 = ''], at) =>
      describeDer(`${name}#${at}`, Buffer.from(base64, 'base64')),
    ),
  ];
}

function describeDer(name: string, der: Uint8Array): readonly string[] {
  const outer = new DerReader(der, name).enter(0x30);
  if (outer.peek !== 0x30) return [`${name} is a private key of version ${hex(outer.next(0x02).content)}`];
  const signed = outer.enter(0x30);
  const isCertificate = signed.optional(0xa0) !== undefined;
  // The serial number of a certificate, or the version of a CSR (0) or CRL (1).
  const number = hex(signed.next(0x02).content);
  const lines = isCertificate
    ? describeCertificate(signed)
    : number === '00'
      ? describeCsr(signed)
      : describeCrl(signed);
  return [`algorithm ${hex(outer.next(0x30).content)}`, ...lines].map((line) => `${name} ${line}`);
}

function describeCertificate(reader: DerReader): readonly string[] {
  reader.next(0x30);
  const issuer = describeName(reader);
  const validity = describeLifetime(reader.enter(0x30));
  const subject = describeName(reader);
  const key = reader.enter(0x30);
  const keyType = hex(key.next(0x30).content);
  const keyHash = hash('sha1', key.bitString());
  // Only Lockstep writes the requester's links, as a dnQualifier in subjectDirectoryAttributes.
  const extensions = describeExtensions(reader.enter(0xa3).enter(0x30)).filter(
    (line) => !/^extension 2\.5\.29\.9 optional \w{8,16}060355042e/.test(line),
  );
  return [
    `issuer ${issuer}`,
    `subject ${subject}`,
    validity,
    `key ${keyType}`,
    ...extensions.map((line) => line.replace(keyHash, '<SHA-1 of the key>')),
  ];
}

function describeCsr(reader: DerReader): readonly string[] {
  const lines = [`subject ${describeName(reader)}`, `key ${hex(reader.enter(0x30).next(0x30).content)}`];
  const attributes = reader.enter(0xa0);
  if (attributes.isAtEnd) return lines;
  const request = attributes.enter(0x30);
  request.next(0x06);
  return [...lines, ...describeExtensions(request.enter(0x31).enter(0x30))];
}

function describeCrl(reader: DerReader): readonly string[] {
  reader.next(0x30);
  const lines = [`issuer ${describeName(reader)}`, describeLifetime(reader)];
  const entries = reader.peek === 0x30 ? reader.enter(0x30) : undefined;
  let count = 0;
  for (; entries?.isAtEnd === false; count++) entries.next(0x30);
  // The servers number their CRLs differently.
  const extensions = describeExtensions(reader.enter(0xa0).enter(0x30)).map((line) =>
    line.replace(/^(extension 2\.5\.29\.2[07] \w+) .*/, '$1'),
  );
  return [...lines, `entries ${count}`, ...extensions];
}

/** Rounds to ten seconds, because OpenBao reads its clock once for each of the two times. */
const describeLifetime = (reader: DerReader): string =>
  `lifetime ${Math.round((-reader.time() + reader.time()) / 10_000) * 10} s`;

/** Includes each attribute's string type, because some verifiers compare names by their bytes. */
const describeName = (reader: DerReader): string =>
  JSON.stringify(Buffer.from(reader.next(0x30).content).toString('latin1'));

function describeExtensions(list: DerReader): readonly string[] {
  const lines: string[] = [];
  while (!list.isAtEnd) {
    const extension = list.enter(0x30);
    const id = decodeOid(extension.next(0x06).whole);
    const kind = extension.optional(0x01) === undefined ? 'optional' : 'critical';
    lines.push(`extension ${id} ${kind} ${hex(extension.next(0x04).content)}`);
  }
  return lines;
}
