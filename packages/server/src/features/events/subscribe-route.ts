import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import { booleanField, listField, parseFields, textField } from '@lockstep/contract/fields';
import { namespacePathLengthMax } from '@lockstep/engine-system/namespaces/limits';
import type { ApiResponse, ApiRequest } from '../../request/api-request.ts';
import type { EventPosition } from '../../apply/event-history.ts';
import { eventPathFilterLengthMax, eventTypeFilterLengthMax, eventNamespacePatternsMax } from './limits.ts';
import { parseEventPosition } from './published-event.ts';
import { requireCapability, type AuthContext } from '../../request/require-capability.ts';
import type { PendingWrites } from '../../apply/pending-writes.ts';
import type { Subscriptions } from './subscriptions.ts';

interface SubscribeContext extends AuthContext {
  readonly pendingWrites: PendingWrites;
  readonly subscriptions: Subscriptions;
}

const prefix = 'sys/events/subscribe/';

const fields = {
  json: booleanField({ description: 'Send events as JSON, the only supported format', default: false }),
  after: textField({
    description: 'ID of the last event received, to resume after it',
    default: '',
    max: 64,
  }),
  path: textField({
    description: 'Send only events at or below this path',
    default: '',
    max: eventPathFilterLengthMax,
  }),
  namespaces: listField({
    description: 'Patterns of descendant namespaces whose events are also sent; * matches any text',
    default: [],
    max: eventNamespacePatternsMax,
  }),
} as const;

/** Returns the handler for `sys/events/subscribe/<types>`, or undefined for other requests. */
export function matchSubscribeRoute({
  operation,
  path,
}: Pick<ApiRequest, 'operation' | 'path'>):
  | ((node: SubscribeContext, request: ApiRequest) => Promise<ApiResponse>)
  | undefined {
  return operation === 'read' && path.startsWith(prefix) ? subscribe : undefined;
}

async function subscribe(node: SubscribeContext, request: ApiRequest): Promise<ApiResponse> {
  // `requireCapability` also waits until the local state includes every acknowledged write, so no separate linearizable
  // read is needed.
  const now = await requireCapability(node, request, ['read']);
  requireFactVersion(node.host, 3, 'a subscription to events');
  const { values, unknown } = parseFields(fields, request.data);
  if (unknown.length > 0) throw fieldError(unknown[0] ?? '', 'is not a subscription option');
  const types = request.path.slice(prefix.length);
  if (types.length > eventTypeFilterLengthMax)
    throw fieldError('type', `must be at most ${eventTypeFilterLengthMax} characters long`);
  if (values.namespaces.some(({ length }) => length > namespacePathLengthMax))
    throw fieldError('namespaces', `must have patterns of at most ${namespacePathLengthMax} characters`);
  if (request.takesEvents !== true) return rejectNonStreamingRequest(request);
  if (request.transport === 'http' && !values.json)
    throw fieldError('json', 'must be true: events are served as JSON, or over gRPC');
  const after = values.after === '' ? getLatestPosition(node) : parseResumePosition(node, values.after);
  const subscription = node.subscriptions.open(
    request,
    { types, pathPrefix: trimSlashes(values.path), namespaces: values.namespaces.map(trimSlashes) },
    { after, nowMs: now },
  );
  return { kind: 'events', requestId: request.requestId, subscription };
}

function trimSlashes(path: string): string {
  return path.replace(/^\/+|\/+$/g, '');
}

/** Returns the position at the end of this node's event history. */
function getLatestPosition({ pendingWrites }: SubscribeContext): EventPosition {
  return { index: pendingWrites.appliedIndex + 1, count: 0 };
}

function parseResumePosition(node: SubscribeContext, text: string): EventPosition {
  const after = parseEventPosition(text);
  if (after === undefined) throw fieldError('after', 'must be the id of an event, such as 1204-1');
  const { index } = getLatestPosition(node);
  if (after.index > index)
    throw new LockstepError(
      'failed-precondition',
      `event ${text} is ahead of the current index ${index}: it may belong to another cluster`,
    );
  return after;
}

/** Rejects a subscription that cannot stream. Over HTTP it returns 426, as Vault does. */
function rejectNonStreamingRequest({ requestId, transport }: ApiRequest): ApiResponse {
  if (transport === 'grpc')
    throw new LockstepError('unsupported-operation', 'events require a stream: use EventService.Subscribe');
  const errors = ['events are sent over a WebSocket, or over gRPC: lockstep events subscribe'];
  const raw = { contentType: 'application/json', body: Buffer.from(JSON.stringify({ errors })) };
  const http = { status: 426, headers: { Upgrade: 'websocket', Connection: 'Upgrade' } };
  return { kind: 'reply', requestId, reply: { raw, http } };
}
