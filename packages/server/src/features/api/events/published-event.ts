import type { JsonObject } from '@lockstep/contract/json';
import type { StateRollback } from '@lockstep/contract/rollback';
import { type EventPosition, formatEventPosition } from '../../../apply/event-history.ts';
import type { EventBlock, EventRecord } from '../../../apply/facts.generated.ts';
import type { PublishedEvent } from '../../../request/subscription.ts';

/** Parses an event id such as `1204-1`, and ignores its epoch. Returns undefined if it is malformed. */
export function parseEventPosition(text: string): EventPosition | undefined {
  const found = /^(\d{1,15})-(\d{1,7})(?:-[0-9a-f]{16})?$/.exec(text);
  return found === null ? undefined : { index: Number(found[1]), count: Number(found[2]) };
}

export const getEventDataPath = ({ mountPath, path, dataPath }: EventRecord): string =>
  `${mountPath}${dataPath === '' ? path : dataPath}`;

/**
 * Converts a stored event to the form that subscribers receive. `count` is the event's one-based position within its
 * log entry.
 */
export function toPublishedEvent(
  event: EventRecord,
  { index, timeMs }: EventBlock,
  count: number,
  { source, namespace, rollback }: Pick<PublishedEvent, 'source' | 'namespace'> & { readonly rollback: StateRollback },
): PublishedEvent {
  const { type, mountPath, accessor, path, metadata } = event;
  return {
    id: formatEventPosition({ index, count }, rollback),
    source,
    timeMs,
    type,
    namespace,
    mountPath,
    mountAccessor: accessor,
    path: `${mountPath}${path}`,
    dataPath: getEventDataPath(event),
    metadata: Object.fromEntries(metadata.map(({ name, text }) => [name, text])),
  };
}

/** Converts an event to a CloudEvent (version 1.0) in Vault's format. */
export function toCloudEvent(event: PublishedEvent): JsonObject {
  const { id, source, timeMs, type, mountPath, mountAccessor, path, dataPath, metadata } = event;
  return {
    id,
    source,
    specversion: '1.0',
    type: '*',
    data: {
      event: {
        id,
        metadata: {
          modified: 'true',
          ...metadata,
          data_path: dataPath,
          operation: type.slice(type.indexOf('/') + 1),
          path,
        },
      },
      event_type: type,
      ...(event.namespace === '' ? {} : { namespace: event.namespace }),
      plugin_info: {
        mount_class: mountPath.startsWith('auth/') ? 'auth' : 'secret',
        mount_accessor: mountAccessor,
        mount_path: mountPath,
        plugin: mountAccessor.replace(/_[^_]*$/, ''),
      },
    },
    datacontenttype: 'application/json',
    time: new Date(timeMs).toISOString(),
  };
}
