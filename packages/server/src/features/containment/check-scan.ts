import { readScan } from '@lockstep/auth/token/containment/records';
import type { Containment, ContainmentScan } from '@lockstep/auth/token/facts.generated';
import type { Call } from '@lockstep/contract/engine';
import type { Runtime } from '../../request/runtime.ts';
import { readCarriedItemCount } from './carried-items.ts';
import { hasLaterImport } from './later-imports.ts';
import { gapsListedMax } from './limits.ts';
import { countItems, getStore } from './store.ts';
import { listUnscannedServices } from './suspension-monitor.ts';
import { explainSourceVaultTokens } from './unrevoked-finder.ts';

/** Returns a stored scan as pending if it does not cover the services, or with a problem if no scan will follow. */
export async function checkScan(
  runtime: Runtime,
  call: Call,
  containment: Containment,
  stored: ContainmentScan,
): Promise<ContainmentScan> {
  const lost = readCarriedItemCount(runtime, stored.key) - countItems(runtime, stored.key);
  const loss = `A restore has lost items of the lists (${lost}). Find the principal's requests in the audit log.`;
  const scan = { ...stored, problems: [...stored.problems] };
  if (lost > 0 && !containment.isArchived) scan.problems.push(loss);
  if (await hasLaterImport(runtime, call, containment))
    scan.problems.push('Leases or certificates were imported after the scan. Repeat the containment to list them.');
  scan.problems.push(...explainSourceVaultTokens(runtime, containment).filter((one) => !scan.problems.includes(one)));
  const names = await listUnscannedServices(runtime, containment);
  const hasRestarted = scan.isFinished && readScan(getStore(runtime), scan.key).scannedMs !== scan.scannedMs;
  if (names.length === 0 && !hasRestarted) return scan;
  if (containment.release === undefined) return { ...scan, scannedMs: 0, isFinished: false };
  const problem = `Services that the principal placed were moved, deleted or suspended after the release (${names.length}, including ${names.slice(0, gapsListedMax).join(', ')}). Find their reads and credentials in the audit log.`;
  return { ...scan, problems: [...scan.problems, problem] };
}
