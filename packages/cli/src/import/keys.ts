import type { JsonObject } from '@lockstep/client/client';
import { each, type Move, namesAt, removeHere } from './move.ts';
import { moveRevocations } from './revocations.ts';
import { textIn } from './side.ts';

/** Imports all versions of the transit keys that allow backup, so that existing ciphertexts stay decryptable. */
export async function moveTransitKeys(move: Move, mount: string): Promise<void> {
  await each(move, await namesAt(move.from, `${mount}keys`), {
    pathOf: (name) => `${mount}keys/${name}`,
    move: async (name) => await moveTransitKey(move, mount, name),
  });
}

export async function moveTransitKey(move: Move, mount: string, name: string): Promise<void> {
  const { from, to, report } = move;
  const at = `${mount}keys`;
  const path = `${at}/${name}`;
  const theirs = await from.ask('GET', path);
  move.onRead?.(path, theirs && [versionsOf(theirs), theirs['keys']]);
  if (theirs === undefined) return await removeHere(move, path);
  const ours = await to.ask('GET', path);
  if (ours !== undefined && move.replaces !== true)
    return versionsOf(ours) === versionsOf(theirs)
      ? report.count(at, 'same')
      : report.find(path, 'differs', 'it has other versions here');
  if (theirs['exportable'] !== true || theirs['allow_plaintext_backup'] !== true)
    return report.find(
      path,
      'cannot-move',
      'the key can\'t be exported: set exportable and allow_plaintext_backup in the old Vault, or leave the mount forwarded',
    );
  if (!move.isDryRun) {
    const backup = await from.ask('GET', `${mount}backup/${name}`);
    await to.ask('POST', `${mount}restore/${name}`, { backup: backup?.['backup'] ?? null, force: ours !== undefined });
    if (versionsOf((await to.ask('GET', path)) ?? {}) !== versionsOf(theirs))
      return report.find(path, 'failed', 'the versions read back differ from those written');
  }
  report.count(at, 'moved');
}

function versionsOf({ latest_version, min_decryption_version }: JsonObject): string {
  return JSON.stringify([latest_version, min_decryption_version]);
}

/** Imports CA certificates. Vault does not export their private keys, so these come from the `--secrets` file. */
export async function moveIssuers(move: Move, mount: string): Promise<void> {
  const { from, to, report } = move;
  const at = `${mount}issuers`;
  const hadDefault = textIn(await to.ask('GET', `${mount}config/issuers`), 'default') !== '';
  const hasKeyHere = new Map<string, boolean>();
  for (const id of await namesAt(to, at)) {
    const ours = await to.ask('GET', `${mount}issuer/${id}`);
    hasKeyHere.set(pemOf(ours), textIn(ours, 'key_id') !== '');
  }
  for (const id of await namesAt(from, at)) {
    const theirs = await from.ask('GET', `${mount}issuer/${id}`);
    const pem = pemOf(theirs);
    const name = textIn(theirs, 'issuer_name');
    const path = `${mount}issuer/${name === '' ? id : name}`;
    move.onRead?.(path, [pem]);
    if (hasKeyHere.get(pem) === true || (hasKeyHere.has(pem) && textIn(theirs, 'key_id') === '')) {
      report.count(at, 'same');
      continue;
    }
    const key = textIn(move.given.get(path), 'private_key');
    if (key === '' && (theirs?.['key_id'] ?? '') !== '')
      report.find(
        path,
        'cannot-move',
        `its private key can't be exported, so it can't sign here: set private_key under "${path}" in the --secrets file, or leave the mount forwarded`,
      );
    if (key === '' && hasKeyHere.has(pem)) continue;
    if (!move.isDryRun) {
      const bundle = key === '' ? pem : `${pem}\n${key}`;
      const made = await to.ask('POST', `${mount}issuers/import/bundle`, { pem_bundle: bundle });
      const [imported] = Array.isArray(made?.['imported_issuers']) ? made['imported_issuers'] : [];
      if (typeof imported === 'string' && name !== '')
        await to.ask('POST', `${mount}issuer/${imported}`, { issuer_name: name });
    }
    report.count(at, 'moved');
  }
  if (!move.isDryRun && (!hadDefault || move.overwrites)) await followDefault(move, mount);
  await moveRevocations(move, mount);
}

/** Sets the target's default issuer to the source's. Issuers are matched by certificate, because their ids differ. */
async function followDefault({ from, to }: Move, mount: string): Promise<void> {
  const theirs = textIn(await from.ask('GET', `${mount}config/issuers`), 'default');
  if (theirs === '') return;
  const pem = pemOf(await from.ask('GET', `${mount}issuer/${theirs}`));
  for (const id of await namesAt(to, `${mount}issuers`))
    if (pemOf(await to.ask('GET', `${mount}issuer/${id}`)) === pem)
      await to.ask('POST', `${mount}config/issuers`, { default: id });
}

function pemOf(issuer: JsonObject | undefined): string {
  return textIn(issuer, 'certificate').trim();
}
