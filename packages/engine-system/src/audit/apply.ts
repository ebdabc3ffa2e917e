import type { WritableState } from '@lockstep/contract/state';
import { chainsKept } from '../limits.ts';
import { devicesKey, headersKey, headsKey, readDevices, readHeaders, readHeads } from './records.ts';
import {
  type AuditFact,
  type ChainHead,
  storedDevicesCodec,
  storedHeadersCodec,
  storedHeadsCodec,
} from './facts.generated.ts';

export function apply(state: WritableState, fact: AuditFact): undefined {
  switch (fact.type) {
    case 'deviceEnabled': {
      const others = readDevices(state).filter(({ name }) => name !== fact.name);
      state.put(devicesKey, storedDevicesCodec.encode({ devices: [...others, fact] }));
      return undefined;
    }
    case 'deviceDisabled': {
      const devices = readDevices(state).filter(({ name }) => name !== fact.name);
      state.put(devicesKey, storedDevicesCodec.encode({ devices }));
      return undefined;
    }
    case 'chainHeadsReported': {
      const heads = fact.heads.reduce(withHead, readHeads(state, fact.node));
      state.put(headsKey(fact.node), storedHeadsCodec.encode({ heads: heads.slice(-chainsKept) }));
      return undefined;
    }
    case 'auditedHeaderSet': {
      const others = readHeaders(state).filter(({ name }) => name !== fact.name);
      state.put(headersKey, storedHeadersCodec.encode({ headers: [...others, fact] }));
      return undefined;
    }
    case 'auditedHeaderDeleted': {
      const headers = readHeaders(state).filter(({ name }) => name !== fact.name);
      state.put(headersKey, storedHeadersCodec.encode({ headers }));
      return undefined;
    }
    default:
      return fact satisfies never;
  }
}

/** Adds or advances an audit chain's head. Ignores a delayed report with an older sequence number. */
function withHead(heads: readonly ChainHead[], head: ChainHead): readonly ChainHead[] {
  const at = heads.findIndex(({ run }) => run === head.run);
  const known = heads[at];
  if (known === undefined) return [...heads, head];
  return known.sequence < head.sequence ? heads.with(at, head) : heads;
}
