// The operator's actions after a containment: dismiss items, rotate accounts and release the principal.
import { readBlocks } from '@lockstep/auth/token/containment/blocks';
import { containmentPrefix, parseContainmentKey, readScan } from '@lockstep/auth/token/containment/records';
import { isRetirement } from '@lockstep/auth/token/containment/retirements';
import {
  type Containment,
  type ContainmentItem,
  containmentItemCodec,
  type TokenFact,
} from '@lockstep/auth/token/facts.generated';
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import type { RotateResponse } from '@lockstep/contract/containment-reports';
import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { Runtime } from '../../request/runtime.ts';
import { requireAuthority } from './authority.ts';
import { checkScan } from './check-scan.ts';
import { buildEvent, describeOperator } from './contain.ts';
import { filterExternalCredentials, isExternalLoginItem } from './external-credentials.ts';
import { findItemMount, isItemOpen } from './items.ts';
import { rotationDurationMsMax } from './limits.ts';
import { evidenceItemId, filterOpenItems, filterUnresolvedItems, formatContainment, formatItem } from './status.ts';
import { getStore, listItems } from './store.ts';
import { findTrustLevel, requireTrustedOperator } from './trust.ts';
import { sendAsClient } from '../../request/nested-requests.ts';
import { findLateItems } from './other-entities.ts';
import type { FlushMembers } from '../inventory/uses/evidence.ts';
import { toLinkedEntities } from '@lockstep/auth/token/links';

interface DismissOptions {
  readonly items: readonly string[];
  readonly reason: string;
  readonly flushMembers: FlushMembers;
}

