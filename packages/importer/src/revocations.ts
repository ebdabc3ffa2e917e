import { parseUntrustedCertificates } from '@lockstep/x509/untrusted-key';
import { forEachConcurrently, type MigrationContext, listNames } from './migration.ts';
import { type MigrationClient, getStringField } from './migration-client.ts';

/**
 * Copies revocations to the target: revokes each issuer and unexpired certificate that is revoked on the source. The
 * issuers must be imported first.
 */
export async function importRevocations(migration: MigrationContext, mount: string): Promise<void> {
  const { from, to, report } = migration;
  const at = `${mount}certs/revoked`;
  const issuers = await revokeIssuers(migration, mount);
  const alreadyRevoked = new Set(await listSerials(to, at));
  await forEachConcurrently(migration, await listSerials(from, at), {
    pathOf: (serial) => `${mount}cert/${serial}`,
    move: async (serial) => {
      const path = `${mount}cert/${serial}`;
      migration.onRead?.(path, ['revoked']);
      report.clearFailures(path);
      if (alreadyRevoked.has(serial)) return report.count(at, 'same');
      const certificate = getStringField(await from.request('GET', path), 'certificate').trim();
      if (certificate === '')
        return report.addFinding(path, 'failed', 'it is revoked, but the source Vault does not return it');
      if (issuers.has(certificate) || isExpired(certificate, migration.getTimeMs())) return;
      if (!migration.isDryRun) {
        const revoked = await to.request('POST', `${mount}revoke`, { certificate });
        if (getStringField(revoked, 'state') !== 'revoked')
          return report.addFinding(path, 'failed', 'it was not revoked here');
      }
      report.count(at, 'moved');
    },
  });
}

/** Returns the certificates of the revoked issuers. */
async function revokeIssuers(
  { from, to, isDryRun, onRead }: MigrationContext,
  mount: string,
): Promise<ReadonlySet<string>> {
  const revoked = new Set<string>();
  for (const id of await listNames(from, `${mount}issuers`)) {
    const source = await from.request('GET', `${mount}issuer/${id}`);
    if (source?.['revoked'] !== true) continue;
    onRead?.(`${mount}issuer/${id}/revoke`, ['revoked']);
    revoked.add(getStringField(source, 'certificate').trim());
  }
  if (isDryRun || revoked.size === 0) return revoked;
  for (const id of await listNames(to, `${mount}issuers`))
    if (revoked.has(getStringField(await to.request('GET', `${mount}issuer/${id}`), 'certificate').trim()))
      await to.request('POST', `${mount}issuer/${id}/revoke`, {});
  return revoked;
}

async function listSerials(server: MigrationClient, path: string): Promise<readonly string[]> {
  return (await listNames(server, path)).map((serial) => serial.replaceAll('-', ':'));
}

function isExpired(pem: string, nowMs: number): boolean {
  try {
    return parseUntrustedCertificates(pem, 'certificate').every(({ validTo }) => Date.parse(validTo) < nowMs);
  } catch {
    // Treat a malformed certificate as unexpired. The target server will reject it, and the error will appear in the
    // import report.
    return false;
  }
}
