import { X509Certificate } from 'node:crypto';
import { each, type Move, namesAt } from './move.ts';
import { type Side, textIn } from './side.ts';

/** Revokes the issuers and unexpired certificates that the source has revoked. The issuers must be imported first. */
export async function moveRevocations(move: Move, mount: string): Promise<void> {
  const { from, to, report } = move;
  const at = `${mount}certs/revoked`;
  const issuers = await revokeIssuers(move, mount);
  const here = new Set(await serialsAt(to, at));
  await each(move, await serialsAt(from, at), {
    pathOf: (serial) => `${mount}cert/${serial}`,
    move: async (serial) => {
      const path = `${mount}cert/${serial}`;
      move.onRead?.(path, ['revoked']);
      report.forget(path);
      if (here.has(serial)) return report.count(at, 'same');
      const certificate = textIn(await from.ask('GET', path), 'certificate').trim();
      if (certificate === '') return report.find(path, 'failed', 'it is revoked, but the old Vault does not return it');
      if (issuers.has(certificate) || isExpired(certificate)) return;
      if (!move.isDryRun) {
        const revoked = await to.ask('POST', `${mount}revoke`, { certificate });
        if (textIn(revoked, 'state') !== 'revoked') return report.find(path, 'failed', 'it was not revoked here');
      }
      report.count(at, 'moved');
    },
  });
}

/** Returns the certificates of the revoked issuers. */
async function revokeIssuers({ from, to, isDryRun, onRead }: Move, mount: string): Promise<ReadonlySet<string>> {
  const revoked = new Set<string>();
  for (const id of await namesAt(from, `${mount}issuers`)) {
    const theirs = await from.ask('GET', `${mount}issuer/${id}`);
    if (theirs?.['revoked'] !== true) continue;
    onRead?.(`${mount}issuer/${id}/revoke`, ['revoked']);
    revoked.add(textIn(theirs, 'certificate').trim());
  }
  if (isDryRun || revoked.size === 0) return revoked;
  for (const id of await namesAt(to, `${mount}issuers`))
    if (revoked.has(textIn(await to.ask('GET', `${mount}issuer/${id}`), 'certificate').trim()))
      await to.ask('POST', `${mount}issuer/${id}/revoke`, {});
  return revoked;
}

async function serialsAt(side: Side, path: string): Promise<readonly string[]> {
  return (await namesAt(side, path)).map((serial) => serial.replaceAll('-', ':'));
}

function isExpired(pem: string): boolean {
  try {
    return Date.parse(new X509Certificate(pem).validTo) < Date.now();
  } catch {
    // Let the server reject the malformed certificate, so that its error becomes a finding.
    return false;
  }
}
