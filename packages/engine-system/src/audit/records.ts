import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type ChainHead,
  type DeviceRecord,
  type AuditHeaderConfig,
  storedDevicesCodec,
  storedHeadersCodec,
  storedHeadsCodec,
} from './facts.generated.ts';

/** Storage key of the list of audit devices. */
export const auditDevicesKey = 'devices';
/** Storage key of the list of audited headers. */
export const auditedHeadersKey = 'headers';
export const auditChainHeadsPrefix = 'heads/';

/**
 * Returns the storage key of a node's audit chain heads. A head identifies the latest entry of a hash-chained audit
 * log.
 */
export function auditChainHeadsStorageKey(node: number): string {
  return `${auditChainHeadsPrefix}${node}`;
}

type Readable = Pick<ReadableState, 'get'>;

const none: readonly never[] = [];
const parseDevices = memoizeParser((bytes) => storedDevicesCodec.decode(bytes).devices);
const parseHeaders = memoizeParser((bytes) => storedHeadersCodec.decode(bytes).headers);

/** Returns the enabled audit devices. The same array is returned until they change. */
export function readAuditDevices(state: Readable): readonly DeviceRecord[] {
  const stored = state.get(auditDevicesKey);
  return stored === undefined ? none : parseDevices(stored);
}

export function readAuditedHeaders(state: Readable): readonly AuditHeaderConfig[] {
  const stored = state.get(auditedHeadersKey);
  return stored === undefined ? none : parseHeaders(stored);
}

export function readAuditChainHeads(state: Readable, node: number): readonly ChainHead[] {
  const stored = state.get(auditChainHeadsStorageKey(node));
  return stored === undefined ? none : storedHeadsCodec.decode(stored).heads;
}
