import { findRetainedItems, formatRetainedAction } from './retained-items.ts';
import { readEntity } from '@lockstep/auth/identity/read-identity';
import {
  itemsPrefix,
  parseContainmentKey,
  readContainmentState,
  readItem,
  readScan,
  scanPrefix,
} from '@lockstep/auth/token/containment/records';
import type { Containment, ContainmentItem, ContainmentScan } from '@lockstep/auth/token/facts.generated';
import type * as json from '@lockstep/contract/containment-reports';
import type { Call } from '@lockstep/contract/engine';
import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { parsePrincipal } from '@lockstep/contract/provenance';
import { filterYielding, mapYielding } from '@lockstep/contract/work-budget';
import { areRequestedCallsAllowed } from '../../apply/external-calls.ts';
import type { EngineRunner, StateReader } from '../../request/runtime-interfaces.ts';
import { findScope, getCallScope, isWithin } from '../../request/scope.ts';
import { getScanState } from '../inventory/credentials.ts';
import { createHoldings } from '../inventory/holdings.ts';
import { compareAuthority, filterVisibleItems } from './authority.ts';
import { toCredentialList } from './credential-tally.ts';
import { isExternalLoginItem } from './external-credentials.ts';
import { findItemMount, isItemOpen, listLogins, findEntityContainment } from './items.ts';
import { followedContainmentsMax } from './limits.ts';
import { checkScan } from './check-scan.ts';
import { getStore, listItems, withoutDismissal } from './store.ts';
import { findCompromisedNamespaces, isTrusted } from './trust.ts';
import { listSuspendedServices } from './services.ts';
import { isPublished } from './certificate-items.ts';
import { findLateItems } from './other-entities.ts';
import type { Runtime } from '../../request/runtime.ts';
import type { FlushMembers } from '../inventory/uses/evidence.ts';
import { hasLaterImport } from './later-imports.ts';
import { findLateCopies } from './copied-secrets.ts';

/** The ID of the item that records an operator's dismissal of incomplete evidence. Its revision is the text of the problems. */
export const evidenceItemId = 'evidence';

type ListName = 'valid_elsewhere' | 'replace' | 'review';
type ScannedCredentials = Pick<json.ContainmentStatus, 'ending' | 'spared' | 'revoked'>;
type Page = { readonly offset: number; readonly limit: number };

const taintAction =
  "Wait until the SVIDs expire. If you cannot, taint the mount's keys, which invalidates every workload's SVID, and dismiss this item.";

const externalLoginAction =
  'The principal obtained credentials from AWS, a plugin or a forwarded mount, and a client has logged in with a method that may accept them. Once they have ended, find such logins in the audit log, contain their entities, and dismiss this item.';

const tokenAction = ' If it held a token, first contain that; if a wrapping token, also replace what was wrapped.';

