import type { MountView } from '@lockstep/contract/engine';
import type { EngineEvent } from '@lockstep/contract/engine-event';
import { hostFacts, type NamedText } from './facts.generated.ts';
import type { FactRecord } from './transaction.ts';
import { internalMountId } from '@lockstep/storage/mounts';
import { encodeNamespaceId } from '@lockstep/contract/ids';

/** Converts a request's events to facts. In the transaction, they must directly follow the request's other facts. */
export function buildEventFacts(
  { path: mountPath, accessor, namespace }: Pick<MountView, 'path' | 'accessor' | 'namespace'>,
  events: readonly EngineEvent[] | undefined,
  factVersion: number,
): readonly FactRecord[] {
  if (events === undefined || events.length === 0) return [];
  const records = events.map(({ type, path, dataPath = path, metadata, fromResult }) => ({
    type,
    mountPath,
    accessor,
    path,
    dataPath: dataPath === path ? '' : dataPath,
    metadata: toNamedTexts(metadata),
    fromResult: toNamedTexts(fromResult),
    namespace: encodeNamespaceId(namespace),
  }));
  return [
    { mount: internalMountId, factVersion, fact: hostFacts.encode({ type: 'eventsPublished', events: records }) },
  ];
}

function toNamedTexts(texts: EngineEvent['metadata']): readonly NamedText[] {
  return Object.entries(texts ?? {}).map(([name, text]) => ({ name, text }));
}
