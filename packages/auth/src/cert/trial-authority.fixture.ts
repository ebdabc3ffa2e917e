import { randomBytes } from 'node:crypto';
import { writeCrl } from '@lockstep/x509/crl';
import { type Der, encode, octetString, oid, sequence, utf8String } from '@lockstep/x509/der';
import {
  authorityConstraints,
  authorityKeyIdentifier,
  locations,
  subjectKeyIdentifier,
} from '@lockstep/x509/extensions';
import { type OcspAnswer, readOcspRequest, writeOcspResponse } from '@lockstep/x509/ocsp';
import { type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { pem } from '@lockstep/x509/pem';
import { keyIdentifier } from '@lockstep/x509/public-key';
import { drawSerial } from '@lockstep/x509/serials';
import { signatureAlgorithm, signingKey } from '@lockstep/x509/sign-der';
import { subjectName } from '@lockstep/x509/subject';
import { trialKey } from '@lockstep/x509/trial-csr.fixture';
import { writeCertificate } from '@lockstep/x509/write-certificate';

const dayMs = 86_400_000;

interface Wanted {
  readonly commonName: string;
  readonly isAuthority?: boolean;
  readonly pathLength?: number;
  readonly extensions?: readonly Der[];
  readonly ocspServer?: string;
}

/** A test certificate with its private key. It can sign certificates, CRLs and OCSP responses. */
export class TrialAuthority {
  readonly der: Buffer;
  readonly parsed: ParsedCertificate;
  readonly #key: ReturnType<typeof signingKey>;
  readonly #nowMs: number;

  constructor(der: Buffer, key: ReturnType<typeof signingKey>, nowMs: number) {
    this.der = der;
    this.parsed = parseCertificate(der, 'certificate');
    this.#key = key;
    this.#nowMs = nowMs;
  }

  static async root(commonName: string, nowMs: number): Promise<TrialAuthority> {
    return await make({ commonName, isAuthority: true }, nowMs);
  }

  get pem(): string {
    return pem('CERTIFICATE', this.der);
  }

  async issue(wanted: Wanted): Promise<TrialAuthority> {
    return await make(wanted, this.#nowMs, this);
  }

  async crl(
    revoked: readonly TrialAuthority[],
    nextUpdateMs: number,
    thisUpdateMs: number = this.#nowMs,
  ): Promise<string> {
    const entries = revoked.map(({ parsed: { serial } }) =>
      encode(sequence(Buffer.concat([Buffer.from([0x02, serial.length / 2]), Buffer.from(serial, 'hex')]), utcTime)),
    );
    const content = {
      issuer: this.parsed.subject,
      thisUpdateMs,
      nextUpdateMs,
      entries: Buffer.concat(entries),
      extensions: [],
    };
    return pem('X509 CRL', await writeCrl(content, this.#key, signatureAlgorithm(this.#key.record)));
  }

  /** Signs an OCSP response that reports `status` for every certificate in the request. */
  ocsp(request: Uint8Array, status: OcspAnswer['status'], hasNextUpdate = true): Buffer {
    const { questions, nonce } = readOcspRequest(request);
    const content = {
      responder: this.parsed,
      answers: questions.map((asked) => ({ asked, status })),
      nowMs: this.#nowMs,
      untilMs: hasNextUpdate ? this.#nowMs + dayMs : undefined,
      nonce,
    };
    return writeOcspResponse(content, this.#key, signatureAlgorithm(this.#key.record));
  }

  get signer(): ReturnType<typeof signingKey> {
    return this.#key;
  }
}

const utcTime = Buffer.concat([Buffer.from([0x17, 13]), Buffer.from('260101000000Z')]);

async function make(wanted: Wanted, nowMs: number, issuer?: TrialAuthority): Promise<TrialAuthority> {
  const { publicKey, pkcs8 } = await trialKey({ type: 'ec', bits: 256 });
  const own = signingKey({ type: 'ec', bits: 256, pkcs8 });
  const subject = encode(subjectName([], { commonName: wanted.commonName, serialNumber: undefined, userIds: [] }));
  const urls = {
    issuingCertificates: [],
    crlDistributionPoints: [],
    ocspServers: wanted.ocspServer === undefined ? [] : [wanted.ocspServer],
    deltaCrlDistributionPoints: [],
  };
  const content = {
    serial: drawSerial(randomBytes),
    issuer: issuer?.parsed.subject ?? subject,
    subject,
    notBeforeMs: nowMs - dayMs,
    notAfterMs: nowMs + dayMs * 30,
    spki: publicKey.spki,
    extensions: [
      subjectKeyIdentifier(keyIdentifier(publicKey)),
      ...(issuer === undefined ? [] : [authorityKeyIdentifier(issuer.parsed.subjectKeyId)]),
      ...(wanted.isAuthority === true ? [authorityConstraints(wanted.pathLength)] : []),
      ...locations(urls),
      ...(wanted.extensions ?? []),
    ],
  };
  const signer = issuer?.signer ?? own;
  return new TrialAuthority(writeCertificate(content, signer, signatureAlgorithm(signer.record)), own, nowMs);
}

/** Builds an X.509 extension with a UTF8String value. */
export function textExtension(dotted: string, text: string): Der {
  return sequence(oid(dotted), octetString(encode(utf8String(text))));
}