const itemKinds: Record<json.RemainingItem['kind'], readonly [list: ListName, action: string]> = {
  'x509-svid': ['valid_elsewhere', taintAction],
  'jwt-svid': ['valid_elsewhere', taintAction],
  certificate: [
    'valid_elsewhere',
    'Wait until the unstored or lost certificates expire, or replace the CA and dismiss this item.',
  ],
  'revoked-certificate': [
    'valid_elsewhere',
    "This CRL lacks revoked certificates, or cannot be read. Check the mount's config/crl and external key, and read its crl/rotate. If no peer uses this CRL, dismiss this item.",
  ],
  'ca-certificate': [
    'valid_elsewhere',
    "The principal signed this CA. Replace it where it is in use. Dismiss this item once every peer checks its parent's CRL, or no longer trusts the parent.",
  ],
  'imported-certificate': [
    'valid_elsewhere',
    "Imported certificates record no requester, and can log in. Find the principal's in the source Vault's audit log, and contain their serial numbers. Give the CRL to the auth methods of other namespaces that trust the CA, and dismiss this item.",
  ],
  lease: [
    'valid_elsewhere',
    'This lease was imported without an owner, or deleted with revoke-force. Revoke it. If it is gone, remove its credential where it is valid, and dismiss this item.',
  ],
  'ssh-certificate': [
    'valid_elsewhere',
    'Wait until the certificates expire, or replace the CA and dismiss this item.',
  ],
  'identity-token': [
    'valid_elsewhere',
    'Wait until the tokens expire, or replace the signing key and dismiss this item.',
  ],
  'id-token': [
    'valid_elsewhere',
    "End the user's sessions in the provider's applications, which can outlast their ID tokens. Dismiss this item once the tokens have expired, too.",
  ],
  'aws-session': [
    'valid_elsewhere',
    "Wait until the sessions expire, or revoke the IAM role's sessions in AWS and dismiss this item. To end a federation token, deny it in the policy of the mount's IAM user.",
  ],
  secret: [
    'replace',
    'Change the secret in the system that accepts it, and write the new value. If some of its values are not secret and stay the same, then dismiss this item.',
  ],
  'static-account': ['replace', 'Rotate the role once for each of its accounts, as `lockstep contain --rotate` does.'],
  key: ['replace', 'Rotate the key, and stop accepting its earlier versions.'],
  login: [
    'replace',
    'Replace or delete the login credential. If another system manages it, or this item stays although the credential is new, then dismiss this item.',
  ],
  service: [
    'review',
    'Check its definition, undo what is hostile, and run `lockstep service confirm NAME`; or delete the service.',
  ],
  entity: [
    'review',
    'This entity has logged in with the same credential, or as a user or role that the principal wrote; for * or a deleted namespace, search the audit log. Contain the entity, and resolve that containment, with a token that may dismiss this item. Or dismiss this item if it is another client.',
  ],
  change: ['review', 'Check these requests in the audit log, undo what is hostile, and dismiss this item.'],
};

export async function readStatus(
  runtime: Runtime,
  call: Call,
  containment: Containment,
  { flushMembers, ...page }: Page & { readonly flushMembers: FlushMembers },
): Promise<json.ContainmentStatus> {
  // Read the scan first. A scan is stored after its items, so none of those can be missing.
  const stored = readScan(getStore(runtime), containment.key);
  const summary = formatContainment(runtime, call, containment);
  const items = filterVisibleItems(runtime, call, containment, await listItems(runtime, containment));
  const open = new Set(await filterOpenItems(runtime, call, items));
  const isLast = stored.isFinished && open.size === 0;
  const late = isLast
    ? await findLateItems(runtime, call, containment, { stored: items, flushMembers })
    : await findLateCopies(runtime, items, call.now);
  const rest = [...items.filter(({ kind }) => kind === 'entity'), ...late];
  for (const item of await filterUnresolvedItems(runtime, call, rest, { containment, flushMembers })) open.add(item);
  const lists = await formatLists(runtime, call, [...open], page);
  const closed = items.filter((item) => item.dismissedMs === 0 && !open.has(item));
  const suspended = await listSuspendedServices(runtime, call, containment, items);
  const scan = await checkScan(runtime, call, containment, stored);
  const hasScan = scan.scannedMs > 0;
  const problems = hasScan ? scan.problems : ['The first scan has not finished.'];
  const accepted = await findAcceptance(runtime, call, containment, problems);
  const dismissed = items.filter(({ id, dismissedMs }) => dismissedMs > 0 && id !== evidenceItemId);
  const credentials = decodeScannedCredentials(hasScan ? scan : { credentialsJson: '' });
  const hasEvidence = problems.length === 0 || accepted !== undefined;
  return {
    containment: scan.isFinished ? summary : { ...summary, state: 'ending' },
    is_resolved: scan.isFinished && hasEvidence && Object.values(lists).every(({ total }) => total === 0),
    scan_time: formatTime(scan.scannedMs),
    suspended_services: suspended,
    ...credentials,
    ...lists,
    closed: {
      total: closed.length,
      items: closed.slice(page.offset, page.offset + page.limit).map((item) => formatItem(runtime, call, item)),
    },
    dismissed: {
      total: dismissed.length,
      items: dismissed.slice(page.offset, page.offset + page.limit).map((item) => ({
        ...formatItem(runtime, call, item),
        dismissed_time: new Date(item.dismissedMs).toISOString(),
        dismissed_by: item.dismissedBy,
        reason: item.reason,
      })),
    },
    evidence: { is_complete: problems.length === 0, problems, is_dismissed: accepted !== undefined },
    notes: [
      ...listNotes(runtime, containment, credentials),
      ...(accepted
        ? [
            `${accepted.dismissedBy} accepted the incomplete evidence at ${formatTime(accepted.dismissedMs)}. ${accepted.reason}`.trim(),
          ]
        : []),
    ],
  };
}

