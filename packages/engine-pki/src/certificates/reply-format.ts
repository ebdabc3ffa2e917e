// Formats an issued certificate as PEM, base64 DER or a PEM bundle.
import type { JsonObject } from '@lockstep/contract/json';
import type { KeyPair } from '@lockstep/x509/generate-key';
import { encodePkcs12KeyStore } from '@lockstep/x509/pkcs12';
import { encodePem } from '@lockstep/x509/pem';
import { formatSerial } from '@lockstep/x509/serials';
import type { OutputFormatParams } from './issue-fields.ts';
import type { ParsedIssuer } from '../issuers/load-issuer.ts';

export interface IssuanceResult {
  readonly certificate: Buffer;
  /** Serial number in lower-case hex. */
  readonly serial: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly issuer: ParsedIssuer;
  /** Generated key pair, if any. The private key is returned only in this response. */
  readonly key: KeyPair | undefined;
  /** Password and salt, if a PKCS #12 file was requested. */
  readonly keyStore: Pkcs12Options | undefined;
}

export interface Pkcs12Options {
  readonly password: string;
  readonly salt: Uint8Array;
}

export function formatIssuance(issuance: IssuanceResult, options: OutputFormatParams): JsonObject {
  const { issuer, certificate } = issuance;
  const links = options.remove_roots_from_chain ? issuer.chain.filter((link) => !link.isRoot) : issuer.chain;
  const key = issuance.key === undefined ? undefined : selectKeyEncoding(issuance.key, options);
  const common = {
    serial_number: formatSerial(issuance.serial),
    not_before: issuance.notBeforeMs / 1000,
    expiration: issuance.notAfterMs / 1000,
    ...(issuance.key === undefined ? {} : { private_key_type: issuance.key.publicKey.type }),
    ...buildPkcs12Field(issuance),
  };
  if (options.format === 'der')
    return {
      ...common,
      certificate: certificate.toString('base64'),
      issuing_ca: base64(issuer.record.certificate),
      ...(links.length === 0 ? {} : { ca_chain: links.map(({ der }) => base64(der)) }),
      ...(key === undefined ? {} : { private_key: key.der.toString('base64') }),
    };
  const text = encodePem('CERTIFICATE', certificate);
  const keyText = key === undefined ? undefined : encodePem(key.label, key.der);
  const bundle = [...(keyText === undefined ? [] : [keyText]), text, ...links.map((link) => link.pem)];
  return {
    ...common,
    certificate: options.format === 'pem_bundle' ? bundle.join('\n') : text,
    issuing_ca: issuer.pem,
    ...(links.length === 0 ? {} : { ca_chain: links.map((link) => link.pem) }),
    ...(keyText === undefined ? {} : { private_key: keyText }),
  };
}

function buildPkcs12Field({ certificate, issuer, key, keyStore }: IssuanceResult): JsonObject {
  if (key === undefined || keyStore === undefined) return {};
  const certificates = [certificate, ...issuer.chain.map(({ der }) => der)];
  return { pkcs12: encodePkcs12KeyStore({ pkcs8: key.pkcs8, certificates, ...keyStore }).toString('base64') };
}

function selectKeyEncoding(
  key: KeyPair,
  options: OutputFormatParams,
): { readonly label: string; readonly der: Buffer } {
  return options.private_key_format === 'pkcs8' ? { label: 'PRIVATE KEY', der: key.pkcs8 } : key.traditional;
}

const base64 = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');
