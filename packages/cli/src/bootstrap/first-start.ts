import { setTimeout } from 'node:timers/promises';
import type { NewCluster } from '@lockstep/server/main';
import { type Api, openApi } from '../api.ts';
import { carryOut, plan } from '../declarative/plan.ts';
import { readDeclared } from '../declarative/read-file.ts';
import { Failure, localFailure } from '../failure.ts';
import { readSettings } from '../settings.ts';
import type { Terminal } from '../terminal.ts';

/** Between two tries: a database that comes up, or a file that is being mended. */
const againMs = 5_000;
const leaderAgainMs = 1_000;

/**
 * Makes a new cluster what the file says, and revokes the root token that it did so by: from then on only those get in whom the file lets
 * in. Goes on where it stopped, after a restart too, and reads the file anew after each failure. Every node runs this, and the leader
 * does the work: the root token must not outlive a founder that is lost.
 */
export async function firstStart(
  file: string,
  { address, rootToken, log }: NewCluster,
  terminal: Terminal,
): Promise<void> {
  const environment = { VAULT_TOKEN: rootToken.revealText() };
  // The door is this process's own: nobody else can listen there.
  const api = openApi(readSettings({ address, tlsSkipVerify: true }, { ...terminal, environment }));
  for (;;) {
    try {
      const { data: seal } = await api.call('read', 'sys/seal-status');
      if (seal?.['sealed'] === false) {
        if (await isOver(api)) return;
        if (await applyAsLeader(api, { file, log, terminal })) return log.info('first-start-done', { file });
      }
      await setTimeout(leaderAgainMs, undefined, { ref: false });
    } catch (fault) {
      log.error('first-start-waits', { reason: fault instanceof Error ? fault.message : String(fault) });
      await setTimeout(againMs, undefined, { ref: false });
    }
  }
}

/** Returns false as soon as another node leads. */
async function applyAsLeader(
  api: Api,
  { file, log, terminal }: { readonly file: string; readonly log: NewCluster['log']; readonly terminal: Terminal },
): Promise<boolean> {
  const isLeader = async (): Promise<boolean> => (await api.call('read', 'sys/leader')).data?.['is_self'] === true;
  if (!(await isLeader())) return false;
  const declared = readDeclared(file, terminal.environment);
  if (!declared.some(({ path }) => path.startsWith('sys/auth/')))
    throw localFailure(
      `${file}: auth must have a login method: when the root token is revoked, nobody else could come in`,
    );
  for (const step of await plan(api, declared, { prunes: false })) {
    if (!(await isLeader())) return false;
    await carryOut(api, step);
    log.info('declared', { path: step.path });
  }
  await api.call('write', 'auth/token/revoke-self');
  return true;
}

/** The token was revoked: everything was done before. */
async function isOver(api: Api): Promise<boolean> {
  try {
    await api.call('read', 'auth/token/lookup-self');
    return false;
  } catch (fault) {
    if (fault instanceof Failure && fault.status === 403) return true;
    throw fault;
  }
}
