import { isObject } from '../api.ts';
import { mountsThere } from './mounts.ts';
import { type Move, namesAt } from './move.ts';
import { checkUnsupported } from './restrictions.ts';
import { Refusal, type Side } from './side.ts';

/** Mount tuning fields that are imported or have no effect in Lockstep. */
const handled: ReadonlySet<string> = new Set(['default_lease_ttl', 'max_lease_ttl', 'force_no_cache']);
const defaults: ReadonlySet<string> = new Set(['"default-service"', '"hidden"', '""', '[]', 'null', 'false']);

/** Reports the old Vault's quotas, audit devices and mount tuning. They depend on the deployment, so the import does not copy them. */
export async function reportLeftBehind(move: Move): Promise<void> {
  const { from, report } = move;
  await checkUnsupported(move);
  for (const path of ['sys/quotas/rate-limit', 'sys/quotas/lease-count', 'sys/audit']) {
    try {
      for (const name of await namesOf(from, path))
        report.find(`${path}/${name}`, 'cannot-move', 'it depends on the deployment: configure it here if you need it');
    } catch (fault) {
      if (!(fault instanceof Refusal)) throw fault;
      report.find(path, 'cannot-move', `it is not copied, and could not be listed: ${fault.message}`);
    }
  }
  for (const { path, about } of await mountsThere(move, undefined)) {
    const tuned = Object.entries(isObject(about['config']) ? about['config'] : {})
      .filter(([name, value]) => !handled.has(name) && !defaults.has(JSON.stringify(value)))
      .map(([name]) => name);
    if (tuned.length > 0) report.find(path, 'incomplete', `this tuning is not copied: ${tuned.join(', ')}`);
  }
}

async function namesOf(side: Side, path: string): Promise<readonly string[]> {
  return path === 'sys/audit' ? Object.keys((await side.ask('GET', path)) ?? {}) : await namesAt(side, path);
}
