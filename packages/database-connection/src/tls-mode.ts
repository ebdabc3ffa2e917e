import type { ConnectionOptions } from 'node:tls';
import { fieldError } from '@lockstep/contract/errors';
import { readEnumUrlParameter } from './url-parts.ts';

/**
 * TLS policy of a connection. `preferred` falls back to plaintext if the server does not support TLS. `direct` starts
 * the handshake without an SSLRequest message.
 */
export type TlsMode =
  | { readonly kind: 'off' }
  | { readonly kind: 'preferred' | 'required' | 'direct'; readonly options: ConnectionOptions };

/** PEM values of `tls_ca`, `tls_certificate` and `private_key`. Each is empty if unset. */
export interface TlsFields {
  readonly ca: string;
  readonly certificate: string;
  readonly privateKey: string;
}

/** Builds the TLS policy from libpq's parameters. Throws `invalid-input` for a requirement that it cannot enforce. */
export function parseTlsMode(parameters: ReadonlyMap<string, string>, fields: TlsFields): TlsMode {
  readEnumUrlParameter(parameters, 'gssencmode', ['prefer', 'disable']);
  const mode = readSslMode(parameters, fields);
  const isOptional = mode === 'disable' || mode === 'allow' || mode === 'prefer';
  const isDirect = readEnumUrlParameter(parameters, 'sslnegotiation', ['postgres', 'direct']) === 'direct';
  if (isDirect && isOptional)
    throw fieldError('connection_url', 'must have sslmode=require or stronger with sslnegotiation=direct');
  if (mode === 'disable') return { kind: 'off' };
  const sendsCertificate = readEnumUrlParameter(parameters, 'sslcertmode', ['allow', 'disable']) === 'allow';
  const minVersion = readEnumUrlParameter(parameters, 'ssl_min_protocol_version', [
    'TLSv1.2',
    'TLSv1.3',
    'TLSv1.1',
    'TLSv1',
  ]);
  const options: ConnectionOptions = {
    ...(fields.ca === '' ? {} : { ca: fields.ca }),
    ...(sendsCertificate && fields.certificate !== '' ? { cert: fields.certificate, key: fields.privateKey } : {}),
    ...(readEnumUrlParameter(parameters, 'sslsni', ['1', '0']) === '0' ? { servername: '' } : {}),
    ...(mode === 'verify-full' ? {} : { checkServerIdentity: () => undefined }),
    // As in libpq, `require` encrypts but verifies the certificate only if a CA is configured.
    rejectUnauthorized: mode === 'require' ? fields.ca !== '' : !isOptional,
    minVersion: minVersion === 'TLSv1.3' ? minVersion : 'TLSv1.2',
    maxVersion: readEnumUrlParameter(parameters, 'ssl_max_protocol_version', ['TLSv1.3', 'TLSv1.2']),
  };
  if (isDirect) return { kind: 'direct', options: { ...options, ALPNProtocols: ['postgresql'] } };
  return { kind: isOptional ? 'preferred' : 'required', options };
}

function readSslMode(parameters: ReadonlyMap<string, string>, { ca }: TlsFields): string {
  // With the system's CAs, require host name verification as libpq does, because anyone can get a certificate from a
  // public CA.
  if (parameters.get('sslrootcert') === 'system') return readEnumUrlParameter(parameters, 'sslmode', ['verify-full']);
  const isRequired =
    readEnumUrlParameter(parameters, 'requiressl', ['0', '1']) === '1' ||
    readEnumUrlParameter(parameters, 'ssl', ['false', 'true']) === 'true';
  if (!parameters.get('sslmode') && ca !== '') return 'verify-full';
  const optionalModes = isRequired ? [] : ['prefer', 'disable', 'allow'];
  return readEnumUrlParameter(parameters, 'sslmode', [...optionalModes, 'require', 'verify-ca', 'verify-full']);
}