export function decodeScannedCredentials({
  credentialsJson,
}: Pick<ContainmentScan, 'credentialsJson'>): ScannedCredentials {
  const none = toCredentialList(createHoldings());
  return credentialsJson === '' ? { ending: none, spared: none, revoked: none.counts } : JSON.parse(credentialsJson);
}

/** Counts the item of an entity as closed once the entity is contained. */
export async function filterOpenItems(
  runtime: EngineRunner & StateReader,
  call: Call,
  items: readonly ContainmentItem[],
): Promise<readonly ContainmentItem[]> {
  const { stableMs } = call.cluster.time();
  const retained = await findRetainedItems(runtime, items, call.now);
  const open = await mapYielding(items, async (item) => {
    if (retained.has(item)) return [item];
    if (!isItemOpen(runtime, item, stableMs)) return [];
    return item.kind === 'revoked-certificate' && (await isPublished(runtime, call, item)) ? [] : [item];
  });
  return open.flat();
}

interface ItemSource {
  readonly containment: Containment;
  readonly flushMembers: FlushMembers;
}

/** Returns a containment's open items, and those of the entities that lead to an unresolved containment. */
export async function filterUnresolvedItems(
  runtime: Runtime,
  call: Call,
  items: readonly ContainmentItem[],
  source: ItemSource,
): Promise<readonly ContainmentItem[]> {
  let flush: ReturnType<FlushMembers> | undefined;
  const flushMembers: FlushMembers = () => (flush ??= source.flushMembers());
  // Containments can list each other, and the same entities. The first one's own items decide on those.
  const listed = new Set(items.filter(({ kind, name }) => kind === 'entity' && name !== '').map(({ id }) => id));
  const known = new Map<string, readonly Containment[] | undefined>([[source.containment.key, []]]);
  let compromised: ReadonlySet<string> | undefined;
  const leadsToOpenItem = async (item: ContainmentItem): Promise<boolean> => {
    const reached = new Map(listEntityContainments(runtime, [item]).map((one) => [one.key, one]));
    for (const [key, containment] of reached) {
      compromised ??= await findCompromisedNamespaces(runtime, call, source.containment, items);
      if (!known.has(key) && known.size <= followedContainmentsMax)
        known.set(key, await findDependencies(runtime, call, { containment, flushMembers, compromised }, listed));
      const next = known.get(key);
      if (next === undefined) return true;
      for (const one of next) reached.set(one.key, one);
    }
    return false;
  };
  const waiting = await mapYielding(items, async (item) => ((await leadsToOpenItem(item)) ? [item] : []));
  return [...(await filterOpenItems(runtime, call, items)), ...waiting.flat()];
}

