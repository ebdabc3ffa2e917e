// Stores the user's consents to reserved variables. Neither a secret's writer nor a repository can add one, because
// they are in the user's own configuration folder.
import { join } from 'node:path';
import { getObjectArrayField, tryParseJsonObject } from '@lockstep/contract/json';
import { createLocalError } from '../../program/failure.ts';
import { formatValue } from '../../program/output.ts';
import type { ClientSettings, GlobalOptions } from '../../connection/settings.ts';
import { formatSuggestedCommand } from '../../program/suggested-command.ts';
import { isSameAddress } from '../../connection/token-source.ts';
import { getConfigFolder, readOptionalFile, writePrivateFile } from '../../program/user-files.ts';

/** Lets one secret set one reserved variable. The same path on another cluster has other writers. */
export type Consent = {
  readonly address: string;
  /** With a trailing slash, or empty for the root namespace. */
  readonly namespace: string;
  /** As in a mapping, such as `secret/shop/staging`. */
  readonly path: string;
  readonly variable: string;
};

type Cluster = Pick<ClientSettings, 'address' | 'namespace'>;

/** @throws {CliError} If the file cannot be read, or is malformed. */
export function readConsents(home: string): readonly Consent[] {
  const file = getConsentsPath(home);
  const content = tryParseJsonObject(readOptionalFile(file) ?? '{}');
  if (content === undefined) throw createLocalError(`${file} is not valid JSON`, 'Delete it, and consent again.');
  return getObjectArrayField(content, 'consents').map(({ address, namespace, path, variable }) => ({
    address: formatValue(address),
    namespace: formatValue(namespace),
    path: formatValue(path),
    variable: formatValue(variable),
  }));
}

export function writeConsents(home: string, consents: readonly Consent[]): void {
  writePrivateFile(getConsentsPath(home), `${JSON.stringify({ consents }, undefined, 2)}\n`);
}

export function createConsent({ address, namespace }: Cluster, path: string, variable: string): Consent {
  return { address, namespace, path: path.replace(/^\/|\/$/g, ''), variable };
}

export function isSameConsent(a: Consent, b: Consent): boolean {
  const hasSameSubject = a.variable === b.variable && a.path === b.path && a.namespace === b.namespace;
  return hasSameSubject && isSameAddress(a.address, b.address);
}

/**
 * Returns a function that reports whether a secret may set a variable. Each call reads the file, so that
 * `run --restart` notices a later consent.
 */
export function createConsentCheck(home: string, cluster: Cluster): (variable: string, path: string) => boolean {
  return (variable, path) =>
    readConsents(home).some((consent) => isSameConsent(consent, createConsent(cluster, path, variable)));
}

/** Returns the command that gives a consent, for the cluster and namespace that `options` select. */
export function formatConsentCommand(options: GlobalOptions, path: string, variables: readonly string[]): string {
  return formatSuggestedCommand('consent add', options, [path, ...variables]);
}

const getConsentsPath = (home: string): string => join(getConfigFolder(home), 'consents.json');
