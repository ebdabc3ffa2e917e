// While every node is sealed, none can renew a certificate. An expired one cannot be trusted for its CA's signature,
// because a removed node has one too. The operator instead names the node's key, with a file from the node's own disk.
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { Option } from 'commander';
import { createApiClient } from '../../connection/api.ts';
import type { CommandSession } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import { readCertificateFile } from '../../connection/tls-settings.ts';

export interface NodeCertificateOptions {
  readonly nodeCert?: string;
}

export function createNodeCertificateOption(): Option {
  return new Option(
    '--node-cert <file>',
    'also accept the node that has the key of this identity/node.pem, even if its certificate has expired',
  );
}

/**
 * Returns a session that also accepts the node of `--node-cert`. Without the option, that is the node in whose data
 * directory the CA file is, if its certificate is not valid now.
 */
export function acceptNodeCertificate(session: CommandSession, { nodeCert }: NodeCertificateOptions): CommandSession {
  if (nodeCert !== undefined && session.settings.skipVerify)
    throw createLocalError('--node-cert verifies the node, so it cannot be combined with --tls-skip-verify');
  if (session.settings.skipVerify) return session;
  const certificate = nodeCert === undefined ? findInvalidCertificate(session.settings.caFile) : parseFile(nodeCert);
  if (certificate === undefined) return session;
  const settings = { ...session.settings, pinnedKey: certificate.publicKey };
  return { ...session, settings, api: createApiClient(settings).inNamespace('/') };
}

function parseFile(file: string): X509Certificate {
  const hint = "Give a copy of identity/node.pem from the node's data directory.";
  const certificate = new X509Certificate(readCertificateFile(file, hint));
  if (certificate.ca) throw createLocalError(`${file} holds the certificate of a CA, not that of a node`, hint);
  return certificate;
}

function findInvalidCertificate(caFile: string | undefined): X509Certificate | undefined {
  // Beside any other CA file, as in /tmp, another user could have placed a node.pem.
  if (caFile === undefined || !resolve(caFile).endsWith('/identity/ca.pem')) return undefined;
  try {
    const certificate = new X509Certificate(readFileSync(resolve(caFile, '../node.pem')));
    const now = new Date();
    return now < certificate.validFromDate || now > certificate.validToDate ? certificate : undefined;
  } catch {
    // The folder is a partial copy, so the node is verified as usual.
    return undefined;
  }
}
