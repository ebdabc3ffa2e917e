import type { JsonObject } from '@lockstep/client/client';
import { forEachConcurrently, type MigrationContext, listNames, deleteFromTarget } from './migration.ts';
import { importRevocations } from './revocations.ts';
import { getStringField } from './migration-client.ts';

/** Imports all versions of the transit keys that allow backup, so that existing ciphertexts stay decryptable. */
export async function importTransitKeys(migration: MigrationContext, mount: string): Promise<void> {
  await forEachConcurrently(migration, await listNames(migration.from, `${mount}keys`), {
    pathOf: (name) => `${mount}keys/${name}`,
    move: async (name) => await importTransitKey(migration, mount, name),
  });
}

export async function importTransitKey(migration: MigrationContext, mount: string, name: string): Promise<void> {
  const { from, to, report } = migration;
  const at = `${mount}keys`;
  const path = `${at}/${name}`;
  const source = await from.request('GET', path);
  migration.onRead?.(path, source && [getVersionRange(source), source['keys']]);
  if (source === undefined) return await deleteFromTarget(migration, path);
  const target = await to.request('GET', path);
  if (target !== undefined && migration.replaces !== true)
    return getVersionRange(target) === getVersionRange(source)
      ? report.count(at, 'same')
      : report.addFinding(path, 'differs', 'it has other versions here');
  if (source['exportable'] !== true || source['allow_plaintext_backup'] !== true)
    return report.addFinding(
      path,
      'cannot-move',
      "the key can't be exported: import it with --raw, or leave the mount forwarded",
    );
  if (!migration.isDryRun) {
    const backup = await from.request('GET', `${mount}backup/${name}`);
    await to.request('POST', `${mount}restore/${name}`, {
      backup: backup?.['backup'] ?? null,
      force: target !== undefined,
    });
    if (getVersionRange((await to.request('GET', path)) ?? {}) !== getVersionRange(source))
      return report.addFinding(path, 'failed', 'the versions read back differ from those written');
  }
  report.count(at, 'moved');
}

function getVersionRange({ latest_version, min_decryption_version }: JsonObject): string {
  return JSON.stringify([latest_version, min_decryption_version]);
}

/** Imports CA certificates. Vault does not export their private keys, so these come from the `--secrets` file. */
export async function importIssuers(migration: MigrationContext, mount: string): Promise<void> {
  const { from, to, report } = migration;
  const at = `${mount}issuers`;
  const hadDefault = getStringField(await to.request('GET', `${mount}config/issuers`), 'default') !== '';
  const hasKeyHere = new Map<string, boolean>();
  for (const id of await listNames(to, at)) {
    const target = await to.request('GET', `${mount}issuer/${id}`);
    hasKeyHere.set(getCertificatePem(target), getStringField(target, 'key_id') !== '');
  }
  const sources = new Map<string, JsonObject | undefined>();
  for (const id of await listNames(from, at)) sources.set(id, await from.request('GET', `${mount}issuer/${id}`));
  const ownChains = new Set([...sources.values()].flatMap(listOwnChain));
  for (const [id, source] of sources) {
    const pem = getCertificatePem(source);
    const name = getStringField(source, 'issuer_name');
    const path = `${mount}issuer/${name === '' ? id : name}`;
    migration.onRead?.(path, [pem]);
    if (hasKeyHere.get(pem) === true || (hasKeyHere.has(pem) && getStringField(source, 'key_id') === '')) {
      report.count(at, 'same');
      continue;
    }
    const key = getStringField(migration.given.get(path), 'private_key');
    if (key === '' && (source?.['key_id'] ?? '') !== '')
      report.addFinding(
        path,
        'cannot-move',
        `its private key can't be exported, so it can't sign here: import the mount with --raw, or set private_key under "${path}" in the --secrets file`,
      );
    if (key === '' && hasKeyHere.has(pem)) continue;
    if (!migration.isDryRun) {
      const bundle = key === '' ? pem : `${pem}\n${key}`;
      // Vault has no trust bundle, so the presence of an unrelated root there does not show that anyone trusts it.
      const trust = ownChains.has(pem) ? {} : { trust_roots: false };
      const created = await to.request('POST', `${mount}issuers/import/bundle`, { pem_bundle: bundle, ...trust });
      const [imported] = Array.isArray(created?.['imported_issuers']) ? created['imported_issuers'] : [];
      if (typeof imported === 'string' && name !== '')
        await to.request('POST', `${mount}issuer/${imported}`, { issuer_name: name });
    }
    report.count(at, 'moved');
  }
  if (!migration.isDryRun && (!hadDefault || migration.overwrites)) await syncDefaultIssuer(migration, mount);
  await importRevocations(migration, mount);
}

/** Returns an issuer's certificate and chain in PEM if the source has its key, and otherwise nothing. */
function listOwnChain(issuer: JsonObject | undefined): readonly string[] {
  const chain = issuer?.['ca_chain'];
  if (getStringField(issuer, 'key_id') === '' || !Array.isArray(chain)) return [];
  return [getCertificatePem(issuer), ...chain.map((pem) => String(pem).trim())];
}

/** Sets the target's default issuer to the source's. Issuers are matched by certificate, because their ids differ. */
async function syncDefaultIssuer({ from, to }: MigrationContext, mount: string): Promise<void> {
  const source = getStringField(await from.request('GET', `${mount}config/issuers`), 'default');
  if (source === '') return;
  const pem = getCertificatePem(await from.request('GET', `${mount}issuer/${source}`));
  for (const id of await listNames(to, `${mount}issuers`))
    if (getCertificatePem(await to.request('GET', `${mount}issuer/${id}`)) === pem)
      await to.request('POST', `${mount}config/issuers`, { default: id });
}

function getCertificatePem(issuer: JsonObject | undefined): string {
  return getStringField(issuer, 'certificate').trim();
}
