import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { NodeConfig } from './config.ts';
import type { Logger } from '../telemetry/log.ts';

interface ListenerTls {
  readonly certPem: string;
  readonly keyPem: string;
}

/**
 * Returns the reason why a listener's certificate and key are unusable, if any. The validity period is checked
 * separately.
 */
export function findCertificateProblem({ certPem, keyPem }: ListenerTls): string | undefined {
  const certificate = tryParse(() => new X509Certificate(certPem));
  if (certificate === undefined) return 'holds no certificate in PEM';
  const key = tryParse(() => createPrivateKey(keyPem));
  if (key === undefined) return 'needs a private key in PEM format, without a passphrase';
  if (!certificate.checkPrivateKey(key)) return 'does not match its private key';
  if ((certificate.subjectAltName ?? '') === '')
    return 'names no host: clients take names from subject alternative names only (RFC 9525 6.1)';
  return undefined;
}

/**
 * Logs an error for each listener certificate that is expired or not yet valid. The node still starts, so that the
 * cluster does not lose a voter.
 */
export function logCertificateValidityErrors(
  { http, grpc }: Pick<NodeConfig, 'http' | 'grpc'>,
  log: Logger,
  nowMs: number,
): void {
  for (const [transport, { tls }] of Object.entries({ http, grpc })) {
    if (tls === undefined) continue;
    const { validFromDate, validToDate } = new X509Certificate(tls.certPem);
    const logError = (reason: string): void => log.error('certificate-refused-by-clients', { transport, reason });
    if (nowMs > validToDate.getTime()) logError(`it expired at ${validToDate.toISOString()}`);
    if (nowMs < validFromDate.getTime()) logError(`it is not valid before ${validFromDate.toISOString()}`);
  }
}

function tryParse<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch {
    // OpenSSL's error message adds no useful detail.
    return undefined;
  }
}
