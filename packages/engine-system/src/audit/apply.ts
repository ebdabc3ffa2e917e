import type { WritableState } from '@lockstep/contract/state';
import {
  auditDevicesKey,
  auditedHeadersKey,
  auditChainHeadsStorageKey,
  readAuditDevices,
  readAuditedHeaders,
  readAuditChainHeads,
} from './records.ts';
import {
  type AuditFact,
  type ChainHead,
  storedDevicesCodec,
  storedHeadersCodec,
  storedHeadsCodec,
} from './facts.generated.ts';

/** Maximum audit log hash chains tracked per node. Each audit device starts a new chain when the node restarts. */
const auditHashChainsPerNodeMax = 128;

export function applyAuditFact(state: WritableState, fact: AuditFact): undefined {
  switch (fact.type) {
    case 'deviceEnabled': {
      const others = readAuditDevices(state).filter(({ name }) => name !== fact.name);
      state.put(auditDevicesKey, storedDevicesCodec.encode({ devices: [...others, fact] }));
      return undefined;
    }
    case 'deviceDisabled': {
      const devices = readAuditDevices(state).filter(({ name }) => name !== fact.name);
      state.put(auditDevicesKey, storedDevicesCodec.encode({ devices }));
      return undefined;
    }
    case 'chainHeadsReported': {
      const heads = fact.heads.reduce(mergeHead, readAuditChainHeads(state, fact.node));
      state.put(
        auditChainHeadsStorageKey(fact.node),
        storedHeadsCodec.encode({ heads: heads.slice(-auditHashChainsPerNodeMax) }),
      );
      return undefined;
    }
    case 'auditedHeaderSet': {
      const others = readAuditedHeaders(state).filter(({ name }) => name !== fact.name);
      state.put(auditedHeadersKey, storedHeadersCodec.encode({ headers: [...others, fact] }));
      return undefined;
    }
    case 'auditedHeaderDeleted': {
      const headers = readAuditedHeaders(state).filter(({ name }) => name !== fact.name);
      state.put(auditedHeadersKey, storedHeadersCodec.encode({ headers }));
      return undefined;
    }
    default:
      return fact satisfies never;
  }
}

/** Updates the stored head (latest entry) of an audit log's hash chain, unless the stored head is newer. */
function mergeHead(heads: readonly ChainHead[], head: ChainHead): readonly ChainHead[] {
  const at = heads.findIndex(({ run }) => run === head.run);
  const existing = heads[at];
  if (existing === undefined) return [...heads, head];
  return existing.sequence < head.sequence ? heads.with(at, head) : heads;
}
