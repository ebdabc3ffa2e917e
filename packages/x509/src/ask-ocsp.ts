// The asker's side of the Online Certificate Status Protocol (RFC 6960): requests written, answers read strictly and verified.
import { hash } from 'node:crypto';
import { encode, integerOfBytes, octetString, sequence, derNull } from './der.ts';
import { DerReader } from './der-reader.ts';
import { ocspQuestionsMax } from './limits.ts';
import * as oids from './oids.ts';
import { isIssuedBy, type ParsedCertificate, parseCertificate, publicKeyOf } from './parse-certificate.ts';
import { parsePathCertificate } from './path/path-certificate.ts';
import { algorithmOf, isSignature } from './sign-der.ts';

/** One certificate, by its issuer and its serial (lower-case hex). */
export interface OcspQuestion {
  readonly issuer: ParsedCertificate;
  readonly serial: string;
}

/** What a responder says, and until when that may be gone by. */
export interface OcspStatus {
  readonly status: 'good' | 'revoked' | 'unknown';
  readonly thisUpdateMs: number;
  /** Undefined where there is always newer information. */
  readonly nextUpdateMs: number | undefined;
}

const what = 'OCSP response';

/** By SHA-1, which every responder knows; it only names the issuer. */
export function writeOcspRequest(question: OcspQuestion): Buffer {
  return encode(sequence(sequence(sequence(sequence(certificateId(question))))));
}

function certificateId({ issuer, serial }: OcspQuestion) {
  return sequence(
    sequence(oids.sha1, derNull),
    octetString(hash('sha1', issuer.subject, 'buffer')),
    octetString(hash('sha1', issuer.publicKey.raw, 'buffer')),
    integerOfBytes(Buffer.from(serial, 'hex')),
  );
}

/**
 * What the response says of the certificate. Refuses one that is signed neither by its issuer, nor by whom that one has appointed
 * (§4.2.2.2), nor by one of `alsoTrusted` or whom those have appointed.
 */
export function readOcspResponse(
  der: Uint8Array,
  question: OcspQuestion,
  { alsoTrusted, nowMs }: { readonly alsoTrusted: readonly ParsedCertificate[]; readonly nowMs: number },
): OcspStatus {
  const basic = basicResponse(der);
  const tbs = basic.next(0x30);
  const algorithm = algorithmOf(basic.next(0x30).whole);
  const signature = basic.bitString();
  const sent = basic.peek === 0xa0 ? certificatesIn(basic.enter(0xa0).enter(0x30)) : [];
  basic.finish();
  const authorities = [question.issuer, ...alsoTrusted];
  const appointed = sent.filter(
    (one) =>
      nowMs >= one.notBeforeMs &&
      nowMs < one.notAfterMs &&
      isForOcsp(one) &&
      authorities.some((authority) => isIssuedBy(one, authority)),
  );
  const isGenuine =
    algorithm !== undefined &&
    [...authorities, ...appointed].some(
      (signer) =>
        signer.publicKey.type === algorithm.type &&
        isSignature(signature, { over: tbs.whole, key: publicKeyOf(signer, what), algorithm }),
    );
  if (!isGenuine) return basic.refuse('it is not signed by the issuer, or by whom that one has appointed');
  return statusIn(basic.inside(tbs), question);
}

function basicResponse(der: Uint8Array): DerReader {
  const outer = new DerReader(der, what);
  const response = outer.enter(0x30);
  outer.finish();
  const status = response.next(0x0a).content[0];
  if (status !== 0) return response.refuse(`the responder refuses: ${status}`);
  const bytes = response.enter(0xa0).enter(0x30);
  if (!oids.ocspBasic.equals(bytes.next(0x06).whole)) return bytes.refuse('it is of an unknown kind');
  return bytes.inside(bytes.next(0x04)).enter(0x30);
}

function certificatesIn(list: DerReader): readonly ParsedCertificate[] {
  const found: ParsedCertificate[] = [];
  while (!list.isAtEnd && found.length < ocspQuestionsMax) found.push(parseCertificate(list.next(0x30).whole, what));
  return found;
}

function isForOcsp({ der }: ParsedCertificate): boolean {
  return parsePathCertificate(der, what).purposes?.has(oids.ocspSigning.toString('hex')) === true;
}

function statusIn(tbs: DerReader, question: OcspQuestion): OcspStatus {
  tbs.optional(0xa0);
  // Whoever the responder calls itself: the signature has said it.
  tbs.any();
  tbs.time();
  const list = tbs.enter(0x30);
  const wanted = encode(certificateId(question));
  while (!list.isAtEnd) {
    const single = list.enter(0x30);
    const isAsked = wanted.equals(single.next(0x30).whole);
    const tag = single.any().tag;
    const thisUpdateMs = single.time();
    const nextUpdateMs = single.peek === 0xa0 ? single.enter(0xa0).time() : undefined;
    if (isAsked) {
      const status = tag === 0x80 ? 'good' : tag === 0xa1 ? 'revoked' : 'unknown';
      return { status, thisUpdateMs, nextUpdateMs };
    }
  }
  return list.refuse('it is about another certificate');
}
