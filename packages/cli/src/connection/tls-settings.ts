// Loads the TLS files that a command's options, variables or context name.
import { loadCaPem } from '@lockstep/client/addresses';
import { type KeyPairPem, loadCertificates, readKeyPairFiles, readTlsFile } from '@lockstep/client/tls-files';
import { createLocalError } from '../program/failure.ts';
import type { ClientSettings } from './settings.ts';

/**
 * Returns the CA certificates of a file or folder in PEM, or undefined for the system's.
 *
 * @throws {CliError} If there is no certificate, or one is damaged.
 */
export function readCaCertificates(caFile: string | undefined): string | undefined {
  if (caFile === undefined) return undefined;
  return withLocalErrors(
    () => loadCaPem({ caFile }),
    "Set LOCKSTEP_CACERT or --ca-cert to a file with the CA's certificate, or to a folder that has one.",
  );
}

/** Reads the TLS client certificate and key, which certificate login uses. */
export function readClientCertificate({ certFile, keyFile }: ClientSettings): KeyPairPem | undefined {
  if (certFile === undefined && keyFile === undefined) return undefined;
  if (certFile === undefined || keyFile === undefined)
    throw createLocalError(
      'a client certificate needs both a certificate file and a key file',
      'Set --client-cert and --client-key.',
    );
  return withLocalErrors(
    () => readKeyPairFiles(certFile, keyFile),
    'Check --client-cert and --client-key, or LOCKSTEP_CLIENT_CERT and LOCKSTEP_CLIENT_KEY.',
  );
}

/** Returns the certificates of a file in PEM, without the private key that it may also have. */
export function readCertificateFile(file: string, hint: string): string {
  return withLocalErrors(() => loadCertificates(readTlsFile(file)), hint);
}

function withLocalErrors<T>(load: () => T, hint: string): T {
  try {
    return load();
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    throw createLocalError(error.message, hint);
  }
}
