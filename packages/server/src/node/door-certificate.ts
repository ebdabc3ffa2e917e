import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { NodeConfig } from './config.ts';
import type { Log } from '../telemetry/log.ts';

interface DoorTls {
  readonly certPem: string;
  readonly keyPem: string;
}

/**
 * Returns the reason why a listener's certificate and key are unusable, if any. The validity period is checked
 * separately.
 */
export function whyUnusable({ certPem, keyPem }: DoorTls): string | undefined {
  const certificate = parsed(() => new X509Certificate(certPem));
  if (certificate === undefined) return 'holds no certificate in PEM';
  const key = parsed(() => createPrivateKey(keyPem));
  if (key === undefined) return 'needs a private key in PEM format, without a passphrase';
  if (!certificate.checkPrivateKey(key)) return 'does not match its private key';
  if ((certificate.subjectAltName ?? '') === '')
    return 'names no host: clients take names from subject alternative names only (RFC 9525 6.1)';
  return undefined;
}

/**
 * Logs listener certificates that are expired or not yet valid. The node starts anyway, so that the cluster keeps its
 * voter during the renewal.
 */
export function tellOfDates({ http, grpc }: Pick<NodeConfig, 'http' | 'grpc'>, log: Log, nowMs: number): void {
  for (const [door, { tls }] of Object.entries({ http, grpc })) {
    if (tls === undefined) continue;
    const { validFromDate, validToDate } = new X509Certificate(tls.certPem);
    const tell = (reason: string): void => log.error('certificate-refused-by-clients', { door, reason });
    if (nowMs > validToDate.getTime()) tell(`it expired at ${validToDate.toISOString()}`);
    if (nowMs < validFromDate.getTime()) tell(`it is not valid before ${validFromDate.toISOString()}`);
  }
}

function parsed<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch {
    // OpenSSL's error message adds no useful detail.
    return undefined;
  }
}
