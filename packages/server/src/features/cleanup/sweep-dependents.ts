import type { Engine } from '@lockstep/contract/engine';
import { MountId } from '@lockstep/contract/ids';
import { childPrefix, endedPrefix, loginPrefix } from '@lockstep/auth/token/keys';
import { cubbyholePrefix } from '@lockstep/engine-system/cubbyhole/keys';
import { leftPrefix } from '@lockstep/engine-system/keys';
import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { type MountRecord, type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { cubbyholeFacts } from '@lockstep/engine-system/cubbyhole/facts.generated';
import { leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { countLeases, leaseIds, leasesOfToken, readLease } from '@lockstep/engine-system/leases/read-leases';
import { type FoundMount, leftMountOf, mountOf, readMountTable } from '@lockstep/engine-system/mount-table';
import * as engines from '../../engines.ts';
import { endedTokensMax, leftMountStaysMs, sweepKeysMax } from '../../limits.ts';
import type { Host } from '../../request/host.ts';

import type { FactRecord } from '../../apply/transaction.ts';

export interface Swept {
  readonly facts: readonly FactRecord[];
  readonly keys: number;
}

/** Builds the facts that revoke the children and leases of expired or revoked tokens, and delete their cubbyholes. */
export async function dependentsOfEnded(host: Host): Promise<Swept> {
  const state = host.state(host.mounts.token);
  const ended = await state.keys({ prefix: endedPrefix, limit: endedTokensMax });
  const revoked: string[] = [];
  const leases: string[] = [];
  const kept: string[] = [];
  const gone: string[] = [];
  for (const key of ended) {
    const room = sweepKeysMax - revoked.length - leases.length - kept.length;
    if (room <= 0) break;
    const id = key.slice(endedPrefix.length);
    const livesOn = (state.get(key)?.length ?? 0) > 0;
    const children = livesOn ? [] : await state.keys({ prefix: childPrefix(id), limit: room });
    const held = await leasesOfToken(host.state(host.mounts.lease), id, room);
    revoked.push(...children.map((child) => child.slice(childPrefix(id).length)));
    leases.push(...held);
    const values = await host.state(host.mounts.cubbyhole).keys({ prefix: cubbyholePrefix(id), limit: room });
    kept.push(...values);
    if (children.length + held.length + values.length === 0) gone.push(id);
  }
  const tokens = [
    ...revoked.map((id) => tokenFacts.encode({ type: 'tokenRevoked', id, orphansChildren: false })),
    ...(gone.length === 0 ? [] : [tokenFacts.encode({ type: 'dependentsCleanedUp', ids: gone })]),
  ];
  return {
    facts: [
      ...tokens.map((fact) => ({ mount: host.mounts.token, factVersion: host.factVersion, fact })),
      ...ending(host, leases),
      ...cleared(host, kept),
    ],
    keys: revoked.length + leases.length + kept.length + gone.length,
  };
}

/**
 * Builds the facts that revoke the next batch of tokens and leases of mounts being disabled, and remove mounts that
 * have none left.
 *
 * @param cursors - Lease scan position by mount id. Updated in place.
 */
export async function closingMounts(host: Host, walked: Map<string, string>): Promise<Swept> {
  const closing = readMountTable(host.state(host.mounts.system)).all.filter((mount) => mount.isClosing);
  const facts: FactRecord[] = [];
  let keys = 0;
  // A mount whose leases cannot be revoked must not block the others.
  for (const mount of closing) {
    const step = await closingMount(host, mount, walked.get(mount.id) ?? '');
    facts.push(...step.facts);
    keys += step.keys;
    if (step.next === '') walked.delete(mount.id);
    else walked.set(mount.id, step.next);
    if (keys >= sweepKeysMax) break;
  }
  return { facts, keys };
}

/** Builds the next cleanup batch for a mount that is being disabled. Pass the previous batch's `next` as `after`. */
export async function closingMount(
  host: Host,
  closing: Pick<MountRecord, 'id' | 'path'>,
  after: string,
): Promise<Swept & { readonly next: string }> {
  const prefix = loginPrefix(closing.id);
  const logins = await host.state(host.mounts.token).keys({ prefix, limit: sweepKeysMax });
  const leases = host.state(host.mounts.lease);
  const count = countLeases(leases, closing.id);
  const { factVersion } = host;
  if (logins.length === 0 && count === 0) {
    const mount = mountOf(host.state(host.mounts.system), closing.id);
    // Another node has already removed the mount.
    if (mount === undefined) return { facts: [], keys: 0, next: '' };
    const fact: SystemFact = { type: changesOthers(mount) ? 'mountDetached' : 'mountDisabled', id: closing.id };
    return { facts: [{ mount: host.mounts.system, factVersion, fact: systemFacts.encode(fact) }], keys: 1, next: '' };
  }
  const ids = count === 0 ? [] : await leaseIds(leases, { prefix: closing.path, after, limit: sweepKeysMax });
  const own = ids.filter((id) => {
    const lease = readLease(leases, id);
    return lease?.mount === closing.id && !lease.isRevoking;
  });
  const revoked = logins.map((key) =>
    tokenFacts.encode({ type: 'tokenRevoked', id: key.slice(prefix.length), orphansChildren: false }),
  );
  return {
    facts: [...revoked.map((fact) => ({ mount: host.mounts.token, factVersion, fact })), ...ending(host, own)],
    keys: logins.length + own.length,
    next: ids.length === sweepKeysMax ? (ids.at(-1) ?? '') : '',
  };
}

function changesOthers(mount: FoundMount): boolean {
  const registered: readonly Engine[] = Object.values(engines);
  return registered.some(
    (engine) => engine.class === mount.class && engine.kind === mount.kind && engine.isSelfContained !== true,
  );
}

/** Builds the facts that remove unmounted mounts whose grace period has passed and that have no leases. */
export async function leftMounts(host: Host, now: number): Promise<Swept> {
  const system = host.state(host.mounts.system);
  const keys = await system.keys({ prefix: leftPrefix, limit: sweepKeysMax });
  const over = keys
    .map((key) => key.slice(leftPrefix.length))
    .filter((id) => now >= (leftMountOf(system, id)?.leftMs ?? 0) + leftMountStaysMs)
    .filter((id) => countLeases(host.state(host.mounts.lease), MountId(id)) === 0);
  const { factVersion } = host;
  return {
    facts: over.map((id) => {
      const fact = systemFacts.encode({ type: 'mountDisabled', id });
      return { mount: host.mounts.system, factVersion, fact };
    }),
    keys: over.length,
  };
}

function cleared(host: Host, keys: readonly string[]): readonly FactRecord[] {
  if (keys.length === 0) return [];
  const fact = cubbyholeFacts.encode({ type: 'cubbyholesCleared', keys });
  return [{ mount: host.mounts.cubbyhole, factVersion: host.factVersion, fact }];
}

export function ending(host: Host, ids: readonly string[]): readonly FactRecord[] {
  if (ids.length === 0) return [];
  const fact = leaseFacts.encode({ type: 'leaseRevocationsStarted', ids });
  return [{ mount: host.mounts.lease, factVersion: host.factVersion, fact }];
}
