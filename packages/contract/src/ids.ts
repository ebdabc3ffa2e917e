declare const brand: unique symbol;
type Branded<T, Name extends string> = T & { readonly [brand]: Name };

/** A position in the replicated log. The first entry has index 1; 0 means "before the log". */
export type LogIndex = Branded<number, 'LogIndex'>;
/** Raft's term. The first term is 1; 0 means "before any election". */
export type Term = Branded<number, 'Term'>;
/** A node's permanent id: 53 random bits, never reused. 0 means "no node". */
export type NodeId = Branded<number, 'NodeId'>;
/** Milliseconds since the Unix epoch, on the cluster clock that timestamps Raft log entries. */
export type TimeMs = Branded<number, 'TimeMs'>;
/** A mount's permanent id. It includes the mount's namespace, and does not change when the mount moves. */
export type MountId = Branded<string, 'MountId'>;
/** The id of a namespace (tenant). It is never reused and contains no dot or slash. */
export type NamespaceId = Branded<string, 'NamespaceId'>;

function requireUnsigned(n: number, label: string): number {
  if (!Number.isSafeInteger(n) || n < 0) throw new RangeError(`${label} must be a safe integer, not negative: ${n}`);
  return n;
}

export const LogIndex = (n: number): LogIndex => requireUnsigned(n, 'log index') as LogIndex;
export const Term = (n: number): Term => requireUnsigned(n, 'term') as Term;
export const NodeId = (n: number): NodeId => requireUnsigned(n, 'node id') as NodeId;
export const TimeMs = (n: number): TimeMs => requireUnsigned(n, 'time') as TimeMs;
export const MountId = (s: string): MountId => s as MountId;
export const NamespaceId = (s: string): NamespaceId => s as NamespaceId;

/** The namespace that every cluster has. It contains all other namespaces. */
export const rootNamespace: NamespaceId = NamespaceId('root');

/** Builds the id of a mount in a namespace: `<namespace>.<localId>`, or `localId` alone in the root namespace. */
export function qualifyMountId(namespace: NamespaceId, localId: string): MountId {
  return MountId(namespace === rootNamespace ? localId : `${namespace}.${localId}`);
}

/** The inverse of {@link qualifyMountId}. */
export function splitMountId(mount: string): { readonly namespace: NamespaceId; readonly localId: string } {
  const dot = mount.indexOf('.');
  return { namespace: dot < 0 ? rootNamespace : NamespaceId(mount.slice(0, dot)), localId: mount.slice(dot + 1) };
}

/** Returns the namespace that owns a mount's state. */
export function getMountNamespace(mount: string): NamespaceId {
  return splitMountId(mount).namespace;
}

/** Encodes a namespace id for a stored record. The root namespace is empty, as in records that predate namespaces. */
export function encodeNamespaceId(namespace: NamespaceId): string {
  return namespace === rootNamespace ? '' : namespace;
}

/** The inverse of {@link encodeNamespaceId}. */
export function decodeNamespaceId(stored: string): NamespaceId {
  return stored === '' ? rootNamespace : NamespaceId(stored);
}
