import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type ChainHead,
  type DeviceRecord,
  type AuditHeaderConfig,
  storedDevicesCodec,
  storedHeadersCodec,
  storedHeadsCodec,
} from './facts.generated.ts';

/** Storage key of the audit device list. It is one value, read on every request and parsed once per change. */
export const devicesKey = 'devices';
/** Storage key of the list of audited headers. */
export const headersKey = 'headers';
export const chainHeadsPrefix = 'heads/';

/** Returns the storage key of the record that lists the latest line of each of a node's audit hash chains. */
export function chainHeadsKey(node: number): string {
  return `${chainHeadsPrefix}${node}`;
}

type Readable = Pick<ReadableState, 'get'>;

const none: readonly never[] = [];
const parseDevices = memoizeParser((bytes) => storedDevicesCodec.decode(bytes).devices);
const parseHeaders = memoizeParser((bytes) => storedHeadersCodec.decode(bytes).headers);

/** Returns the enabled audit devices. The same array is returned until they change. */
export function readDevices(state: Readable): readonly DeviceRecord[] {
  const stored = state.get(devicesKey);
  return stored === undefined ? none : parseDevices(stored);
}

export function readAuditedHeaders(state: Readable): readonly AuditHeaderConfig[] {
  const stored = state.get(headersKey);
  return stored === undefined ? none : parseHeaders(stored);
}

export function readChainHeads(state: Readable, node: number): readonly ChainHead[] {
  const stored = state.get(chainHeadsKey(node));
  return stored === undefined ? none : storedHeadsCodec.decode(stored).heads;
}
