import { withCanonicalForm } from '@lockstep/contract/canonical';
import type { Reply } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldValues, listField, textField } from '@lockstep/contract/fields';
import { namespacePathLengthMax } from '@lockstep/engine-system/namespaces/limits';
import type { ApiRequest } from '../../../request/api-request.ts';
import { type EventPosition, formatEventPosition } from '../../../apply/event-history.ts';
import { eventPathFilterLengthMax, eventTypeFilterLengthMax } from './limits.ts';
import { parseEventPosition } from './published-event.ts';
import type { Authorizer } from '../../../request/runtime-interfaces.ts';
import { createNodeRouteFactory, type NodeRoute, type NodeCall, type NodeReply } from '../../../request/node-route.ts';
import type { PendingWrites } from '../../../apply/pending-writes.ts';
import type { Subscriptions } from './subscriptions.ts';

/** Maximum number of namespace patterns in a subscription. Each event of a descendant is matched against them. */
const eventNamespacePatternsMax = 32;

interface SubscribeContext {
  readonly runtime: Authorizer;
  readonly pendingWrites: PendingWrites;
  readonly subscriptions: Subscriptions;
}

const fields = {
  type: {
    ...textField({ description: 'Pattern of the event types to send', required: true, max: eventTypeFilterLengthMax }),
    takesEmpty: false,
  },
  json: booleanField({ description: 'Send events as JSON, the only supported format', default: false }),
  after: textField({
    description: 'ID of the last event received, to resume after it',
    default: '',
    max: 64,
  }),
  path: withCanonicalForm(
    textField({
      description: 'Send only events at or below this path',
      default: '',
      max: eventPathFilterLengthMax,
    }),
    trimSlashes,
  ),
  namespaces: withCanonicalForm(
    listField({
      description: 'Patterns of descendant namespaces whose events are also sent; * matches any text',
      default: [],
      max: eventNamespacePatternsMax,
    }),
    trimSlashes,
  ),
} as const;

export const subscribeRoute: NodeRoute<SubscribeContext> = createNodeRouteFactory<SubscribeContext>().harmless({
  operation: 'read',
  path: 'events/subscribe/:type*',
  summary: 'Subscribe to events over a WebSocket',
  access: 'token',
  namespaces: 'any',
  fields,
  handle: subscribe,
});

function subscribe(
  node: SubscribeContext,
  values: FieldValues<typeof fields>,
  { request, authorizedAt, unknownFields: [unknown] }: NodeCall<'token'>,
): NodeReply {
  if (unknown !== undefined) throw fieldError(unknown, 'is not a subscription option');
  if (values.namespaces.some(({ length }) => length > namespacePathLengthMax))
    throw fieldError('namespaces', `must have patterns of at most ${namespacePathLengthMax} characters`);
  if (request.takesEvents !== true) return rejectNonStreamingRequest(request);
  if (request.transport === 'http' && !values.json)
    throw fieldError('json', 'must be true: events are served as JSON, or over gRPC');
  const after = values.after === '' ? getLatestPosition(node) : parseResumePosition(node, values.after);
  const subscription = node.subscriptions.open(
    request,
    { types: values.type, pathPrefix: trimSlashes(values.path), namespaces: values.namespaces.map(trimSlashes) },
    { after, nowMs: authorizedAt },
  );
  return { kind: 'events', requestId: request.requestId, subscription };
}

function trimSlashes(path: string): string {
  return path.replace(/^\/+|(?<!\/)\/+$/g, '');
}

/** Returns the position at the end of this node's event history. */
function getLatestPosition({ pendingWrites }: SubscribeContext): EventPosition {
  return { index: pendingWrites.appliedIndex + 1, count: 0 };
}

function parseResumePosition(node: SubscribeContext, text: string): EventPosition {
  const after = parseEventPosition(text);
  if (after === undefined) throw fieldError('after', 'must be the id of an event, such as 1204-1');
  const { rollback } = node.runtime;
  const getEpochId = (id: string): string | undefined => id.split('-')[2];
  if (getEpochId(text) !== getEpochId(formatEventPosition(after, rollback))) {
    const fork = formatEventPosition({ index: rollback.epochs.at(-1)?.firstIndex ?? 0, count: 0 }, rollback);
    throw new LockstepError(
      'failed-precondition',
      `event ${text} was lost in a forced recovery, or belongs to another epoch: resume after ${fork}`,
    );
  }
  const { index } = getLatestPosition(node);
  if (after.index > index)
    throw new LockstepError(
      'failed-precondition',
      `event ${text} is ahead of the current index ${index}: it may belong to another cluster`,
    );
  return after;
}

/** Rejects a subscription that cannot stream. Over HTTP it returns 426, as Vault does. */
function rejectNonStreamingRequest({ transport }: ApiRequest): Reply {
  if (transport === 'grpc')
    throw new LockstepError('unsupported-operation', 'events require a stream: use EventService.Subscribe');
  const errors = ['events are sent over a WebSocket, or over gRPC: lockstep events subscribe'];
  const raw = { contentType: 'application/json', body: Buffer.from(JSON.stringify({ errors })) };
  const http = { status: 426, headers: { Upgrade: 'websocket', Connection: 'Upgrade' } };
  return { raw, http };
}
