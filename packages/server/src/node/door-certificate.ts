import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { NodeConfig } from './config.ts';
import type { Log } from '../telemetry/log.ts';

interface DoorTls {
  readonly certPem: string;
  readonly keyPem: string;
}

/** Why no client could ever use a door with this certificate. Its dates are looked at elsewhere: they change by themselves. */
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
 * Logs which door's certificate clients refuse now. It is no reason to stay away: a node that doesn't start costs the cluster a vote while
 * its certificate is renewed.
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
    // What it says is OpenSSL's words for "no".
    return undefined;
  }
}
