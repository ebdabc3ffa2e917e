import { memoise, type ReadableState } from '@lockstep/contract/state';
import {
  type ChainHead,
  type DeviceRecord,
  type AuditHeaderConfig,
  storedDevicesCodec,
  storedHeadersCodec,
  storedHeadsCodec,
} from './facts.generated.ts';

/** All devices are one value, which is looked at with every request and parsed once for each change. */
export const devicesKey = 'devices';
/** All headers that are shown, likewise. */
export const headersKey = 'headers';
export const headsPrefix = 'heads/';

/** The heads of one node's chains, the oldest first. */
export function headsKey(node: number): string {
  return `${headsPrefix}${node}`;
}

type Readable = Pick<ReadableState, 'get'>;

const none: readonly never[] = [];
const parseDevices = memoise((bytes) => storedDevicesCodec.decode(bytes).devices);
const parseHeaders = memoise((bytes) => storedHeadersCodec.decode(bytes).headers);

/** The same array as long as nothing changed. */
export function readDevices(state: Readable): readonly DeviceRecord[] {
  const stored = state.get(devicesKey);
  return stored === undefined ? none : parseDevices(stored);
}

export function readHeaders(state: Readable): readonly AuditHeaderConfig[] {
  const stored = state.get(headersKey);
  return stored === undefined ? none : parseHeaders(stored);
}

export function readHeads(state: Readable, node: number): readonly ChainHead[] {
  const stored = state.get(headsKey(node));
  return stored === undefined ? none : storedHeadsCodec.decode(stored).heads;
}
