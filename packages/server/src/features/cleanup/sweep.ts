import { deadTokens, type EndedTokens, expiredTokens } from '@lockstep/auth/token/ended-tokens';
import { MountId } from '@lockstep/contract/ids';
import { disabledPrefix } from '@lockstep/engine-system/keys';
import type { Host } from '../../request/host.ts';
import { type HostFact, hostFacts } from '../../apply/facts.generated.ts';
import { overdueOutcomes } from '../../apply/idempotency.ts';
import { disabledMountsMax, sweepKeysMax, sweepWalkMax } from '../../limits.ts';
import { hostMount } from '@lockstep/storage/mounts';
import { movedMount } from './sweep-moved.ts';
import { closingMounts, dependentsOfEnded, leftMounts } from './sweep-dependents.ts';
import { versionLed } from '../../apply/version-led.ts';
import { encodeTransaction, type FactRecord, type HostExpect } from '../../apply/transaction.ts';

/** Deletions that fit in one transaction. */
interface Sweeping {
  readonly facts: readonly FactRecord[];
  readonly expects: readonly HostExpect[];
  readonly keys: number;
}

/** The sweeper's scan positions. They are held in memory, so a leader change or a restore restarts the scans. */
export interface SweepCursor {
  restoredIndex: number;
  /** Position in the token expiry index. Avoids a slow scan over keys that are already deleted. */
  expired: string;
  /** Position in the scan of all tokens. */
  walked: string;
  /** Lease scan position of each mount being disabled, by mount id. */
  closing: Map<string, string>;
  /** Position in the scan of a moved mount's old tokens and leases. */
  moved: string;
}

export function newSweepCursor(): SweepCursor {
  return { restoredIndex: 0, expired: '', walked: '', closing: new Map(), moved: '' };
}

/**
 * Runs one round of garbage collection. Deletes bounded batches of expired idempotency records, expired or invalid
 * tokens, dependents of ended tokens and closing mounts, and keys of a disabled mount. Also records the build's version
 * the first time it leads.
 *
 * @returns The number of keys swept, and whether more remain.
 * @throws {LockstepError} If no leader is available.
 */
export async function sweep(
  host: Host,
  deadline: number,
  cursor: SweepCursor = newSweepCursor(),
): Promise<{ readonly keys: number; readonly isMore: boolean }> {
  const now = await host.confirmRead(deadline);
  const { restoredIndex } = host;
  const rollbackMs = host.rollback.timeMs;
  if (cursor.restoredIndex !== restoredIndex) Object.assign(cursor, newSweepCursor(), { restoredIndex });
  const state = host.state(host.mounts.token);
  const expired = await expiredTokens(state, { nowMs: now, from: cursor.expired, limit: sweepKeysMax });
  const dead = await deadTokens(state, { nowMs: now, from: cursor.walked, limit: sweepWalkMax, rollbackMs });
  const closing = await closingMounts(host, cursor.closing);
  const moved = await movedMount(host, cursor.moved);
  const found = [
    { ...(await outcomes(host, now)), passed: () => undefined },
    { ...tokens(host, expired), passed: () => (cursor.expired = expired.next) },
    { ...tokens(host, dead), passed: () => undefined },
    { ...(await dependentsOfEnded(host)), expects: [], passed: () => undefined },
    { ...closing, expects: [], passed: () => undefined },
    { ...moved, expects: [], passed: () => (cursor.moved = moved.next) },
    { ...(await leftMounts(host, now)), expects: [], passed: () => undefined },
    { ...(await disabledMount(host)), passed: () => undefined },
    {
      facts: versionLed(host.state(host.mounts.system), host.factVersion),
      expects: [],
      keys: 0,
      passed: () => undefined,
    },
  ];
  // Tokens missed in this scan are found by the next one.
  cursor.walked = dead.next;
  let keys = 0;
  for (const { facts, expects, keys: swept, passed } of found) {
    if (facts.length === 0) {
      passed();
      continue;
    }
    const transaction = encodeTransaction({ facts, expects, idempotency: undefined, restoredIndex });
    const recorded = await host.record(transaction, deadline, { allowedWhenDiskFull: true });
    // After a conflict or a lost leader, the next round retries the batch.
    if (recorded.kind !== 'applied') continue;
    keys += swept;
    passed();
  }
  // A closed mount is disabled in one round, and emptied in the next.
  return { keys, isMore: closing.keys > 0 || moved.keys > 0 || found.some(({ keys: swept }) => swept >= sweepKeysMax) };
}

async function outcomes(host: Host, now: number): Promise<Sweeping> {
  const dueKeys = await overdueOutcomes(host.state(hostMount), now, sweepKeysMax);
  return {
    facts: dueKeys.length === 0 ? [] : [hostFact(host, { type: 'idempotencyRecordsExpired', dueKeys })],
    expects: [],
    keys: dueKeys.length,
  };
}

function tokens(host: Host, { facts, expects }: EndedTokens): Sweeping {
  return {
    facts: facts.map((fact) => ({ mount: host.mounts.token, factVersion: host.factVersion, fact })),
    expects: expects.map((expect) => ({ ...expect, mount: host.mounts.token })),
    keys: facts.length,
  };
}

/** Builds the facts that delete the next batch of keys of the first disabled mount. */
async function disabledMount(host: Host): Promise<Sweeping> {
  const [first] = await host.state(host.mounts.system).keys({ prefix: disabledPrefix, limit: disabledMountsMax });
  if (first === undefined) return { facts: [], expects: [], keys: 0 };
  const mount = first.slice(disabledPrefix.length);
  const keys = await host.state(MountId(mount)).keys({ prefix: '', limit: sweepKeysMax });
  const dropped: readonly HostFact[] = keys.length === 0 ? [] : [{ type: 'keysDropped', mount, keys }];
  const isLast = keys.length < sweepKeysMax;
  const forgotten: readonly HostFact[] = isLast ? [{ type: 'mountPurged', mount }] : [];
  return { facts: [...dropped, ...forgotten].map((fact) => hostFact(host, fact)), expects: [], keys: keys.length };
}

function hostFact(host: Host, fact: HostFact): FactRecord {
  return { mount: hostMount, factVersion: host.factVersion, fact: hostFacts.encode(fact) };
}
