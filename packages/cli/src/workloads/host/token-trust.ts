// Passes the CA from the machine that invites to the one that enrolls.
import { hash } from 'node:crypto';
import type { Address } from '@lockstep/client/addresses';
import { describeNetworkError } from '@lockstep/client/http-exchange';
import { fetchPresentedCertificates } from '@lockstep/client/presented-certificates';
import { encodePemBlocks, parsePemBlocks } from '@lockstep/contract/pem';
import { CliError, createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import type { ClientSettings } from '../../connection/settings.ts';
import { readCaCertificates, readCertificateFile } from '../../connection/tls-settings.ts';
import { enrollmentTokenLengthMax, type TokenTrust } from './enrollment-token.ts';

/** Describes the CAs with which this client verifies `address`. */
export async function describeTrust(settings: ClientSettings, address: Address): Promise<TokenTrust> {
  if (address.isPlain) return { kind: 'system' };
  if (settings.skipVerify)
    throw createLocalError(
      'the recipient must be able to verify the nodes',
      'Replace --tls-skip-verify with --ca-cert.',
    );
  const { caFile } = settings;
  const pem = readCaCertificates(caFile);
  if (pem === undefined) return { kind: 'system' };
  if (pem.length > enrollmentTokenLengthMax / 2)
    throw createLocalError(`${caFile} has too many certificates for a token`, "Set --ca-cert to the cluster's CAs.");
  const [first, ...others] = parsePemBlocks(pem, 'the CA file');
  if (first === undefined || others.length > 0) return { kind: 'pem', value: pem };
  // If the node is unreachable, the invitation reports that.
  const presented = await fetchChain(settings, address).catch(() => []);
  const value = hashCertificate(first.der);
  return presented.some((one) => hashCertificate(one) === value)
    ? { kind: 'hash', value }
    : { kind: 'pem', value: pem };
}

/**
 * Applies the recipient's `--ca-cert`, for a proxy that has a certificate of its own. An empty value selects the
 * system's CAs.
 */
export function overrideTrust(trust: TokenTrust, caCert: string | undefined): TokenTrust {
  if (caCert === undefined) return trust;
  if (caCert === '') return { kind: 'system' };
  return { kind: 'pem', value: readCertificateFile(caCert, "Give the proxy's CA.") };
}

/**
 * Returns the PEM certificates that verify the nodes, or undefined for the system's.
 *
 * @throws {CliError} If no node presents the certificate with the token's hash.
 */
export async function obtainCaPem(
  settings: ClientSettings,
  trust: TokenTrust,
  addresses: readonly Address[],
): Promise<string | undefined> {
  if (trust.kind === 'system') return undefined;
  if (addresses.some(({ isPlain }) => isPlain))
    throw createLocalError('the token names a CA, so each address must use https');
  if (trust.kind === 'pem') return trust.value;
  const failures: string[] = [];
  for (const address of addresses) {
    try {
      const found = (await fetchChain(settings, address)).find((one) => hashCertificate(one) === trust.value);
      if (found !== undefined) return encodePemBlocks([{ label: 'CERTIFICATE', der: found }]);
      failures.push(`${address.text} does not present the CA in the token`);
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      failures.push(`cannot connect to ${address.text}: ${describeNetworkError(error)}`);
    }
  }
  throw new CliError(
    remoteErrorExitCode,
    failures.join('; '),
    `The token was not sent, and is still valid. If this machine reaches the cluster at another address, set --address.
If a proxy there has a certificate of its own, add --ca-cert=FILE, or --ca-cert= for a public CA.`,
  );
}

function fetchChain({ serverName, selectProxy }: ClientSettings, address: Address): Promise<readonly Buffer[]> {
  return fetchPresentedCertificates(address, { selectProxy, ...(serverName === undefined ? {} : { serverName }) });
}

const hashCertificate = (der: Buffer): string => hash('sha256', der, 'hex');