/** Returns the containments of a containment's entities, or undefined if it is open regardless of them. */
async function findDependencies(
  runtime: Runtime,
  call: Call,
  { containment, flushMembers, compromised }: ItemSource & { readonly compromised: ReadonlySet<string> },
  ignoredIds: ReadonlySet<string>,
): Promise<readonly Containment[] | undefined> {
  // The thief may control the tenant that can release this containment and dismiss its items.
  if (compareAuthority(runtime, call, containment) > 0) return undefined;
  const counts = (action: Pick<ContainmentItem, 'operatorLevel'> | undefined): boolean =>
    action !== undefined && isTrusted(runtime, containment, action, compromised);
  const scan = readScan(getStore(runtime), containment.key);
  const { isFinished, problems } = await checkScan(runtime, call, containment, scan);
  if (!isFinished || (containment.release !== undefined && !counts(containment.release))) return undefined;
  if (problems.length > 0 && !counts(await findAcceptance(runtime, call, containment, problems))) return undefined;
  const visible = filterVisibleItems(runtime, call, containment, await listItems(runtime, containment));
  const stored = visible.map((item) => (item.dismissedMs === 0 || counts(item) ? item : withoutDismissal(item)));
  const late = await findLateItems(runtime, call, containment, { stored, flushMembers });
  const items = [...stored, ...late].filter(({ id }) => !ignoredIds.has(id));
  return (await filterOpenItems(runtime, call, items)).length > 0 ? undefined : listEntityContainments(runtime, items);
}

function listEntityContainments(runtime: StateReader, items: readonly ContainmentItem[]): readonly Containment[] {
  return items
    .filter(({ kind, dismissedMs }) => kind === 'entity' && dismissedMs === 0)
    .flatMap((item) => findEntityContainment(runtime, item) ?? []);
}

/** Returns the dismissal of `problems`, unless a scan or an import has followed it. Their problems can have the same text. */
async function findAcceptance(
  runtime: Runtime,
  call: Call,
  containment: Containment,
  problems: readonly string[],
): Promise<ContainmentItem | undefined> {
  const [state, { key }] = [getStore(runtime), containment];
  const [item, index] = [readItem(state, key, evidenceItemId), state.version(itemsPrefix(key) + evidenceItemId)];
  if (item?.revision !== problems.join('\n') || index < state.version(scanPrefix + key)) return undefined;
  return (await hasLaterImport(runtime, call, containment, index)) ? undefined : item;
}

/** Groups open items by list. Returns a page of each list, with certain exposures before possible ones. */
export async function formatLists(
  runtime: EngineRunner & StateReader,
  call: Call,
  items: readonly ContainmentItem[],
  { offset, limit }: Page,
): Promise<Record<ListName, json.RemainingList>> {
  const replaced = new Set(await filterYielding(items, (one) => one.kind === 'secret' && !isItemOpen(runtime, one, 0)));
  const hosts = await findRetainedItems(runtime, [...replaced], call.now);
  const open = await mapYielding(items, (item) => ({
    ...formatItem(runtime, call, item),
    ...(replaced.has(item) ? { action: formatRetainedAction(hosts.get(item)) } : {}),
  }));
  const select = (name: ListName): json.RemainingList => {
    const list = open.filter(({ kind }) => itemKinds[kind][0] === name);
    list.sort(
      (a, b) => Number(b.is_certain) - Number(a.is_certain) || (a.namespace + a.path < b.namespace + b.path ? -1 : 1),
    );
    return { total: list.length, items: list.slice(offset, offset + limit) };
  };
  return { valid_elsewhere: select('valid_elsewhere'), replace: select('replace'), review: select('review') };
}

export function formatItem(runtime: StateReader, call: Call, item: ContainmentItem): json.RemainingItem {
  const kind = decodeKind<json.RemainingItem>(item);
  return {
    id: item.id,
    kind,
    namespace: formatNamespace(runtime, call, item),
    path: (findItemMount(runtime, item.mount)?.path ?? item.mountPath) + item.path,
    is_certain: item.isCertain,
    last_used: formatTime(item.lastUsedMs),
    valid_until: formatTime(item.validUntilMs),
    action: isExternalLoginItem(item)
      ? externalLoginAction
      : itemKinds[kind][0] === 'replace' && kind !== 'login' && item.revision === ''
        ? `Replace ${item.name} where it is valid, and dismiss this item. Lockstep cannot detect its replacement.${kind === 'secret' ? tokenAction : ''}`
        : itemKinds[kind][1],
  };
}