/** Dismisses items by ID or path. A path that is in several lists is ambiguous. A higher operator can repeat a dismissal. */
export async function dismissItems(
  runtime: Runtime,
  call: Call,
  containment: Containment,
  { items: names, reason, flushMembers }: DismissOptions,
): Promise<Decision<TokenFact>> {
  requireAuthority(runtime, call, containment);
  const { key, blockedMs } = containment;
  const operatorLevel = findTrustLevel(runtime, call);
  const { problems, isFinished } = await requireScan(runtime, call, containment);
  const stored = (await listItems(runtime, containment)).filter(({ id }) => id !== evidenceItemId);
  stored.push(...(await findLateItems(runtime, call, containment, { stored, flushMembers })));
  requireUnlistedCaller(call, containment, stored);
  await requireTrustedOperator(runtime, call, containment, stored);
  const open = new Set(await filterUnresolvedItems(runtime, call, stored, { containment, flushMembers }));
  const entries = await mapYielding(stored, (item) => {
    const path = formatFullPath(runtime, call, item);
    const short =
      findItemMount(runtime, item.mount)?.engine.kind === 'kv'
        ? path.slice(0, -item.path.length) + item.path.replace(/^data\//, '')
        : path;
    return [...new Set([item.id, path, short])].map((name) => ({ name, item }));
  });
  const evidence = { ...containmentItemCodec.initial, id: evidenceItemId, revision: problems.join('\n') };
  if (problems.length > 0) open.add(evidence);
  const byName = Map.groupBy([...entries.flat(), { name: evidenceItemId, item: evidence }], ({ name }) => name);
  const selected = names.flatMap((name, at) => {
    const named = byName.get(name)?.map(({ item }) => item);
    if (named === undefined)
      throw fieldError(
        'items',
        `has no item of this containment at index ${at}; use a complete path or an ID from its status`,
      );
    const matches = named.filter((item) => open.has(item));
    if (matches.length === 0) return named.filter((item) => item.dismissedMs > 0 && item.operatorLevel < operatorLevel);
    if (matches.length > 1)
      throw fieldError(
        'items',
        `has a path of several items at index ${at}; use one of ${matches.map(({ id, kind }) => `${id} (${kind})`).join(', ')}`,
      );
    if (matches[0]?.kind === 'service')
      throw fieldError(
        'items',
        `has a service at index ${at}; run lockstep service confirm ${matches[0].name}, or delete the service`,
      );
    return matches;
  });
  if (selected.some(isExternalLoginItem))
    await requireEndedCredentials(runtime, call, isFinished, open.difference(new Set([...selected, evidence])));
  const dismissal = { dismissedMs: call.now, dismissedBy: describeOperator(call), reason, operatorLevel, blockedMs };
  const items = [...new Set(selected)].map((item) => ({ ...item, ...dismissal }));
  call.state.version(containmentPrefix + key);
  return { facts: [{ type: 'containmentItemsStored', key, items }], reply: { data: { dismissed: items.length } } };
}

/** A review of logins is complete only if no further login can follow it. */
async function requireEndedCredentials(
  runtime: Runtime,
  call: Call,
  isFinished: boolean,
  open: ReadonlySet<ContainmentItem>,
): Promise<void> {
  const [working] = await filterExternalCredentials(runtime, [...open]);
  if (isFinished && working === undefined) return;
  const name = working === undefined ? 'a lease that is still being revoked' : formatFullPath(runtime, call, working);
  throw new LockstepError(
    'failed-precondition',
    `${name} may allow further logins; check and dismiss auth/*/login after it has left the status`,
  );
}

/** Rotates the listed static accounts. Each rotation is a request of the caller, with its own authorization and audit lines. */
export async function rotateAccounts(runtime: Runtime, call: Call, containment: Containment): Promise<RotateResponse> {
  await requireScan(runtime, call, containment);
  const endMs = Math.min(performance.now() + rotationDurationMsMax, call.deadline);
  const listed = (await listItems(runtime, containment)).filter(({ kind }) => kind === 'static-account');
  const accounts = await filterOpenItems(runtime, call, listed);
  const rotated: string[] = [];
  const failed: { readonly path: string; readonly error: string }[] = [];
  for (const item of accounts) {
    if (performance.now() > endMs) break;
    const path = formatFullPath(runtime, call, item);
    const error = await rotateAccount(runtime, call, item);
    if (error === undefined) rotated.push(path);
    else failed.push({ path, error });
  }
  return { rotated, failed, remaining: accounts.length - rotated.length - failed.length };
}

/** Returns an error message, or undefined once the account is replaced. */
async function rotateAccount(runtime: Runtime, call: Call, item: ContainmentItem): Promise<string | undefined> {
  const mount = findItemMount(runtime, item.mount);
  if (mount === undefined) return 'the mount was disabled; change the credential in the system that accepts it';
  // One rotation finishes a pending one, and each of the role's two accounts needs another.
  for (let rotation = 0; rotation < 3; rotation++) {
    const response = await sendAsClient(runtime, call, {
      operation: 'write',
      namespace: call.namespace.path + formatItem(runtime, call, item).namespace,
      path: `${mount.path}rotate-role/${item.name}`,
      data: {},
      deadlineMs: rotationDurationMsMax,
    });
    if (response.kind === 'error') return response.messages.join('; ');
    if (!isItemOpen(runtime, item, call.now)) return undefined;
  }
  return 'the role was recreated; check its accounts, and dismiss the item';
}

/** Allows new logins of a contained principal. */
export async function release(
  runtime: Runtime,
  call: Call,
  containment: Containment,
  flushMembers: FlushMembers,
): Promise<Decision<TokenFact>> {
  requireAuthority(runtime, call, containment);
  const { key } = containment;
  if (containment.release !== undefined)
    return { reply: { data: { containment: formatContainment(runtime, call, containment) } } };
  const { isFinished } = await checkScan(runtime, call, containment, readScan(call.state, key));
  if (!isFinished)
    throw new LockstepError(
      'failed-precondition',
      'credentials of this principal are still being revoked; read the status',
    );
  // The logins after a release have a new credential, so the status stops searching them.
  const stored = await listItems(runtime, containment);
  const items = await findLateItems(runtime, call, containment, { stored, flushMembers });
  const credentials = [...stored, ...items].filter(({ kind }) => kind === 'login');
  const logins = (await filterOpenItems(runtime, call, credentials)).map((item) => formatFullPath(runtime, call, item));
  if (logins.length > 0)
    throw new LockstepError(
      'failed-precondition',
      `the old credential could log in again; first replace or dismiss ${logins.join(', ')}`,
    );
  requireUnlistedCaller(call, containment, [...stored, ...items]);
  await requireTrustedOperator(runtime, call, containment, items);
  const released = {
    key,
    logTimeMs: getLogTimeMs(call),
    releasedMs: call.now,
    releasedBy: describeOperator(call),
    operatorLevel: findTrustLevel(runtime, call),
  };
  const others = containment.principals
    .flatMap((principal) => readBlocks(call.state, principal))
    .filter((block) => block.key !== key && block.releasedMs === 0 && !isRetirement(block))
    .map((block) => `The containment ${parseContainmentKey(block.key).id} still blocks this principal.`);
  return {
    facts: [
      { type: 'containmentItemsStored', key, items },
      { type: 'containmentReleased', ...released },
    ],
    events: [buildEvent('release', containment)],
    reply: {
      data: { containment: formatContainment(runtime, call, { ...containment, release: released }) },
      ...(others.length === 0 ? {} : { warnings: [...new Set(others)] }),
    },
  };
}

/** A thief can hold a listed entity or a spared credential, which are not blocked. */
function requireUnlistedCaller(
  { caller }: Call,
  { principals, sparedUntilMs }: Containment,
  items: readonly ContainmentItem[],
): void {
  if (caller?.provenance.some(({ principal, timeMs }) => timeMs <= sparedUntilMs && principals.includes(principal)))
    throw new LockstepError('denied', 'this token derives from the contained principal; use another token');
  const linked = toLinkedEntities(caller?.provenance ?? []);
  const isCaller = ({ name, revision }: ContainmentItem): boolean =>
    linked.some(({ entityId, isHandedOver }) => entityId === name && !(isHandedOver && revision !== ''));
  if (items.some((item) => item.kind === 'entity' && item.dismissedMs === 0 && isCaller(item)))
    throw new LockstepError(
      'denied',
      'this token derives from an entity that the containment lists; use another token',
    );
}

async function requireScan(runtime: Runtime, call: Call, containment: Containment): ReturnType<typeof checkScan> {
  const scan = await checkScan(runtime, call, containment, readScan(getStore(runtime), containment.key));
  if (scan.scannedMs > 0) return scan;
  throw new LockstepError(
    'failed-precondition',
    'the first scan has not finished; try again when the status has a scan_time',
  );
}

function formatFullPath(runtime: Runtime, call: Call, item: ContainmentItem): string {
  const { namespace, path } = formatItem(runtime, call, item);
  return namespace + path;
}
