// Passes the CA from the machine that invites to the one that enrolls.
import { hash } from 'node:crypto';
import { type Address, loadCaPem } from '@lockstep/client/addresses';
import { describeNetworkError } from '@lockstep/client/http-exchange';
import { fetchPresentedCertificates } from '@lockstep/client/presented-certificates';
import { CliError, createLocalError, remoteErrorExitCode } from '../failure.ts';
import type { ClientSettings } from '../settings.ts';
import { readTextFile } from '../text-input.ts';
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
  if (caFile === undefined) return { kind: 'system' };
  const blocks = listCertificateBlocks(loadCaPem({ caFile }) ?? '');
  const pem = `${blocks.join('\n')}\n`;
  if (blocks.length === 0 || pem.length > enrollmentTokenLengthMax / 2)
    throw createLocalError(
      `${caFile} has no certificate, or too many for a token`,
      "Set --ca-cert to the cluster's CAs.",
    );
  // If the node is unreachable, the invitation reports that.
  const presented = blocks.length === 1 ? await fetchChain(settings, address).catch(() => []) : [];
  const value = hashCertificate(Buffer.from(pem.replaceAll(/-----[^-]+-----/g, ''), 'base64'));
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
  const blocks = listCertificateBlocks(readTextFile(caCert));
  if (blocks.length === 0) throw createLocalError(`${caCert} has no certificate`, "Give the proxy's CA, in PEM.");
  return { kind: 'pem', value: `${blocks.join('\n')}\n` };
}

/** A file of certificates may also have a private key. */
function listCertificateBlocks(text: string): readonly string[] {
  return text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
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
      if (found !== undefined) return encodeCertificate(found);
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

function encodeCertificate(der: Buffer): string {
  return `-----BEGIN CERTIFICATE-----\n${der.toString('base64').replaceAll(/.{1,64}/g, '$&\n')}-----END CERTIFICATE-----\n`;
}