function formatNamespace(runtime: StateReader, { namespace }: Call, item: ContainmentItem): string {
  const scope = findScope(runtime, NamespaceId(item.namespace));
  if (scope === undefined) return '(deleted)/';
  return isWithin(scope, namespace.id) ? scope.path.slice(namespace.path.length) : `/${scope.path}`;
}

/** Describes a containment of the call's namespace. A restore may have kept only its blocks. */
export function formatContainment(runtime: StateReader, call: Call, containment: Containment): json.Containment {
  const { key, principals, sparedUntilMs, blockedMs, release } = containment;
  const { id } = parseContainmentKey(key);
  const scope = getCallScope(call);
  const entityId = parsePrincipal(principals[0] ?? '', 'entity')?.id;
  const entity = readEntity(getScanState(runtime, scope.mounts.identity), entityId ?? '');
  const paths = [
    ...containment.paths,
    ...(entity ? [`identity/entity/name/${entity.name}`, `identity/entity/id/${entity.id}`] : []),
    ...listLogins(runtime, scope, containment).flatMap(({ mount, path }) =>
      path === undefined ? [] : mount.path + path,
    ),
  ];
  return {
    id,
    kind: decodeKind<json.Containment>(containment),
    name: containment.name || (entityId === undefined ? id : `entity:${entity?.name ?? entityId}`),
    entity_id: entityId ?? containment.entityId,
    entity_name: entity?.name ?? containment.entityName,
    state: readContainmentState(getStore(runtime), containment),
    reason: containment.reason,
    contained_time: new Date(containment.containedMs || blockedMs - runtime.time.offsetMs).toISOString(),
    contained_by: containment.containedBy,
    spared_until: sparedUntilMs === 0 ? null : formatTime(sparedUntilMs - runtime.time.offsetMs),
    released_time: formatTime(release?.releasedMs ?? 0),
    released_by: release?.releasedBy ?? '',
    paths: [...new Set(paths)],
  };
}

export function listNotes(
  runtime: StateReader,
  { key, kind, entityName, sparedUntilMs }: Containment,
  { ending, revoked }: Pick<ScannedCredentials, 'ending' | 'revoked'>,
): readonly string[] {
  const isCredential = ['token', 'secret-id', 'certificate'].includes(kind);
  const notes: readonly (readonly [applies: boolean, note: string])[] = [
    [
      isCredential && entityName !== '',
      `The entity ${entityName} is not contained. The lists can include the uses of its other credentials.`,
    ],
    [sparedUntilMs > 0, 'Spared secret IDs, orphan tokens and certificates work for anyone who kept a copy.'],
    [
      ending.counts.leases > 0 && !areRequestedCallsAllowed(runtime),
      'Leases are not revoked until an operator runs `lockstep lease resume`.',
    ],
    [revoked.certificates > 0, 'A peer accepts a revoked certificate unless it checks the CRL or OCSP.'],
    [true, 'A login is not blocked if it uses a password or secret ID that the principal read or set for another.'],
    [
      !isCredential && !key.startsWith(`${rootNamespace}/`),
      "The same credential may log in to a parent or sibling namespace. Only a containment by an ancestor's operator lists those entities, and only for such operators.",
    ],
    [
      true,
      'Repeat this containment if you restore an earlier snapshot into a new cluster, or promote a standby that has not received it.',
    ],
  ];
  return notes.filter(([applies]) => applies).map(([, note]) => note);
}

function decodeKind<T extends { readonly kind: string }>({ kind }: { readonly kind: string }): T['kind'] {
  return kind;
}

const formatTime = (ms: number): string | null => (ms === 0 ? null : new Date(ms).toISOString());
