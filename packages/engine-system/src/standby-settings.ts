// The settings that a cluster with a standby region needs: its stable address, and the waiver of the wait for the
// standby.
import { readTimedRecord } from '@lockstep/contract/cluster-time';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { durationField, textField } from '@lockstep/contract/fields';
import type { ReadableState } from '@lockstep/contract/state';
import { clusterAddressSetCodec, standbyWaivedCodec, type SystemFact } from './facts.generated.ts';
import { clusterAddressKey, standbyWaiverKey } from './keys.ts';

/** Maximum length of the cluster's address: a scheme, a DNS name and a port. */
const clusterAddressLengthMax = 300;
/** Maximum duration of a waiver, so that a forgotten one ends. */
const standbyWaiverSecondsMax = 7 * 24 * 3600;

const route = createRouteFactory<SystemFact>();

const address = textField({
  description: 'Base URL that reaches the cluster in any region, such as https://lockstep.example.com',
  required: true,
  max: clusterAddressLengthMax,
});
const ttl = durationField({ description: 'Duration of the waiver; at most 7 days', required: true });

export const standbySettingRoutes: readonly Route<SystemFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'config/cluster-address',
    summary: "Read the cluster's stable address",
    fields: {},
    handle: ({ state }) => ({ reply: { data: { address: readClusterAddress(state) } } }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/cluster-address',
    summary: "Set the cluster's stable address, the default issuer of new JWT configurations",
    needsSudo: true,
    fields: { address },
    handle: setAddress,
  }),
  route.harmless({
    operation: 'read',
    path: 'regions/waiver',
    summary: 'Read when the waiver ends',
    fields: {},
    handle: (call) => ({ reply: { data: { expire_time: formatWaiverEnd(call) } } }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'regions/waiver',
    summary: 'Allow new keys and password rotations while a standby region is unavailable',
    needsSudo: true,
    isPriority: true,
    fields: { ttl },
    handle: waive,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'regions/waiver',
    summary: 'End the waiver',
    needsSudo: true,
    fields: {},
    handle: endWaiver,
  }),
];

/** Returns the cluster's stable base URL, without a trailing slash, or an empty string if none is set. */
export function readClusterAddress(state: ReadableState): string {
  const stored = state.get(clusterAddressKey);
  return stored === undefined ? '' : clusterAddressSetCodec.decode(stored).address;
}

/** Returns the end of the waiver in milliseconds since the Unix epoch, or 0 if there is none. It may have passed. */
export function readWaiverEndMs(state: ReadableState): number {
  return readTimedRecord(state, standbyWaiverKey, standbyWaivedCodec.decode, ['untilMs'])?.untilMs ?? 0;
}

/** Returns the end of the waiver in RFC 3339 format, or an empty string if none is in force. */
export function formatWaiverEnd({ state, now }: Pick<Call, 'state' | 'now'>): string {
  const endMs = readWaiverEndMs(state);
  return endMs > now ? new Date(endMs).toISOString() : '';
}

function setAddress(_call: Call, fields: { readonly address: string }): Decision<SystemFact> {
  const origin = fields.address.replace(/\/$/, '');
  if (!/^https?:/.test(origin) || URL.parse(origin)?.origin !== origin)
    throw fieldError('address', 'must have only a scheme, a host and an optional port, as in https://example.com:8200');
  return { facts: [{ type: 'clusterAddressSet', address: origin }], reply: {} };
}

function waive(call: Call, fields: { readonly ttl: number }): Decision<SystemFact> {
  if (fields.ttl < 1 || fields.ttl > standbyWaiverSecondsMax) throw fieldError('ttl', 'must be between 1s and 168h');
  const untilMs = call.now + fields.ttl * 1000;
  return {
    facts: [{ type: 'standbyWaived', untilMs }],
    reply: { data: { expire_time: new Date(untilMs).toISOString() } },
  };
}

function endWaiver({ state }: Call): Decision<SystemFact> {
  return { facts: readWaiverEndMs(state) === 0 ? [] : [{ type: 'standbyWaived', untilMs: 0 }], reply: {} };
}
