import type { JsonObject } from '@lockstep/contract/json';
import type { EventPosition } from '../../apply/event-history.ts';
import type { EventBlock, EventRecord } from '../../apply/facts.generated.ts';
import type { PublishedEvent } from '../../request/subscription.ts';

export const formatEventPosition = ({ index, count }: EventPosition): string => `${index}-${count}`;

/** Parses an event id such as `1204-1`. Returns undefined if it is malformed. */
export function parseEventPosition(text: string): EventPosition | undefined {
  const found = /^(\d{1,15})-(\d{1,7})$/.exec(text);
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
  { source, namespace }: Pick<PublishedEvent, 'source' | 'namespace'>,
): PublishedEvent {
  const { type, mountPath, accessor, path, metadata } = event;
  return {
    id: formatEventPosition({ index, count }),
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
