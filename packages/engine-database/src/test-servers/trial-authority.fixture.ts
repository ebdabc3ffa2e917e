import { randomBytes } from 'node:crypto';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  authorityConstraints,
  authorityUsage,
  leafConstraints,
  subjectAltName,
  subjectKeyIdentifier,
} from '@lockstep/x509/extensions';
import { noNames } from '@lockstep/x509/general-names';
import { generateKey } from '@lockstep/x509/generate-key';
import { pem } from '@lockstep/x509/pem';
import { keyIdentifier } from '@lockstep/x509/public-key';
import { drawSerial } from '@lockstep/x509/serials';
import { signatureAlgorithm, signingKey } from '@lockstep/x509/sign-der';
import { subjectName } from '@lockstep/x509/subject';
import { writeCertificate } from '@lockstep/x509/write-certificate';

/** A PEM certificate and its private key. */
export interface KeyWithCertificate {
  readonly certificate: string;
  readonly key: string;
}

export interface ServerTls extends KeyWithCertificate {
  readonly ca: string;
}

export interface TrialAuthority extends KeyWithCertificate {
  /** Issues a certificate for a server on `localhost` or a client named `commonName`. */
  readonly issue: (commonName: string) => Promise<KeyWithCertificate>;
}

const spec = { type: 'ec', bits: 256 } as const;
const hourMs = 3_600_000;

export async function trialAuthority(): Promise<TrialAuthority> {
  const draw = (): ReturnType<typeof generateKey> =>
    generateKey({ random: randomBytes, offload: () => expectNoOffload() }, spec);
  const authority = await draw();
  const signer = signingKey({ ...spec, pkcs8: authority.pkcs8 });
  const name = (commonName: string): ReturnType<typeof subjectName> =>
    subjectName([], { commonName, serialNumber: undefined, userIds: [] });
  const sign = async (commonName: string, isAuthority: boolean): Promise<KeyWithCertificate> => {
    const { publicKey, pkcs8 } = isAuthority ? authority : await draw();
    const own = isAuthority
      ? [authorityConstraints(undefined), authorityUsage]
      : [leafConstraints, subjectAltName({ ...noNames, dns: ['localhost'] }, { isSubjectEmpty: false })];
    const content = {
      serial: drawSerial(randomBytes),
      issuer: name('trial authority'),
      subject: name(commonName),
      notBeforeMs: Date.now() - hourMs,
      notAfterMs: Date.now() + 24 * hourMs,
      spki: publicKey.spki,
      extensions: [...own, subjectKeyIdentifier(keyIdentifier(publicKey))],
    };
    const certificate = writeCertificate(content, signer, signatureAlgorithm(signer.record));
    return { certificate: `${pem('CERTIFICATE', certificate)}\n`, key: `${pem('PRIVATE KEY', pkcs8)}\n` };
  };
  return { ...(await sign('trial authority', true)), issue: (commonName) => sign(commonName, false) };
}

function expectNoOffload(): never {
  throw new Error('EC key generation must not use a worker');
}

/** Writes the CA certificate, server certificate and key, and returns their paths in that order. */
export function writeTls(
  folder: string,
  tls: ServerTls,
  { isForAll }: { readonly isForAll: boolean } = { isForAll: false },
): readonly [string, string, string] {
  const write = (name: string, text: string): string => {
    const path = join(folder, name);
    writeFileSync(path, text, { mode: 0o600 });
    if (isForAll) chmodSync(path, 0o644);
    return path;
  };
  return [write('ca.pem', tls.ca), write('server.pem', tls.certificate), write('server.key', tls.key)];
}
